package mesh

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"devctl/api"
	"devctl/internal/base/repairs"
	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
	"devctl/test/size"
	"devctl/units"
)

// podmanDriver has commands that create rules in the way of one version of podman.
type podmanDriver struct {
	shared  string
	publish string   // a format with the node's port and the container's address
	faults  []string // each removes some of these rules
}

var podmanDrivers = map[string]podmanDriver{
	"nftables": {
		shared: `nft 'table inet netavark {
	chain POSTROUTING { type nat hook postrouting priority 100; ip saddr $bridged jump nv_1; }
	chain PREROUTING { type nat hook prerouting priority -100; fib daddr type local jump NETAVARK-HOSTPORT-DNAT; }
	chain NETAVARK-HOSTPORT-DNAT { }
	chain nv_1 { ip daddr $bridged accept; ip daddr != 224.0.0.0/4 masquerade; }
	chain nv_1_dnat { }
}'`,
		publish: `nft add rule inet netavark NETAVARK-HOSTPORT-DNAT tcp dport %[1]d jump nv_1_dnat
nft add rule inet netavark nv_1_dnat tcp dport %[1]d dnat ip to %[2]s:7000`,
		faults: []string{
			`nft flush chain inet netavark PREROUTING; nft delete chain inet netavark PREROUTING
nft delete rule inet netavark nv_1 handle $(nft -a list chain inet netavark nv_1 | grep masquerade | sed 's/.* //')`,
		},
	},
	"iptables": {
		shared: `iptables-restore <<'END'
*nat
:NETAVARK-1 - [0:0]
:NETAVARK-DN-1 - [0:0]
:NETAVARK-HOSTPORT-DNAT - [0:0]
-A PREROUTING -m addrtype --dst-type LOCAL -j NETAVARK-HOSTPORT-DNAT
-A POSTROUTING -s $bridged -j NETAVARK-1
-A NETAVARK-1 -d $bridged -j ACCEPT
-A NETAVARK-1 ! -d 224.0.0.0/4 -j MASQUERADE
COMMIT
*filter
:NETAVARK_FORWARD - [0:0]
-A FORWARD -m comment --comment "netavark firewall plugin rules" -j NETAVARK_FORWARD
-A NETAVARK_FORWARD -s $bridged -j ACCEPT
COMMIT
END`,
		publish: `iptables -t nat -A NETAVARK-HOSTPORT-DNAT -p tcp --dport %[1]d -j NETAVARK-DN-1
iptables -t nat -A NETAVARK-DN-1 -p tcp --dport %[1]d -j DNAT --to-destination %[2]s:7000`,
		faults: []string{"iptables -F; iptables -t nat -D NETAVARK-1 2; iptables -t nat -F NETAVARK-DN-1"},
	},
}

// kernel returns the rules and routes of a machine. The order of rules only counts in their chain.
func (m *machine) kernel(t *testing.T) map[string][]string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "listing")
	m.sh(t, `{ nft -s list ruleset 2>/dev/null; echo 'table routes'; ip -4 route show table all | sort; } >%s`, file)
	text, err := os.ReadFile(file)
	must(t, err)
	out, table, chain := map[string][]string{}, "", ""
	for line := range strings.Lines(string(text)) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "table"):
			table, chain = line, ""
		case strings.HasSuffix(line, "{"):
			chain = line
		case line != "" && line != "}":
			out[table+chain] = append(out[table+chain], line)
		}
	}
	return out
}

func (m *machine) write(t *testing.T, file, text string) string {
	t.Helper()
	file = filepath.Join(m.dir, file)
	must(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)))
	return file
}

// monitor starts a process that looks like podman's monitor of a container.
func monitor(t *testing.T, container string) (stop func()) {
	t.Helper()
	cmd := exec.Command("cat")
	cmd.Args[0] = "conmon -n " + container + " "
	in, err := cmd.StdinPipe()
	must(t, errors.Join(err, cmd.Start()))
	stop = func() { _, _ = in.Close(), cmd.Wait() }
	t.Cleanup(stop)
	return stop
}

// TestRepairs removes rules and routes in many ways. The kernel must get exactly what it had.
func TestRepairs(t *testing.T) {
	size.Long(t, "each repair waits for the next comparison")
	t.Parallel()
	for name, driver := range podmanDrivers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRepairs(t, name, driver)
		})
	}
}

