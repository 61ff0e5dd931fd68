package planner

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

// TestLostProxyFollowsItsInstance checks each state that a lost worker may read when it returns.
func TestLostProxyFollowsItsInstance(t *testing.T) {
	t.Parallel()
	const lost = "worker-1"
	from := running(2, web(1, 80))
	for name, d := range map[string]api.Target{"local": from, "images from a bucket": with(from, fromBucket)} {
		current := apply(nil, Assignments(d, nil))
		d.Silent, d.Lost = []string{lost}, []string{lost}
		for {
			now := healthy(current)
			now.Lost = d.Lost
			delete(now.Live, lost)
			next := Next(Assignments(d, current), current, now)
			if len(next) == 0 {
				break
			}
			current = apply(current, next)
			if config := proxyConfig(current, lost); !strings.Contains(config, "server web-1-worker-2-") {
				t.Fatalf("%s: after %v, the lost proxy does not know the successor:\n%s", name, short(next), config)
			}
		}
		if config := proxyConfig(current, lost); strings.Contains(config, "server web-1-"+lost) {
			t.Errorf("%s: the lost proxy still leads to its old instance:\n%s", name, config)
		}
	}
}

func proxyConfig(current []api.Assignment, node string) string {
	proxy := current[slices.IndexFunc(current, func(a api.Assignment) bool { return a.Node == node && a.Service == api.ServiceProxy })]
	return proxy.Files[slices.IndexFunc(proxy.Files, func(f api.File) bool { return f.Path == haproxy.ServicesConfig })].Content
}

func TestSuspectNodeOnlyLosesWhatMayRunTwice(t *testing.T) {
	t.Parallel()
	lone := service("lone", 1)
	lone.Singleton = true
	d := running(1, withVolume(service("db", 1), "data"), lone, web(1))
	current := apply(nil, Assignments(d, nil))
	d = running(2, d.Services...)
	d.Volumes = map[string]string{"data": "worker-1"}
	current = apply(current, Assignments(d, current))
	d.Suspects = []string{"worker-1"}
	next := Next(Assignments(d, current), current, healthy(current))
	next = slices.DeleteFunc(next, func(op Operation) bool { return op.Assignment.Instance == nil })
	if len(next) != 1 || !next[0].Creates() || next[0].Assignment.Service != "web" || next[0].Assignment.Node != "worker-2" {
		t.Errorf("got %v, want only web on worker-2", short(next))
	}
}
