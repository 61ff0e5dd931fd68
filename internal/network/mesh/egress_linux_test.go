package mesh

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/units"
)

// TestEgress changes what a running container reaches. All addresses are in the test's own namespaces.
func TestEgress(t *testing.T) {
	t.Parallel()
	const database, other, node = "203.0.113.7", "203.0.113.8", "198.18.0.1"
	dir, world := t.TempDir(), newWorld(t)
	world.sh(t, "ip address add %s/32 dev lo; ip address add %s/32 dev lo", database, other)
	for _, address := range []string{database + ":5432", database + ":587", other + ":5432", node + ":7010", node + ":2379", node + ":9443"} {
		world.serve(t, address, "open")
	}
	must(t, os.WriteFile(filepath.Join(dir, units.HostsFile), nil, 0o600))
	a, b := newMachine(t, world, 21, dir+"/map"), newMachine(t, world, 22, dir+"/map")
	m := Map{Stack: netip.MustParsePrefix("198.18.0.0/24"), Services: []Service{{
		Name: "web", Address: netip.MustParseAddr("198.19.0.1"),
		Instances: []Instance{{Number: 1, Unit: "app-web-1.service", Node: a.address}, {Number: 2, Unit: "app-web-2.service", Node: b.address}},
	}}}
	m.Allocate([]netip.Addr{a.address, b.address})
	allow := func(to string, ports ...api.PortRange) {
		m.Egress = nil
		for _, p := range ports {
			m.Egress = append(m.Egress, api.Destination{Ports: p, To: []netip.Prefix{netip.MustParsePrefix(to)}})
		}
		must(t, errors.Join(os.WriteFile(dir+"/new", []byte(m.File().Content), 0o600), os.Rename(dir+"/new", a.mapFile)))
	}
	allow(database+"/32", api.PortRange{First: 5432, Last: 5432}, api.PortRange{First: 5000, Last: 6000, UDP: true})
	a.sh(t, "nft -f - <<'END'\n%sEND", units.Firewall(api.Service{}, "app-web-1.service", m.Stack.String(), ""))
	web := a.run(t, "web-1")
	if got := web.ask("tcp", other, 5432); got == "open" {
		t.Error("a container starts before its rules exist")
	}
	b.run(t, "web-2")
	web.gets(t, database, 5432, "open")
	web.gets(t, database, 587, refused)
	web.gets(t, other, 5432, refused)
	web.gets(t, node, 7010, "open")
	web.gets(t, m.Services[0].Instances[1].Address, 7000, "web-2")
	a.gets(t, other, 5432, "open")

	allow("")
	web.gets(t, other, 5432, "open")

	allow("0.0.0.0/0", api.PortRange{First: 1024, Last: 65535})
	web.gets(t, database, 587, refused)
	for _, port := range []int{api.EtcdClientPort, api.ControllerPort} {
		poll.Until(t, "etcd and the controllers stay closed", func() error {
			if got := web.ask("tcp", node, port); !strings.Contains(got, "no route to host") {
				return errors.New(got)
			}
			return nil
		})
	}
}
