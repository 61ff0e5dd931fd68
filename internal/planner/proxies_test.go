package planner

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/lists"
)

// proxyRounds returns the operations on proxies in each round, until nothing changes.
func proxyRounds(d api.Target, current []api.Assignment) (out []string) {
	names := strings.NewReplacer("-proxy", "", "worker-", "@")
	for {
		now := healthy(current)
		due := Next(Assignments(d, current), current, now)
		if len(due) == 0 {
			return out
		}
		current = apply(current, due)

		ofProxies := lists.Filter(due, func(op Operation) bool { return op.Assignment.Service == api.ServiceProxy })
		if len(ofProxies) > 0 {
			out = append(out, names.Replace(strings.Join(short(ofProxies), ", ")))
		}
	}
}

func TestWhichProxyChanges(t *testing.T) {
	t.Parallel()
	_, current := rounds(withShop(running(2)), nil)
	for name, c := range map[string]struct {
		change func(*api.Target)
		want   []string
	}{
		"a service grows": {
			change: func(d *api.Target) { d.Services[0].Instances = 2 },
			want:   []string{"put services @1, put services @2"},
		},
		"a member and a service change": {
			change: func(d *api.Target) {
				d.Services[0].Instances = 2
				d.Postgres[0].Copies = d.Postgres[0].Copies[:1]
			},
			want: []string{"put database @1, put services @1, put database @2, put services @2"},
		},
		"HAProxy has a new image": {
			change: func(d *api.Target) { d.Images.HAProxy += "-new" },
			want:   []string{"put database @1, put services @1", "put database @2, put services @2"},
		},
	} {
		got := proxyRounds(with(withShop(running(2)), c.change), current)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
