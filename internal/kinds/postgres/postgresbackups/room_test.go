package postgresbackups

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/postgres"
	"devctl/test/size"
)

// Up to 0.9.0, a quiet server ended a nearly empty segment each minute, and had a checkpoint every five. Each segment takes 16 MiB.
func TestRestoreDeletesReplayedSegments(t *testing.T) {
	size.Long(t, "it builds the image, and restores a long log")
	t.Parallel()
	const minutes, allowed = 40, 25
	r := newRig(t)
	r.sql("CREATE ROLE " + postgres.Replicator)
	r.sql("CREATE TABLE words AS SELECT '0' AS word")
	r.flush()
	for minute := range minutes {
		r.sql("UPDATE words SET word = word::int + 1; SELECT pg_switch_wal()")
		if minute%5 == 4 {
			r.sql("CHECKPOINT")
		}
	}
	end, log := r.flush(), filepath.Join(r.folder(), "restoring", "data", "pg_wal")

	ctx, stop := context.WithCancel(t.Context())
	var counting sync.WaitGroup
	most := 0
	counting.Go(func() {
		for range backoff.Ticks(ctx, 10*time.Millisecond) {
			files, _ := os.ReadDir(log) // it only exists during the replay
			most = max(most, len(files))
		}
	})
	r.wantRows(Restore{From: end}, nil, "40")
	stop()
	counting.Wait()
	if most == 0 || most > allowed {
		t.Errorf("the replay had up to %d files of the log, want 1 to %d", most, allowed)
	}
}
