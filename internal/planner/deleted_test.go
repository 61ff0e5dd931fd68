package planner

import (
	"slices"
	"testing"

	"devctl/api"
)

// TestDeletedServerEndsAtOnce deletes a Redis server while no proxy has its latest configuration.
func TestDeletedServerEndsAtOnce(t *testing.T) {
	t.Parallel()
	d := running(2)
	d.Servers = []api.RedisServer{{Name: "kept"}, {Name: "cache", Replicas: 2}}
	var current []api.Assignment
	for _, op := range Assignments(d, nil) {
		current = append(current, op.Assignment)
	}
	d.Servers[1].Deleted = true
	due := Next(Assignments(d, current), current, Observed{Live: map[string]bool{"worker-1": true, "worker-2": true}})
	due = slices.DeleteFunc(due, func(op Operation) bool { return op.Kind != Delete || op.Assignment.Service != "cache_redis" })
	if len(due) != 3 {
		t.Errorf("%d of its 3 copies end", len(due))
	}
}

// TestCopiesGetOtherPorts creates a server with replicas again. Sentinels may still know the ports of the deleted one.
func TestCopiesGetOtherPorts(t *testing.T) {
	t.Parallel()
	used := map[int]bool{}
	for _, group := range []string{"cache-first", "cache-second"} {
		d := running(2)
		d.Servers = []api.RedisServer{{Name: "cache", Replicas: 2, Group: group}}
		for _, op := range Assignments(d, nil) {
			if i := op.Assignment.Instance; i != nil {
				used[i.Ports[6379]] = true
			}
		}
	}
	if len(used) != 6 {
		t.Errorf("six copies have used the ports %v", used)
	}
}
