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

// TestStaleRedirections puts back the rules of an instance's old container, as podman leaves them if it is killed.
func TestStaleRedirections(t *testing.T) {
	size.Long(t, "it builds and boots a machine")
	t.Parallel()
	for suite, rules := range map[string]struct{ save, load string }{
		"bookworm": {"iptables-save >/rules", "iptables-restore /rules"},
		"trixie":   {"nft list table inet netavark >/rules", "nft delete table inet netavark; nft -f /rules"},
	} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			m := bootMachine(t, suite)
			m.sh(t, `sed -i /^netns/d /etc/containers/containers.conf; ln -s /bin/true "$1"`, api.Daemon)
			m.write(t, units.RedirectionsFile, units.Redirections) // as on clouds; podman 4 has no such rules
			s := api.Service{Name: "app", Image: machineImage, Command: []string{"httpd", "-f", "-p", "8080", "-h", "/etc"}}
			unit := units.Instance(s, "127.0.0.1", api.Instance{Number: 1, Ports: map[int]int{8080: 20000}})
			answers := func() error {
				argv := []string{"timeout", "2", "busybox", "wget", "-Y", "off", "-O-", "http://127.0.0.1:20000/hostname"}
				if code, err := m.exec(t.Context(), "", argv, nil, io.Discard, io.Discard); code != 0 || err != nil {
					return fmt.Errorf("exit code %d, %v", code, err)
				}
				return nil
			}
			m.start(t, unit)
			poll.Until(t, "the first container answers", answers)
			m.sh(t, rules.save+`; systemctl stop "$1"; `+rules.load, unit.Name)
			m.start(t, unit)
			poll.Until(t, "the next container answers", answers)
		})
	}
}
