package cli

import (
	"testing"
)

func TestDrainAndUndo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("drain", "worker-2").want(t, 0, "still run there: db")
	w.run("drain", "worker-2", "--undo").want(t, 0, "worker-2 takes instances again")
}
