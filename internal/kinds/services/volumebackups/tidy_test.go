package volumebackups

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWorkFilesAreDeleted(t *testing.T) {
	t.Parallel()
	n := &node{dir: t.TempDir(), log: slog.New(slog.DiscardHandler)}
	needed := tree{"data/_data/note": "1", ".backups/data/stored/sent": "2", ".backups/data/saved/sent": "3"}
	needed.write(t, n.dir)
	tree{"data/restoring/work-1/part": "4", "deleted/stored/sent": "5", "new/restoring/0123abcd/part": "6"}.write(t, n.work("", ""))
	yesterday := time.Now().Add(-abandonedAfter - time.Minute)
	for _, folder := range []string{"data/restoring", "data/stored", "data/saved", "deleted/stored"} {
		must(0, os.Chtimes(filepath.Join(n.work("", ""), folder), yesterday, yesterday))
	}
	once, cancel := context.WithCancel(t.Context())
	cancel()

	n.keepTidy(once)
	needed[".backups/new/restoring/0123abcd/part"] = "6"
	needed.check(t, n.dir)

	t.Log("no job continues after a restart")
	n.dropWork(time.Now())
	n.keepTidy(once)
	delete(needed, ".backups/new/restoring/0123abcd/part")
	needed.check(t, n.dir)
}
