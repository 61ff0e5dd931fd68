// Package network is the network of a rehearsal: a namespace without any interface to the host. The test runs in it, and is the
// cloud's router, its servers and the user's computer at once. Each machine has one link to it.
package network

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/internal/pki"
	"devctl/test/program"
)

// The addresses of the test itself. Their ranges are reserved for tests and documentation.
const (
	Admin    = "192.0.2.10"   // the source of its connections, unless they choose another one
	Client   = "203.0.113.10" // a source for clients of the endpoint
	Gateway  = "198.18.0.1"   // the router and DNS server
	Metadata = "198.18.0.2"
	Storage  = "198.18.0.3"
	API      = "198.18.0.4"
)

// Isolated returns a command that runs in its own namespaces, where it can call New.
func Isolated(argv ...string) *exec.Cmd {
	return exec.Command("unshare", append([]string{"--net", "--mount", "--"}, argv...)...)
}

// Network is the network of this process. It is safe for concurrent use.
type Network struct {
	CA string // PEM; it signs the certificates of Serve

	authority pki.Pair
	zone      func(name string) (address string)

	mu       sync.Mutex
	servers  map[string]net.Listener // by address
	names    map[string]string       // addresses by pattern
	forwards map[string]string       // private addresses by public ones
}

// setup makes the namespace a router. Like a cloud, it drops packets with a forged source, and does not answer for a machine that
// is gone: the default route leads to a bridge without ports.
const setup = `
ip link set lo up
for address in ` + Admin + " " + Client + " " + Gateway + `; do ip address add $address dev lo; done
ip link add nowhere arp off up type bridge
ip route add default dev nowhere src ` + Admin + `
ip route add unreachable 169.254.0.0/16
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter
echo 1 >/proc/sys/net/ipv4/conf/default/rp_filter
echo nameserver ` + Gateway + ` >"$0"
mount --bind "$0" /etc/resolv.conf`

// New sets up the network. It fails unless the process is from Isolated. Its servers end with the process. zone returns the address
// of a name in the cloud's DNS zone, or "".
func New(t *testing.T, zone func(name string) (address string)) *Network {
	t.Helper()
	links, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			t.Fatalf("the test is not in a new network namespace: %s is up", link.Name)
		}
	}
	program.Must(t, "sh", "-ec", setup, filepath.Join(t.TempDir(), "resolv.conf"))
	authority, err := pki.NewAuthority("rehearsal", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	n := &Network{CA: authority.Cert, authority: authority, zone: zone, servers: map[string]net.Listener{}, names: map[string]string{}, forwards: map[string]string{}}
	if err := n.serveDNS(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(file, []byte(n.CA), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Setenv("SSL_CERT_FILE", file); err != nil { // the process runs no other test
		t.Fatal(err)
	}
	return n
}

// Link returns the name of the router's interface to the machine with this ID.
func Link(id string) string { return fmt.Sprintf("m%.6x", sha256.Sum256([]byte(id))) }

// Route sends the packets for addresses to a link. It ignores the lengths of their prefixes.
func (*Network) Route(link string, addresses ...string) error {
	commands := fmt.Sprintf("address replace %s dev %s\nlink set %[2]s up\n", Gateway, link)
	for _, address := range addresses {
		address, _, _ = strings.Cut(address, "/")
		commands += fmt.Sprintf("route replace %s dev %s src %s\n", address, link, Admin)
	}
	_, err := program.Feed(commands, "ip", "-batch", "-")
	return err
}

// Load loads nftables rules into the router.
func Load(rules string) error {
	_, err := program.Feed(rules, "nft", "--file", "-")
	return err
}

// translation is the format of the rules for public addresses. Open connections do not survive a move of their address. A machine
// that connects to a public address comes from its own.
const translation = `table ip public
delete table ip public
table ip public {
	chain inward { %s }
	chain current { %s }
	chain from_machines { type nat hook prerouting priority -100; jump inward; }
	chain from_test { type nat hook output priority -100; jump inward; }
	chain outward { type nat hook postrouting priority 100; %s }
	chain moved { type filter hook postrouting priority 0; ct status dnat jump current; }
}
`

// Forward leads a public address to a private one, or nowhere if that is empty.
func (n *Network) Forward(public, private string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.forwards[public] == private {
		return nil
	}
	n.forwards[public] = private
	var inward, current, outward string
	for public, private := range n.forwards {
		if private != "" {
			inward += fmt.Sprintf("ip daddr %s dnat to %s; ", public, private)
			current += fmt.Sprintf("ct original ip daddr %s ct reply ip saddr %s accept; ", public, private)
			outward += fmt.Sprintf("ct status dnat ip saddr %s snat to %s; ", private, public)
		}
	}
	return Load(fmt.Sprintf(translation, inward, current+"drop;", outward))
}
