package postgresbackups

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres/pgbackrest"
)

func TestPreserve(t *testing.T) {
	t.Parallel()
	ctx, place, codec := t.Context(), backup.Dir(t.TempDir()), must(NewCodec("key"))
	file := func(n int) handover {
		segment := wal.Segment{Timeline: 1, Number: uint64(n)}
		server := postgresservers.Server{Name: "wiki", Secret: "secret"}
		server.Databases = []api.PostgresDatabase{{Name: "wiki", PasswordID: strconv.Itoa(n)}}
		return newHandover(server, &pgbackrest.File{Archive: "1", Name: segment.String(), Time: hour(n)})
	}
	must(codec.addBase(ctx, place, file(1), strings.NewReader("base\n")))
	must(codec.addFile(ctx, place, file(2), strings.NewReader("log\n")))
	early, _, err := codec.Open(ctx, place, wal.Point{Archive: codec.archive("wiki", "1"), Time: hour(1)})
	if got := early.Server.Database("wiki").PasswordID; got != "2" {
		t.Errorf("an earlier time has password %q, want the newest: %v", got, err)
	}
	for _, c := range []struct {
		hour int
		want bool
	}{{40, false}, {60, true}, {61, false}, {110, true}} {
		if got := must(codec.preserve(ctx, place, must(place.Entries(ctx, "")), hour(c.hour))); got != c.want {
			t.Errorf("at hour %d: got %v", c.hour, got)
		}
	}

	left := slices.DeleteFunc(must(place.Entries(ctx, "")), func(e wal.Entry) bool { return e.ID == "1" })
	info := backup.Info{Time: hour(110), Secrets: &api.SealedSecrets{KeyID: codec.keyID},
		Missing: map[string]string{backup.MissingPostgres + "wiki": "it has no primary"}}
	contents, write, err := codec.Open(ctx, place, CatchUp(info, left).Postgres[0])
	var data strings.Builder
	if err != nil || write(&data) != nil || data.String() != "base\nlog\n" || contents.Server.Secret != "secret" {
		t.Errorf("the copy has %+v and %q: %v", contents, &data, err)
	}

	for archive, want := range map[wal.Archive]int{
		codec.archive("wiki", "1"): 0, codec.archive("wiki", "0"): 1, codec.archive("other", "1"): 1,
		{Server: "wiki", ID: "1", KeyID: "abc"}: 1,
	} {
		deleted := wal.Entry{Archive: archive, Time: hour(111), Kind: wal.Deleted}
		if got := CatchUp(info, append(left, deleted)).Postgres; len(got) != want {
			t.Errorf("after the deletion of %v: got %v", archive, got)
		}
	}
}
