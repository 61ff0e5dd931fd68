package balancer

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

func TestStatusWaitsForTheReload(t *testing.T) {
	t.Parallel()
	worker := api.Identity{Name: "worker-1"}
	before := haproxy.Files(api.BalancerSpec{Port: 7010}, worker)
	after := haproxy.Files(api.BalancerSpec{Port: 7010, TLS: api.TLSOptional}, worker)
	for _, tc := range []struct {
		name, loaded string
		want         []string
	}{
		{"before the reload", haproxy.ConfigID(before[0].Content), []string{"HAProxy on worker-1 has not loaded its new configuration yet"}},
		{"after it", haproxy.ConfigID(after[0].Content), nil},
		{"an older agent", "", nil},
	} {
		got := status(kind.View{
			Assignments: []api.Assignment{{Node: worker.Name, Unit: unitName, Files: after}},
			Nodes:       []api.NodeRecord{{Identity: worker, LoadBalancer: &api.LoadBalancer{Config: tc.loaded}}},
		})
		if !slices.Equal(got.Conditions.Blocking().Sentences(), tc.want) {
			t.Errorf("%s: problems %q, want %q", tc.name, got.Conditions.Blocking().Sentences(), tc.want)
		}
	}
}
