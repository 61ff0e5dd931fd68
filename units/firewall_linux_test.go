package units

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
)

// namespace is a network namespace without a name. It ends with the test, even if this is killed.
type namespace struct{ file *os.File }

// newNamespace creates a namespace and runs a script in it. $1, $2 and so on are the other namespaces, for `ip`.
func newNamespace(t *testing.T, script string, others ...namespace) namespace {
	t.Helper()
	n := namespace{}
	inThread(func() {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			t.Errorf("create a network namespace: %v", err)
			return
		}
		var err error
		if n.file, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			t.Error(err)
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	t.Cleanup(func() { _ = n.file.Close() })
	args := []string{"-ec", script, "sh"}
	for _, o := range others {
		args = append(args, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), o.file.Fd()))
	}
	n.run(t, "/bin/sh", args...)
	return n
}

// inThread runs a function in a new thread, which then ends.
func inThread(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		f()
	}()
	<-done
}

// do runs a function in the namespace. Its sockets and its child processes stay there.
func (n namespace) do(t *testing.T, f func() error) error {
	t.Helper()
	var err error
	inThread(func() {
		if err = unix.Setns(int(n.file.Fd()), unix.CLONE_NEWNET); err == nil {
			err = f()
		}
	})
	return err
}

func (n namespace) run(t *testing.T, name string, args ...string) {
	t.Helper()
	err := n.do(t, func() error {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%s %q: %w\n%s", name, args, err, out)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// listen accepts connections until the test ends.
func (n namespace) listen(t *testing.T, ports ...int) {
	t.Helper()
	for _, port := range ports {
		err := n.do(t, func() error {
			l, err := net.Listen("tcp", fmt.Sprintf(":%d", port))
			if err == nil {
				t.Cleanup(func() { _ = l.Close() })
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (n namespace) connect(t *testing.T, address string) error {
	t.Helper()
	return n.do(t, func() error {
		conn, err := net.DialTimeout("tcp", address, time.Minute)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

var macOption = regexp.MustCompile(`--mac-address=(\S+)`)

// TestFirewall sends packets from containers through a node, as podman connects them.
func TestFirewall(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("nft"); err != nil {
		t.Fatalf("install the Debian package nftables: %v", err)
	}
	// The rest of the world has all addresses outside the node.
	world := newNamespace(t, `ip link set lo up
for address in 169.254.169.254/32 10.1.2.3/32 203.0.113.7/32 fd00:ec2::254/128 fd00:ec2::1/128; do ip address add $address dev lo; done`)
	world.listen(t, 80, api.EtcdClientPort, api.EtcdPeerPort, api.ControllerPort)
	node := newNamespace(t, `ip link set lo up
ip link add podman0 type bridge
ip address add 198.19.128.1/17 dev podman0
ip address add fd00:1::1/64 dev podman0 nodad
ip link set podman0 up
ip link add eth0 type veth peer name eth0 netns $1
ip address add 198.18.0.21/24 dev eth0
ip address add fd00:2::1/64 dev eth0 nodad
ip link set eth0 up
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
echo 0 | tee /proc/sys/net/ipv4/icmp_ratelimit >/proc/sys/net/ipv6/icmp/ratelimit`, world)
	world.run(t, "/bin/sh", "-ec", `ip address add 198.18.0.11/24 dev eth0
ip address add fd00:2::2/64 dev eth0 nodad
ip link set eth0 up
ip route add 198.19.128.0/17 via 198.18.0.21
ip route add fd00:1::/64 via fd00:2::1`)
	node.run(t, "/bin/sh", "-ec", "ip route add default via 198.18.0.11; ip -6 route add default via fd00:2::2")

	containers := map[string]namespace{"node": node}
	var files []string
	free, some := api.Service{Name: "free"}, api.Service{Name: "some", Egress: []string{"10.0.0.0/8", "192.0.2.1/32"}}
	none := api.Service{Name: "none", Egress: []string{}, Trigger: &api.Trigger{}}
	unit := Instance(some, "198.18.0.21", api.Instance{Number: 1})
	for i, container := range []struct {
		name    string
		service api.Service
		unit    string // whose firewall applies
		Podman  string // what starts the container
	}{
		{"free", free, "app-free-1.service", Instance(free, "198.18.0.21", api.Instance{Number: 1}).Text},
		{"some", some, unit.Name, unit.Text},
		{"shell", some, unit.Name, strings.Join(Once(some, unit.Name, 7, true, nil), " ")},
		{"none", none, RunName("none", "1"), Run(none, 2, false).Text}, // each run has the same address, or the table would grow
	} {
		mac := ""
		if option := macOption.FindStringSubmatch(container.Podman); option != nil {
			mac = "address " + option[1]
		}
		c := newNamespace(t, fmt.Sprintf(`ip link set lo up
ip link add eth0 %s type veth peer name veth%d netns $1
ip address add 198.19.128.%d/17 dev eth0
ip address add fd00:1::%d/64 dev eth0 nodad
ip link set eth0 up
ip route add default via 198.19.128.1
ip -6 route add default via fd00:1::1`, mac, i, i+2, i+2), node)
		node.run(t, "ip", "link", "set", fmt.Sprint("veth", i), "master", "podman0", "up")
		c.listen(t, 8080)
		containers[container.name] = c
		file := filepath.Join(t.TempDir(), FirewallFile)
		write(t, file, Firewall(container.service, container.unit, "198.18.0.0/24", ""))
		files = append(files, file)
	}
	if err := containers["free"].connect(t, "169.254.169.254:80"); err != nil {
		t.Fatalf("without the firewall, nothing stops a container: %v", err)
	}
	for _, file := range append(files, files...) { // each container may start again
		node.run(t, "nft", "-f", file)
	}

	everybody := []string{"node", "free", "some", "shell", "none"}
	for address, allowed := range map[string][]string{
		"169.254.169.254:80": {"node"},
		"[fd00:ec2::254]:80": {"node"},
		"198.18.0.11:2379":   {"node"},
		"198.18.0.11:2380":   {"node"},
		"198.18.0.11:9443":   {"node"},
		"203.0.113.7:80":     {"node", "free"},
		"203.0.113.7:9443":   {"node", "free"},
		"[fd00:ec2::1]:80":   {"node", "free"},
		"10.1.2.3:80":        {"node", "free", "some", "shell"},
		"198.18.0.11:80":     everybody, // Redis on another node
		"198.19.128.2:8080":  everybody,
		"198.19.128.5:8080":  everybody,
	} {
		for name, from := range containers {
			err := from.connect(t, address)
			if want := slices.Contains(allowed, name); want && err != nil || !want && !errors.Is(err, unix.EHOSTUNREACH) {
				t.Errorf("%s connects to %s: %v, want success: %v", name, address, err, want)
			}
		}
	}
	if err := world.connect(t, "198.19.128.5:8080"); err != nil {
		t.Errorf("a container without egress does not answer clients: %v", err)
	}

	// Two ports of the node lead to a container. Clients on this node and on others only get through the second after its check.
	node.run(t, "nft", `table ip podman {
	chain publish { ip daddr 198.18.0.21 tcp dport { 20000, 20001 } dnat to 198.19.128.2:8080; }
	chain others { type nat hook prerouting priority -100; jump publish; }
	chain own { type nat hook output priority -100; jump publish; }
}`)
	checked := api.Instance{Ports: map[int]int{8080: 20000}, ReadyPorts: map[int]int{8080: 20001}}
	start := func(reach api.Instance) []string {
		return []string{"nft", Firewall(free, "app-free-1.service", "198.18.0.0/24", "") + Unready(reach)}
	}
	for _, step := range []struct {
		name    string
		command []string
		want    error
	}{
		{"it starts", start(checked), unix.ECONNREFUSED},
		{"another container starts", []string{"nft", "-f", files[1]}, unix.ECONNREFUSED},
		{"it passes its check", []string{"/bin/sh", "-c", admission(api.Service{Health: &api.HealthCheck{}}, "", checked).String()}, nil},
		{"it starts again", start(checked), unix.ECONNREFUSED},
		{"an instance without a check gets the port", start(api.Instance{Ports: map[int]int{8080: 20001}}), nil},
	} {
		node.run(t, step.command[0], step.command[1:]...)
		for name, from := range map[string]namespace{"its own node": node, "another node": world} {
			if first, second := from.connect(t, "198.18.0.21:20000"), from.connect(t, "198.18.0.21:20001"); first != nil || !errors.Is(second, step.want) {
				t.Errorf("%s: %s connects to the first port: %v; to the second: %v, want %v", step.name, name, first, second, step.want)
			}
		}
	}

	// On a data node, containers reach Redis, but not its cluster bus: neither on their own node nor on another one.
	ports := []int{api.RedisPort(1), api.RedisBusPort(1), api.RedisBusPort(api.MaxShards)}
	world.listen(t, ports...)
	node.listen(t, ports...)
	free.Disk = "vol-1"
	write(t, files[0], Firewall(free, "app-free-1.service", "198.18.0.0/24", fmt.Sprint(ports[1], "-", ports[2])))
	for range 2 {
		node.run(t, "nft", "-f", files[0])
	}
	for _, host := range []string{"198.18.0.11", "198.18.0.21"} {
		for _, port := range ports {
			for _, name := range []string{"node", "free"} {
				err := containers[name].connect(t, fmt.Sprint(host, ":", port))
				if want := name == "node" || port == ports[0]; want && err != nil || !want && !errors.Is(err, unix.EHOSTUNREACH) {
					t.Errorf("%s connects to %s:%d: %v, want success: %v", name, host, port, err, want)
				}
			}
		}
	}
	if err := containers["free"].connect(t, "169.254.169.254:80"); !errors.Is(err, unix.EHOSTUNREACH) {
		t.Errorf("a container on a data node connects to the metadata service: %v", err)
	}
}
