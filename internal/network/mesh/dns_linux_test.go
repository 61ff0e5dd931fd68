package mesh

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"

	"devctl/api"
	"devctl/units"
)

// TestNameServersOfLocalNode checks who answers for other names. All servers are in the test's own namespaces.
func TestNameServersOfLocalNode(t *testing.T) {
	t.Parallel()
	const name, ofPodman, ofDocker, ofContainer = "vpn.example.com", "192.0.2.7", "192.0.2.8", "192.0.2.9"
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, units.HostsFile), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, resolvFile), []byte("nameserver 127.0.0.11\n"), 0o600))
	node := newMachine(t, newWorld(t), 21, dir+"/map")
	node.serveNames(t, ofDocker)

	web := node.run(t, "web-1")
	web.resolves(t, name, dns.TypeA, ofDocker)
	node.run(t, "chosen-1", "--dns=198.18.0.1").resolves(t, name, dns.TypeA, ofPodman)
	node.run(t, "limited-1", "--mac-address=02:00:00:00:00:09").resolves(t, name, dns.TypeA, ofPodman)
	own := node.run(t, "own-1", "--dns=127.0.0.1")
	own.serveNames(t, ofContainer)
	own.resolves(t, name, dns.TypeA, ofContainer)

	for _, egress := range []struct{ to, want string }{{"203.0.113.0/24", ofPodman}, {"0.0.0.0/0", ofDocker}} {
		m := Map{Stack: netip.MustParsePrefix("198.18.0.0/24"), Egress: []api.Destination{{
			Ports: api.PortRange{First: 53, Last: 53, UDP: true}, To: []netip.Prefix{netip.MustParsePrefix(egress.to)},
		}}}
		m.Allocate([]netip.Addr{node.address})
		must(t, errors.Join(os.WriteFile(dir+"/new", []byte(m.File().Content), 0o600), os.Rename(dir+"/new", node.mapFile)))
		web.resolves(t, name, dns.TypeA, egress.want)
	}
}
