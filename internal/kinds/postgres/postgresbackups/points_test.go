package postgresbackups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
)

func hour(n int) time.Time { return time.Date(2026, 11, 21, n, 0, 0, 0, time.UTC) }

func span(server, archive, key string, from, until int) api.PostgresRange {
	return api.PostgresRange{Server: server, Archive: archive, KeyID: key, From: hour(from), Until: hour(until)}
}

func short(points ...wal.Point) (text string) {
	for _, p := range points {
		text += fmt.Sprintf("%s/%s@%d ", p.Server, p.ID, p.Time.Hour())
	}
	return strings.TrimSpace(text)
}

func TestPointAt(t *testing.T) {
	t.Parallel()
	ranges := []api.PostgresRange{span("wiki", "1", "a", 1, 4), span("wiki", "2", "a", 6, 9)}
	for to, want := range map[time.Time]string{{}: "wiki/2@9", hour(1): "wiki/1@1", hour(4): "wiki/1@4", hour(7): "wiki/2@7"} {
		if got, err := PointAt(ranges, to); err != nil || short(got) != want {
			t.Errorf("%s: %s, %v; want %s", to, short(got), err, want)
		}
	}
	for _, outside := range []int{0, 5, 10} {
		if _, err := PointAt(ranges, hour(outside)); err == nil || !strings.Contains(err.Error(), "\n  2026-11-21T06:00:00.000Z to 2026-11-21T09:00:00.000Z") {
			t.Errorf("hour %d: %v", outside, err)
		}
	}
	if _, err := PointAt(nil, time.Time{}); err == nil {
		t.Error("it finds a point without backups")
	}
}

func TestCatchUp(t *testing.T) {
	t.Parallel()
	info := backup.Info{
		Time: hour(5), Secrets: &api.SealedSecrets{KeyID: "a"}, Postgres: []wal.Point{wal.End(span("wiki", "1", "a", 1, 5))},
		Missing: map[string]string{backup.MissingPostgres + "broken": "it has no primary"},
	}
	got := extend(info, []api.PostgresRange{
		span("deleted", "1", "a", 1, 3), span("broken", "1", "a", 1, 4), span("wiki", "1", "a", 1, 6), span("new", "1", "a", 6, 8),
		span("wiki", "2", "a", 7, 8), span("wiki", "3", "of a later stack", 9, 10),
	})
	if want := "wiki/2@8 broken/1@4 new/1@8"; short(got.Postgres...) != want || len(got.Missing) > 0 {
		t.Errorf("got %s without %v, want %s", short(got.Postgres...), got.Missing, want)
	}
	if short(info.Postgres...) != "wiki/1@5" || len(info.Missing) != 1 {
		t.Errorf("the backup itself has changed: %+v", info)
	}
}

func TestNextArchive(t *testing.T) {
	t.Parallel()
	for _, last := range []string{api.NoArchive, backup.Name(hour(1)), backup.Name(hour(5)), backup.Name(hour(9))} {
		if next := nextArchive(last, hour(5)); next <= last {
			t.Errorf("%s follows %s", next, last)
		}
	}
}
