package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/redis/redisservers"
)

func withCache(workers int) api.Target {
	d := running(workers)
	d.Services = []api.Service{web(1)}
	d.Services[0].Server = "cache"
	return d
}

// webOf returns the instance of the service web, if it starts.
func webOf(d api.Target) (found api.Assignment, all []api.Assignment) {
	_, all = rounds(d, nil)
	if at := slices.IndexFunc(all, func(a api.Assignment) bool { return a.Service == "web" }); at >= 0 {
		found = all[at]
	}
	return found, all
}

func TestServiceWaitsForItsRedis(t *testing.T) {
	t.Parallel()
	d := withCache(2)
	d.Servers = redisservers.Arrange(d)
	if a, _ := webOf(d); a.Unit != "" {
		t.Fatal("web starts before its server has run")
	}
	d.Servers[0].Linked = true
	a, all := webOf(d)
	if want := "}@" + d.Endpoint.Address + ":30000\n"; !strings.Contains(fmt.Sprint(a.Files), want) {
		t.Errorf("web lacks its URL: %v", a.Files)
	}
	for _, n := range d.Nodes {
		if reads := strings.Contains(fmt.Sprint(kinds.Rights(n.Name, n.Role, all)), "redis-server-"); reads != (n.Name == a.Node) {
			t.Errorf("web runs on %s, and %s reads the password: %v", a.Node, n.Name, reads)
		}
	}
	d.Services = nil
	if got := redisservers.Arrange(d); !slices.Equal(got, d.Servers) {
		t.Errorf("without the line, the servers are %+v", got)
	}
}

func TestNamedServers(t *testing.T) {
	t.Parallel()
	review := with(withCache(2), func(d *api.Target) {
		d.Environments = []api.Environment{{Name: "pr1", ID: "x"}}
		d.Services[0].Server, d.Services[0].OfEnvironment = "pr1-x-cache", "pr1"
	})
	asks := func(e api.Engine) api.Target {
		return with(withCache(1), func(d *api.Target) { d.Services[0].ServerEngine = e })
	}
	for i, c := range []struct {
		d    api.Target
		want string
	}{
		{withCache(1), `0 replicas, engine "", 1 in backups`},
		{withCache(2), `1 replicas, engine "", 1 in backups`},
		{with(withCache(1), onValkey), `0 replicas, engine "valkey", 1 in backups`},
		{with(asks(api.EngineRedis), onValkey), `0 replicas, engine "", 1 in backups`},
		{asks(api.EngineValkey), `0 replicas, engine "valkey", 1 in backups`},
		{review, `0 replicas, engine "", 0 in backups`},
	} {
		all := redisservers.Arrange(c.d)
		got := fmt.Sprintf("%d replicas, engine %q, %d in backups", all[0].Replicas, all[0].Engine, len(api.Saved(all)))
		if got != c.want || all[0].Deleted {
			t.Errorf("case %d: got %s, want %s: %+v", i, got, c.want, all)
		}
	}
	back := with(asks(api.EngineRedis), hasValkey)
	back.Servers = redisservers.Arrange(asks(api.EngineValkey))
	for want, d := range map[string]api.Target{
		"":                   withCache(1),
		"cannot change back": back,
		"unknown engine":     asks("other"),
		"is not a name":      with(withCache(1), func(d *api.Target) { d.Services[0].Server = "a\nb" }),
		"has 64 MiB free":    with(withCache(1), func(d *api.Target) { d.Sizes = map[string]int64{"worker-1": 1 << 20} }),
	} {
		wantObstacle(t, d, nil, want)
	}
}

func TestServicesGetTheCA(t *testing.T) {
	t.Parallel()
	files := func(change func(*api.Target)) string {
		a, _ := webOf(with(withShop(running(1)), change))
		return fmt.Sprint(a.Files)
	}
	got := files(func(d *api.Target) { d.Services[0].Environment = map[string]string{"NODE_EXTRA_CA_CERTS": "/own"} })
	for _, want := range []string{api.Authorities, "NODE_EXTRA_CA_CERTS=/own\n", "require&sslrootcert=/etc/devctl/stack-ca.crt\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("a service with its own CA lacks %q: %s", want, got)
		}
	}
}
