package volumes_test

import (
	"fmt"
	"io"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/size"
	"devctl/units"
)

// request asks the instance of bootWebMachine through the machine's port.
const request = "busybox wget -Y off -q -O /dev/null http://127.0.0.1:20000/hostname"

// bootWebMachine returns a machine whose containers have a network, and the unit of a web server.
func bootWebMachine(t *testing.T, suite string) (machine, units.Unit) {
	t.Helper()
	m := bootMachine(t, suite)
	m.sh(t, `sed -i /^netns/d /etc/containers/containers.conf; ln -s /bin/true "$1"`, api.Daemon)
	m.write(t, units.RedirectionsFile, units.Redirections) // as on clouds; podman 4 has no such rules
	m.write(t, "/etc/containers/containers.conf.d/ports.conf", "[engine]\n"+units.NoPortReservation)
	s := api.Service{Name: "app", Image: machineImage, Command: []string{"httpd", "-f", "-p", "8080", "-h", "/etc"}}
	return m, units.Instance(s, "127.0.0.1", api.Instance{Number: 1, Ports: map[int]int{8080: 20000}})
}

// succeeds returns the condition that a script exits with 0.
func (m machine) succeeds(t *testing.T, script string) func() error {
	return func() error {
		code, err := m.exec(t.Context(), "", []string{"sh", "-c", script}, nil, io.Discard, io.Discard)
		if code != 0 || err != nil {
			return fmt.Errorf("exit code %d, %v", code, err)
		}
		return nil
	}
}

// TestNoClientHangs has clients that keep coming while a container starts. Each must be answered or refused.
func TestNoClientHangs(t *testing.T) {
	size.Long(t, "it builds and boots a machine")
	t.Parallel()
	const clients = `touch /busy; while [ -e /busy ]; do ` + request + ` 2>/dev/null & sleep 0.02; done; wait`
	for _, suite := range []string{"bookworm", "trixie"} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			m, unit := bootWebMachine(t, suite)
			during := func(what string, event func()) {
				m.sh(t, `systemd-run --unit=clients sh -c "$1"`, clients)
				poll.Until(t, "the clients have begun", m.succeeds(t, "[ -e /busy ]"))
				event()
				poll.Until(t, "the container answers after "+what, m.succeeds(t, "timeout 2 "+request))
				m.sh(t, "rm /busy")
				poll.Until(t, "no client waits after "+what, m.succeeds(t, "! systemctl is-active clients"))
			}
			during("its first start", func() { m.start(t, unit) })
			during("a restart", func() { m.sh(t, `systemctl restart "$1"`, unit.Name) })
			during("a crash", func() { m.sh(t, `systemctl kill --signal=KILL "$1"; systemctl restart "$1"`, unit.Name) })
			m.sh(t, "nft flush ruleset") // no client is connected, because only a proxy's keepalives would notice this
			during("the loss of its rules", func() {
				poll.Until(t, "the port refuses", m.succeeds(t, "timeout 2 "+request+" 2>&1 | grep refused"))
				m.sh(t, `systemctl restart "$1"`, unit.Name)
			})
		})
	}
}

// TestStaleRedirections puts back the rules of an instance's old container, as podman leaves them if it is killed.
func TestStaleRedirections(t *testing.T) {
	size.Long(t, "it builds and boots a machine")
	t.Parallel()
	const saveIPTables, loadIPTables = "iptables-save >/rules", "iptables-restore /rules"
	for name, rules := range map[string]struct{ suite, driver, save, load string }{
		"Debian 12":    {"bookworm", "", saveIPTables, loadIPTables},
		"Debian 13":    {"trixie", "", "nft list table inet netavark >/rules", "nft delete table inet netavark; nft -f /rules"},
		"a local node": {"trixie", `firewall_driver = "iptables"`, saveIPTables, loadIPTables},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, unit := bootWebMachine(t, rules.suite)
			m.write(t, "/etc/containers/containers.conf.d/firewall.conf", "[network]\n"+rules.driver)
			answers := m.succeeds(t, "timeout 2 "+request)
			m.start(t, unit)
			poll.Until(t, "the first container answers", answers)
			m.sh(t, rules.save+`; systemctl stop "$1"; `+rules.load, unit.Name)
			m.start(t, unit)
			poll.Until(t, "the next container answers", answers)
		})
	}
}