func testRepairs(t *testing.T, name string, driver podmanDriver) {
	world := newWorld(t)
	a := newMachine(t, world, 21, t.TempDir()+"/map")
	other := netip.MustParseAddr("198.18.0.22")
	m := Map{Stack: netip.MustParsePrefix("198.18.0.0/24"), Services: []Service{{
		Name: name, Address: netip.MustParseAddr("198.19.0.1"), Joins: map[string][]string{"one": nil},
	}}}
	for n, node := range []netip.Addr{a.address, a.address} {
		unit := fmt.Sprintf("app-%s-%d.service", name, n+1)
		m.Services[0].Instances = append(m.Services[0].Instances, Instance{Number: n + 1, Unit: unit, Node: node})
	}
	m.Allocate([]netip.Addr{a.address, other})
	must(t, os.WriteFile(a.mapFile, []byte(m.File().Content), 0o600))

	const server = "table inet devctl_host\ndelete table inet devctl_host\n" +
		"table inet devctl_host { set ssh { type inet_service; elements = { 22, 2222 }; }; }\n"
	a.sh(t, "nft delete table ip podman; nft -f %s", a.write(t, "/run/devctl-firewall.nft", server))
	a.write(t, "/var/lib/devctl-firewall/lock", "")
	a.sh(t, "ip route add unreachable %s metric 4096", units.ContainerNetwork)
	a.write(t, filepath.Join(units.Dir, units.ServicesProxyName), haproxy.ServicesUnit("haproxy", "").Text)
	a.write(t, api.ServicesProxySocket, "")
	a.sh(t, "%s", fill(driver.shared))
	start := func(number int) (box, func()) {
		container := fmt.Sprint(name, "-", number)
		unit := "app-" + container + ".service"
		rules := units.Firewall(api.Service{Egress: []string{"198.18.0.1/32"}}, unit, m.Stack.String(), "")
		a.sh(t, "nft -f %s", a.write(t, units.Config(unit, units.FirewallFile), rules))
		a.sh(t, driver.publish, 20000+number, fmt.Sprint("198.19.192.", 1+number))
		return a.run(t, container), monitor(t, "app-"+container)
	}
	first, _ := start(1)
	_, killSecond := start(2)
	book := repairs.Book(filepath.Join(a.dir, "repairs"))
	var whole map[string][]string
	poll.Until(t, "both instances answer the node", func() error {
		if whole = a.kernel(t); !strings.Contains(fmt.Sprint(whole), "mod 2") {
			return errors.New("one gets no clients")
		}
		return nil
	})

	repaired := func(fault string) {
		t.Helper()
		before := time.Now()
		a.sh(t, "%s", fill(fault))
		poll.Until(t, "the repair after "+fault, func() error {
			if diff := cmp.Diff(whole, a.kernel(t)); diff != "" {
				return errors.New(diff)
			}
			if !slices.ContainsFunc(book.Recent(time.Now()), func(n repairs.Note) bool { return n.Time.After(before) }) {
				return errors.New("it is not reported")
			}
			return nil
		})
	}
	for _, fault := range append([]string{
		"nft flush ruleset",
		"nft delete element inet devctl_host ssh '{ 2222 }'; nft flush set inet devctl restricted; nft delete table bridge devctl_network",
		"ip route flush root $instances; ip route flush root $bridged; ip route flush table all type unreachable; ip route flush table local root $services",
	}, driver.faults...) {
		repaired(fault)
	}
	a.stop() // the next process knows the rules too
	a.start(t)
	repaired("nft flush ruleset")
	if got := world.ask("tcp", a.address, 20001); got != name+"-1" {
		t.Errorf("the published port answers %q", got)
	}

	// As `podman network reload` does.
	first.sh(t, "ip address del %s/32 dev eth0; echo 0 >/proc/sys/net/%s", m.Services[0].Instances[0].Address, routeLocalnet)
	repaired("nft flush chain ip devctl_network forward")
	first.resolves(t, name+"-2", dns.TypeA, m.Services[0].Instances[1].Address)

	killSecond() // its link stays, but its port must be free for its successor
	for chain, rules := range whole {
		if lower := strings.ToLower(chain); strings.Contains(lower, "netavark") {
			whole[chain] = slices.DeleteFunc(rules, func(rule string) bool { return strings.Contains(rule, "20002") })
		}
	}
	repaired("nft flush ruleset")
}
