package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/units"
)

// TestFirewall checks that each container's firewall knows the stack's network.
func TestFirewall(t *testing.T) {
	t.Parallel()
	local := running(1, web(1))
	cloud := with(local, func(d *api.Target) {
		d.Endpoint.Address, d.Workers = "203.0.113.9", &api.ElasticWorkers{Network: "10.20.0.0/16"}
	})
	for network, d := range map[string]api.Target{"198.18.0.0/24": local, "10.20.0.0/16": cloud} {
		ops := Assignments(d, nil)
		at := slices.IndexFunc(ops, func(op Operation) bool { return op.Assignment.Unit == "app-web-1.service" })
		files := ops[at].Assignment.Files
		if !slices.ContainsFunc(files, func(f api.File) bool { return strings.Contains(f.Content, "ip daddr "+network+" tcp") }) {
			t.Errorf("%s is in none of the files:\n%+v", network, files)
		}
	}
}

// TestBusIsClosed checks that containers on data nodes cannot talk to the Redis Cluster as its members do.
func TestBusIsClosed(t *testing.T) {
	t.Parallel()
	ops := Assignments(withDisks(), nil)
	at := slices.IndexFunc(ops, func(op Operation) bool { return op.Assignment.Unit == "app-db-1.service" })
	files := ops[at].Assignment.Files
	if !slices.ContainsFunc(files, func(f api.File) bool { return strings.Contains(f.Content, "dport 17101-17164 reject") }) {
		t.Errorf("the files do not close the ports:\n%+v", files)
	}
}

// TestEndpointFromServices checks that services on clouds reach the Redis Cluster at its public address.
func TestEndpointFromServices(t *testing.T) {
	t.Parallel()
	d := with(running(3, web(1)), func(d *api.Target) {
		d.Endpoint.Address, d.Endpoint.Platform, d.Balancer.Shards = "203.0.113.9", facts.AWS, 3
	})
	for _, op := range Assignments(d, nil) {
		a := op.Assignment
		if a.Unit != units.DatabaseProxyName {
			continue
		}
		if !strings.Contains(a.Text, "ip route replace local 203.0.113.9 dev lo") {
			t.Errorf("%s does not have the address:\n%s", a.Node, a.Text)
		}
		for _, port := range []int{7010, 7101, 7103} {
			want := fmt.Sprintf(`bind 203.0.113.9:%[1]d\n(.+\n)+    server worker-1\.\w+ 198.18.0.21:%[1]d check `, port)
			if !regexp.MustCompile(want).MatchString(a.Files[0].Content) {
				t.Errorf("%s: the configuration does not contain %q:\n%s", a.Node, want, a.Files[0].Content)
			}
		}
		return
	}
	t.Error("there is no proxy")
}

// TestSSHPortOnClouds checks that the proxy leaves port 22 to the machine.
func TestSSHPortOnClouds(t *testing.T) {
	t.Parallel()
	git, other := service("git", 1), service("other", 1)
	git.Ports, other.Ports = []api.ServicePort{{Target: 22, Published: 2222}}, []api.ServicePort{{Target: 22}}
	d := with(running(1, git, other), func(d *api.Target) { d.Endpoint.Platform = facts.AWS })
	config := apps(Assignments(d, nil))[1].Assignment.Files[0].Content // after the proxy for databases
	if strings.Contains(config, ":22\n") || strings.Contains(config, "other-22") || !strings.Contains(config, "bind :2222\n") {
		t.Errorf("the proxy has the configuration:\n%s", config)
	}
}
