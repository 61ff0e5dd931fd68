package rehearsal

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/test/rehearsal/machine"
)

// ownPort belongs to a program of the servers' owner. The spec does not declare it, so the firewall must close it.
const ownPort = 8099

// listenScript takes a port, on which it then listens for IPv4 and IPv6, also after a reboot.
const listenScript = `cd /etc/systemd/system
printf '[Socket]\nListenStream=%[1]d\nAccept=yes\n[Install]\nWantedBy=sockets.target\n' >own-%[1]d.socket
printf '[Service]\nExecStart=/bin/true\n' >own-%[1]d@.service
systemctl enable --now own-%[1]d.socket`

// sumOwnFiles covers SSH access, and files next to those of devctl.
const sumOwnFiles = `find /etc/ssh /etc/sudoers* /root /home /etc/systemd/system/own-8099* \
	/var/lib/own /usr/local/bin/own -type f -printf '%m %u ' -exec sha256sum {} ';' | sort`

// findLeftovers prints nothing on a server without devctl. systemd removes the private folders of earlier boots, but
// not in a container, whose boots all have one ID.
const findLeftovers = `find /etc /usr /opt /var -path '/var/tmp/systemd-private-*' -prune -o -iname '*devctl*' -prune -print
{ nft list tables; ip -brief link; systemctl list-units --state=active; } | grep devctl || true
ip -brief -4 address show scope global | grep -v '^eth0[^/]*/24 *$' || true
podman ps --all --noheading`

// rent returns a server on which its owner already has some files and a program.
func (s *shop) rent(c machine.ServerConfig) *machine.Server {
	server := s.Server(c)
	if s.ownFiles[server] == "" {
		s.Sh(server, "echo mine | tee /var/lib/own /usr/local/bin/own; "+fmt.Sprintf(listenScript, ownPort))
		if server.User != "root" {
			_, err := s.SSH(server, "sudo true") // the first use leaves a mark in the user's home
			s.Check(err)
		}
		s.ownFiles[server] = s.Sh(server, sumOwnFiles)
	}
	return server
}

// checkReturned checks that a server is as its owner had it.
func (s *shop) checkReturned(server *machine.Server) {
	_, err := s.SSH(server, "true")
	s.Check(err)
	if now := s.Sh(server, sumOwnFiles); now != s.ownFiles[server] {
		s.T.Errorf("the owner's files on %s have changed: %q", server.Name, changedLines(s.ownFiles[server], now))
	}
	if left := s.Sh(server, findLeftovers); left != "" {
		s.T.Errorf("%s still has:\n%s", server.Name, left)
	}
	s.checkOpen(server.IPv4, ownPort)
	s.checkOpen(server.IPv6, ownPort)
}

func changedLines(before, after string) (changed []string) {
	count := map[string]int{}
	for line := range strings.SplitSeq(before+"\n"+after, "\n") {
		count[line]++
	}
	for line, n := range count {
		if n == 1 {
			changed = append(changed, line)
		}
	}
	slices.Sort(changed)
	return changed
}

func (s *shop) checkOpen(address string, ports ...int) {
	for _, port := range ports {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(address, strconv.Itoa(port)), 10*time.Second)
		s.Check(err)
		s.Check(conn.Close())
	}
}

// scan tries all TCP ports of a node from outside.
func (s *shop) scan(name string) {
	server := s.nodes[name]
	declared := []int{server.Port, api.HTTPPort, api.HTTPSPort, api.ControllerPort}
	s.checkOpen(server.IPv4, declared...)
	s.checkOpen(server.IPv6, server.Port)
	ipv4, ipv6, err := server.OpenPorts()
	s.Check(err)
	s.T.Logf("%s answers at %v with IPv4, and at %v with IPv6", name, ipv4, ipv6)
	for _, port := range slices.Concat(ipv4, ipv6) {
		if !slices.Contains(declared, port) {
			s.T.Errorf("port %d of %s is open", port, name)
		}
	}
}
