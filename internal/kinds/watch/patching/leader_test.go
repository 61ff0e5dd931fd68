package patching

import (
	"slices"
	"testing"

	"devctl/api"
)

func TestADegradedStackAlwaysHasAnObjection(t *testing.T) {
	t.Parallel()
	for want, problems := range map[string][]string{
		"a disk is nearly full": {"a disk is nearly full", "a note"},
		"the stack is degraded": {"a note"},
	} {
		st := api.Status{Verdict: api.VerdictDegraded, Problems: problems, Notes: []string{"a note"}}
		if got := objections(st); !slices.Equal(got, []string{want}) {
			t.Errorf("%q: got %q, want %q", problems, got, want)
		}
	}
}

func TestTheServerOfAPrimaryComesLast(t *testing.T) {
	t.Parallel()
	cache := api.RedisServer{Name: "cache", Replicas: 1, Primary: 1}
	d := api.Deployment{Nodes: []api.Identity{{Name: "main-1"}, {Name: "main-2"}}, Servers: []api.RedisServer{cache}}
	current := []api.Assignment{{Node: "main-1", Service: cache.Service(), Instance: &api.Instance{Number: 1}}}
	if got, err := queue(d, current, nil); err != nil || !slices.Equal(got, []string{"main-2", "main-1"}) {
		t.Errorf("got %q, %v", got, err)
	}
}
