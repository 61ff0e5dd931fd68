package postgresbackups

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/postgres"
	"devctl/internal/postgres/pgbackrest"
	"devctl/test/program"
	"devctl/test/size"
)

func TestTailIsDue(t *testing.T) {
	now := time.Now()
	ago := func(seconds time.Duration) time.Time { return now.Add(-seconds * time.Second) }
	for name, test := range map[string]struct {
		newest, settled, marked time.Time
		want                    bool
	}{
		"the archive is a minute old":      {newest: ago(60), want: true},
		"segments end by themselves":       {newest: ago(59), settled: ago(600)},
		"an idle server was just asked":    {newest: ago(200), settled: ago(20)},
		"a backup waits":                   {newest: ago(5), marked: ago(1), want: true},
		"the archive has the mark":         {newest: ago(1), marked: ago(5)},
		"the last primary's clock is fast": {newest: ago(-30), settled: ago(5), marked: ago(1), want: true},
	} {
		state := tailState{settled: test.settled, marked: test.marked}
		if got := state.due(wal.Entry{Time: test.newest}, now); got != test.want {
			t.Errorf("%s: due is %v", name, got)
		}
	}
}

func TestRestoreFromTails(t *testing.T) {
	size.Long(t, "it builds the image, and restores six times")
	t.Parallel()
	dir := backup.Dir(t.TempDir())
	r := newRigWith(t, dir)
	r.sql("CREATE ROLE " + postgres.Replicator)
	r.sql("CREATE TABLE words (word text)")
	r.flush()
	add := func(word string) wal.Point {
		r.sql("INSERT INTO words VALUES ('" + word + "')")
		return r.flush()
	}
	last := func(p wal.Point) wal.Entry { return must(backup.PlanRestore(t.Context(), r.place, p)).Last }

	t.Log("a place that refuses tails gets a segment, as from an older release")
	r.place.noTails.Store(true)
	padded := add("a")
	if got := last(padded); got.Kind != wal.Changes {
		t.Fatalf("the archive ends with %s", got.Name())
	}
	r.place.noTails.Store(false)

	t.Log("a commit reaches the archive without padding, and only once")
	start := r.sql("SELECT pg_current_wal_lsn()")
	add("b")
	r.sql("INSERT INTO words VALUES ('c')")
	withinTail := time.Now()
	lost := last(add("d"))
	if grown := r.sql("SELECT pg_current_wal_lsn() - '" + start + "' < 1e5"); grown != "t" || lost.From == 0 {
		t.Errorf("the log has stayed small: %s; the archive ends with %s", grown, lost.Name())
	}

	t.Log("the next tail replaces a lost one, and has a commit that did not wait for the disk")
	must(0, os.Remove(filepath.Join(string(dir), backup.LogDir, lost.Name())))
	r.sql("SET synchronous_commit = off; INSERT INTO words VALUES ('e')")
	beforeCrash := r.flush()

	t.Log("after a crash and a failover, a large record fills the segment")
	must(0, os.WriteFile(filepath.Join(r.folder(), r.server().Archive, "data", "standby.signal"), nil, 0o644))
	program.Must(t, "docker", "kill", r.name())
	r.start()
	r.sql("SELECT pg_promote()")
	afterFailover := add("f")
	r.wantCopy(afterFailover, "a b c d e f")
	r.wantCopy(beforeCrash, "a b c d e")
	r.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 17000000))")
	add("g")
	end := last(add("h"))
	if end.Kind != wal.Tail || end.Segment.Timeline != 2 {
		t.Fatalf("the archive ends with %s", end.Name())
	}

	t.Log("tails that end too early are not taken for complete")
	contents, write, err := must(NewCodec("key")).Open(t.Context(), r.place, end.Point)
	var data bytes.Buffer
	must(0, errors.Join(err, write(&data)))
	contents.End += 8
	err = r.k.restore(t.Context(), Restore{Name: end.Server, Replace: end.ID, NoBackup: true, From: end.Point, Contents: &contents}, "", &data)
	if err == nil || !strings.Contains(err.Error(), "cannot be read after") {
		t.Errorf("got %v", err)
	}

	r.wantRows(Restore{From: end.Point}, nil, "a b c d e f g h")
	r.wantRows(at(end.Point, withinTail), nil, "a b c")
	r.wantRows(Restore{From: padded}, nil, "a")
}

// wantCopy replays a point next to the running server, and checks the table.
func (r *rig) wantCopy(p wal.Point, want string) {
	r.Helper()
	contents, write, err := must(NewCodec("key")).Open(r.Context(), r.place, p)
	var data bytes.Buffer
	must(0, errors.Join(err, write(&data)))

	folder := r.TempDir()
	must(0, os.Chown(folder, postgres.UID, postgres.UID))
	volume := pgbackrest.Volume{Root: must(os.OpenRoot(folder))}
	defer volume.Close()
	must(0, volume.Receive(func(into *os.Root) error { return nodejob.Disk(folder).Unpack(into, &data) }))
	run := r.node.podman.run(r.image, folder)
	if err := contents.Run(r.Context(), run); err != nil {
		r.Fatal(err)
	}

	const read = `echo "SELECT string_agg(word, ' ' ORDER BY word) FROM words" | postgres --single -D "$0" postgres`
	if got := must(run(r.Context(), "sh", "-c", read, pgbackrest.DataDir)); !strings.Contains(got, `"`+want+`"`) {
		r.Errorf("the copy has %s, want %q", got, want)
	}
}
