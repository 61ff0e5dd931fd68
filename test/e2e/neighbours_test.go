package e2e

import (
	"slices"
	"testing"
)

// TestDestroyTouchesNoNeighbour destroys a stack while clients write to another one. Both stacks are on the same
// machine and have their state in the same folder.
func TestDestroyTouchesNoNeighbour(t *testing.T) {
	t.Parallel()
	alpha, beta := newStack(t, "e2ealpha", "198.18.86.0/24"), newStack(t, "e2ebeta", "198.18.87.0/24")
	beta.home = alpha.home
	alpha.withoutRedis(t)
	alpha.must(t, "up", "--yes")
	beta.must(t, "up", "--yes")
	machines, processes, objects := beta.containers(t), beta.started(t), beta.labelled(t)
	slices.Sort(objects)

	w := startTraffic(t, "the neighbour's client", setting(beta.strict(t), "writer-"))
	w.more(t, 100)
	for range 2 { // the second time, only beta's resources are left to be removed by mistake
		alpha.must(t, "destroy", "--yes")
		if left := alpha.labelled(t); len(left) > 0 {
			t.Errorf("destroy left %v", left)
		}
	}
	w.more(t, 100)
	w.faultless(t)

	if now := beta.containers(t); !slices.Equal(now, machines) {
		t.Errorf("the neighbour's nodes are %v, were %v", now, machines)
	}
	now := beta.labelled(t)
	slices.Sort(now)
	if !slices.Equal(now, objects) {
		t.Errorf("the neighbour's objects in Docker are %v, were %v", now, objects)
	}
	sameProcesses(t, processes, beta.started(t))
	beta.healthy(t, 8)
	beta.unchanged(t)
}
