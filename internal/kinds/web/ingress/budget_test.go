package ingress

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"devctl/api"
)

func TestEnvironmentsLeaveCertificatesToTheStack(t *testing.T) {
	t.Parallel()
	serve := func(name, host string) []api.Service {
		return []api.Service{{Name: name, Sites: []api.Site{{Host: host}}}}
	}
	d := api.Target{
		Deployment: api.Deployment{Services: serve("web", "shop.test")},
		StackFacts: api.StackFacts{Environments: []api.Environment{
			{Name: "a", Services: serve("a-web", "a.shop.test")}, {Name: "b", Services: serve("b-web", "b.shop.test")},
		}},
	}.WithEnvironments().Deployment
	now := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		used int
		ago  time.Duration
		want []string
	}{
		{0, 0, []string{"shop.test", "a.shop.test", "b.shop.test"}},
		{24, time.Hour, []string{"shop.test", "a.shop.test"}},
		{25, 167 * time.Hour, []string{"shop.test"}},
		{25, 168 * time.Hour, []string{"shop.test", "a.shop.test", "b.shop.test"}},
	} {
		known := records{"own.test": {}}
		for n := range tc.used {
			known[fmt.Sprint("pr", n, ".shop.test")] = record{Charged: now.Add(-tc.ago)}
		}
		ordered, waiting := known.withinBudget(d, d.Hosts(), now)
		if !slices.Equal(ordered, tc.want) || len(waiting) != 3-len(tc.want) {
			t.Errorf("%d certificates %s ago: orders %q, and %q wait; want %q", tc.used, tc.ago, ordered, waiting, tc.want)
		}
	}
}
