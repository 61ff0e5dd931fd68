package units

import (
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
)

// TestMainFirewall connects from a container to the addresses of its own node.
func TestMainFirewall(t *testing.T) {
	t.Parallel()
	container := newNamespace(t, "ip link set lo up")
	node := newNamespace(t, `ip link set lo up
ip link add podman0 type veth peer name eth0 netns $1
ip address add 198.19.192.1/18 dev podman0
ip link set podman0 up
ip address add 198.18.0.11/32 dev lo
ip address add 198.19.0.1/32 dev lo
echo 0 >/proc/sys/net/ipv4/icmp_ratelimit`, container)
	container.run(t, "/bin/sh", "-ec", `ip address add 198.19.192.2/18 dev eth0
ip link set eth0 up
ip route add default via 198.19.192.1`)
	node.listen(t, 80, api.EtcdClientPort, api.EtcdPeerPort, api.ControllerPort, api.PagePort)

	file := filepath.Join(t.TempDir(), FirewallFile)
	rules := Firewall(api.Service{Name: "web"}, "web", "198.18.0.0/24", "") + MainFirewall()
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 { // each container loads them again
		node.run(t, nft, "-f", file)
	}
	for address, open := range map[string]bool{
		"198.18.0.11:80":    true,
		"198.18.0.11:2379":  false,
		"198.18.0.11:2380":  false,
		"198.18.0.11:9443":  false,
		"198.18.0.11:9444":  false,
		"198.19.192.1:9443": false,
		"198.19.0.1:9443":   false,
		"198.19.0.1:2379":   true, // a service that is an etcd
	} {
		if err := container.connect(t, address); (err == nil) != open {
			t.Errorf("container to %s: %v, want open: %v", address, err, open)
		}
		if err := node.connect(t, address); err != nil {
			t.Errorf("node to %s: %v", address, err)
		}
	}
}
