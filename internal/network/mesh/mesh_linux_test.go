package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/repairs"
	"devctl/test/poll"
	"devctl/units"
)

// TestMain also runs a Node, because it needs a whole process in the namespace of its machine.
func TestMain(m *testing.M) {
	dir := os.Getenv("MESH_NODE_DIR")
	if dir == "" {
		os.Exit(m.Run())
	}
	n := Node{Address: netip.MustParseAddr(os.Args[1]), MapFile: os.Args[2], Dir: dir, Log: slog.Default()}
	n.ResolvConf = filepath.Join(filepath.Dir(n.MapFile), resolvFile)
	n.Root, n.Repairs = dir, repairs.Book(filepath.Join(dir, "repairs"))
	names := fmt.Sprint(units.Gateway, ":", api.NamesPort)
	var errs [3]error
	n.TCP, errs[0] = net.Listen("tcp", names)
	n.UDP, errs[1] = net.ListenPacket("udp", names)
	n.Hooks, errs[2] = net.Listen("unix", dir+"/socket")
	if err := errors.Join(errs[:]...); err != nil {
		panic(err)
	}
	go func() { // it ends with the test, even if this is killed
		_, _ = os.Stdin.Read(make([]byte, 1))
		os.Exit(0)
	}()
	panic(n.Run(context.Background()))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// namespace is the file of a network namespace.
type namespace string

func newNamespace(t *testing.T) namespace {
	t.Helper()
	holder := exec.Command("cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	in, err := holder.StdinPipe()
	must(t, errors.Join(err, holder.Start()))
	t.Cleanup(func() { _, _ = in.Close(), holder.Wait() })
	file := filepath.Join(t.TempDir(), fmt.Sprint(holder.Process.Pid))
	must(t, os.Symlink(fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid), file))
	return namespace(file)
}

func (n namespace) sh(t *testing.T, format string, args ...any) {
	t.Helper()
	must(t, inNamespace(string(n), func() error {
		return child.Feed(t.Context(), "ip link set lo up\n"+fmt.Sprintf(format, args...), "sh", "-e")
	}))
}

// serve answers with a text, over TCP and UDP.
func (n namespace) serve(t *testing.T, address, text string) {
	t.Helper()
	must(t, inNamespace(string(n), func() error {
		tcp, errTCP := net.Listen("tcp4", address)
		udp, errUDP := net.ListenPacket("udp4", address)
		if err := errors.Join(errTCP, errUDP); err != nil {
			return err
		}
		t.Cleanup(func() { _, _ = tcp.Close(), udp.Close() })
		go func() {
			for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
				_, _ = conn.Read(make([]byte, 1))
				_, _ = conn.Write([]byte(text))
				_ = conn.Close()
			}
		}()
		go func() {
			for _, from, err := udp.ReadFrom(make([]byte, 1)); err == nil; _, from, err = udp.ReadFrom(make([]byte, 1)) {
				_, _ = udp.WriteTo([]byte(text), from)
			}
		}()
		return nil
	}))
}

// ask returns the text of serve, or that of an error.
func (n namespace) ask(protocol string, host any, port int) (text string) {
	if err := inNamespace(string(n), func() error {
		conn, err := net.DialTimeout(protocol, fmt.Sprint(host, ":", port), time.Second)
		if err != nil {
			return err
		}
		defer conn.Close()
		answer := make([]byte, 100)
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		_, _ = conn.Write([]byte("?"))
		size, err := conn.Read(answer)
		text = string(answer[:size])
		return err
	}); err != nil {
		return err.Error()
	}
	return text
}

const refused = "connection refused"

func (n namespace) gets(t *testing.T, host any, port int, want string) {
	t.Helper()
	for _, protocol := range []string{"tcp", "udp"} {
		poll.Until(t, fmt.Sprint(protocol, " ", host, ":", port, " gives ", want), func() error {
			if got := n.ask(protocol, host, port); !strings.Contains(got, want) {
				return errors.New(got)
			}
			return nil
		})
	}
}

func (n namespace) resolves(t *testing.T, name string, kind uint16, want any) {
	t.Helper()
	for _, protocol := range []string{"udp", "tcp"} {
		poll.Until(t, fmt.Sprint(name, " is ", want), func() error {
			return inNamespace(string(n), func() error {
				reply, _, err := (&dns.Client{Net: protocol}).Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(name), kind), resolver+":53")
				if err != nil {
					return err
				}
				got := dns.RcodeToString[reply.Rcode]
				for _, r := range reply.Answer {
					got = dns.Field(r, 1)
				}
				if got != fmt.Sprint(want) {
					return errors.New(got)
				}
				return nil
			})
		})
	}
}

// machine is a node with a bridge like podman's.
type machine struct {
	namespace
	address      netip.Addr
	dir, mapFile string
	containers   int
	stop         func()
}

func newMachine(t *testing.T, world namespace, number byte, mapFile string) *machine {
	t.Helper()
	m := &machine{namespace: newNamespace(t), address: netip.AddrFrom4([4]byte{198, 18, 0, number}), dir: t.TempDir(), mapFile: mapFile}
	world.sh(t, "ip link add n%d up master lan type veth peer name eth0 netns %s", number, m.namespace)
	m.sh(t, fill(`ip address add %s/24 dev eth0; ip link set eth0 up; ip route add default via 198.18.0.1
ip link add $bridge address 02:00:00:00:00:01 up type bridge; ip address add $gateway/18 dev $bridge; ip route add local $services dev lo
cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 >icmp_ratelimit; echo 1 >conf/all/rp_filter
nft 'table ip podman { chain out { type nat hook postrouting priority 100; ip saddr $bridged ip daddr != $bridged masquerade; }; }'`), m.address)
	m.start(t)
	return m
}

func (m *machine) start(t *testing.T) {
	t.Helper()
	cmd := exec.Command(os.Args[0], m.address.String(), m.mapFile)
	cmd.Env, cmd.Stderr = append(os.Environ(), "MESH_NODE_DIR="+m.dir), t.Output()
	_, err := cmd.StdinPipe()
	must(t, errors.Join(err, inNamespace(string(m.namespace), cmd.Start)))
	m.stop = func() { _, _, _ = cmd.Process.Kill(), cmd.Wait(), os.Remove(m.dir+"/socket") }
	t.Cleanup(m.stop)
	poll.Until(t, "the node listens", func() error { _, err := os.Stat(m.dir + "/socket"); return err })
}

type box struct {
	namespace
	bridge string
	mounts []struct{ Source string } // hosts and resolv.conf
}

// run creates a container as podman does. It answers with its name at port 7000.
func (m *machine) run(t *testing.T, name string, options ...string) box {
	t.Helper()
	m.containers++
	b := box{namespace: newNamespace(t), bridge: fmt.Sprint("198.19.192.", 1+m.containers)}
	m.sh(t, "ip link add c%d up master %s type veth peer name eth0 netns %s", m.containers, bridge, b.namespace)
	b.sh(t, "ip address add %s/18 dev eth0; ip link set eth0 up; ip route add default via %s", b.bridge, units.Gateway)
	resolv := filepath.Join(t.TempDir(), "userdata", resolvFile)
	must(t, errors.Join(os.Mkdir(filepath.Dir(resolv), 0o700), os.WriteFile(resolv, nil, 0o600)))
	config, err := Attach(t.Context(), m.dir+"/socket", fmt.Appendf(nil,
		`{"hostname": %q, "mounts": [{"source": %q}, {"source": %q}], "linux": {"namespaces": [{"type": "network", "path": %q}]}}`,
		name, units.Config(units.ServicesProxyName, units.HostsFile), resolv, b.namespace),
		append([]string{"podman", "run", "--name=app-" + name}, options...))
	must(t, errors.Join(err, json.Unmarshal(config, &struct{ Mounts any }{&b.mounts})))
	server := "198.18.0.1"
	for _, option := range options {
		if chosen, found := strings.CutPrefix(option, "--dns="); found {
			server = chosen
		}
	}
	must(t, os.WriteFile(resolv, []byte("nameserver "+server+"\n"), 0o600)) // as late as podman 5
	b.serve(t, ":7000", name)
	return b
}

func (b box) has(t *testing.T, mount int, want string) {
	t.Helper()
	if text, err := os.ReadFile(b.mounts[mount].Source); err != nil || !strings.Contains(string(text), want) {
		t.Errorf("%v: want %q in:\n%s", err, want, text)
	}
}

// newWorld returns the network between the machines. Its name server has one answer.
func newWorld(t *testing.T) namespace {
	t.Helper()
	world := newNamespace(t)
	world.sh(t, "ip link add lan address 02:00:00:00:00:02 up type bridge; ip address add 198.18.0.1/24 dev lan")
	world.serveNames(t, "192.0.2.7")
	return world
}

// serveNames answers all DNS queries with one address.
func (n namespace) serveNames(t *testing.T, address string) {
	t.Helper()
	handler := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		answer, _ := dns.NewRR(query.Question[0].Name + " A " + address)
		reply.Answer = []dns.RR{answer}
		_ = w.WriteMsg(reply)
	})
	must(t, inNamespace(string(n), func() error {
		tcp, errTCP := net.Listen("tcp4", ":53")
		udp, errUDP := net.ListenPacket("udp4", ":53")
		t.Cleanup(func() { _, _ = tcp.Close(), udp.Close() })
		go func() { _ = dns.ActivateAndServe(tcp, nil, handler) }()
		go func() { _ = dns.ActivateAndServe(nil, udp, handler) }()
		return errors.Join(errTCP, errUDP)
	}))
}

// TestTwoNodes sends real packets between containers on two nodes.
func TestTwoNodes(t *testing.T) {
	t.Parallel()
	dir, world := t.TempDir(), newWorld(t)
	must(t, os.WriteFile(filepath.Join(dir, units.HostsFile), []byte("198.19.0.2 db\n"), 0o600))
	a, b := newMachine(t, world, 21, dir+"/map"), newMachine(t, world, 22, dir+"/map")
	m := Map{Stack: netip.MustParsePrefix("198.18.0.0/24"), Services: make([]Service, 0, 4)}
	add := func(name, network string, nodes ...*machine) *Service {
		s := Service{Name: name, Address: netip.AddrFrom4([4]byte{198, 19, 0, byte(1 + len(m.Services))}), Joins: map[string][]string{network: nil}}
		for n, node := range nodes {
			s.Instances = append(s.Instances, Instance{Number: n + 1, Unit: fmt.Sprintf("app-%s-%d.service", name, n+1), Node: node.address})
		}
		m.Services = append(m.Services, s)
		return m.Service(name)
	}
	web, db, shop, shopDB := add("web", "one", a), add("db", "one", a, b), add("shop", "two", a), add("shop-db", "two", b)
	web.Search, web.Options = []string{"lan"}, []string{"use-vc"}
	web.Links, web.Hosts = map[string]string{"archive": "db"}, map[string][]netip.Addr{"nas": {netip.MustParseAddr("192.0.2.1")}}
	db.TCP, db.UDP, db.Hostname, db.Instances[1].Ports, shopDB.Aliases = []int{5432}, []int{5432}, "pg.example.com", []int{20000}, []string{"db"}
	m.Allocate([]netip.Addr{a.address, b.address})
	a.serve(t, db.Address.String()+":5432", "proxy")
	b.serve(t, ":20000", "node port")

	web1 := a.run(t, "web-1") // the controllers are still older
	web1.has(t, 0, "198.19.0.2 db\n")
	must(t, os.WriteFile(a.mapFile, []byte(m.File().Content), 0o600))
	db1, db2, shop1, once := a.run(t, "db-1"), b.run(t, "db-2"), a.run(t, "shop-1"), a.run(t, "web-1_once-7")
	b.run(t, "shop-db-1")

	t.Run("names", func(t *testing.T) {
		web1.serve(t, ":53", "the container's own server")
		for name, want := range map[string]any{
			"db": db.Address, "DB": db.Address, "archive": db.Address, "pg.example.com": db.Address, "db-2": db.Instances[1].Address,
			"web": web.Instances[0].Address, "shop": "NXDOMAIN", "shop-1": "NXDOMAIN", "www.example.com": "192.0.2.7",
		} {
			web1.resolves(t, name, dns.TypeA, want)
		}
		pointer, _ := dns.ReverseAddr(db.Instances[1].Address.String())
		web1.resolves(t, pointer, dns.TypePTR, "db-2.")
		web1.resolves(t, "db", dns.TypeAAAA, "NOERROR")
		shop1.resolves(t, "db", dns.TypeA, shopDB.Address)
		once.resolves(t, "web", dns.TypeA, web.Address)
		web1.has(t, 0, "192.0.2.1 nas\n")
		shop1.has(t, 0, shopDB.Address.String()+" db\n")
		web1.has(t, 1, "nameserver 127.0.0.11\noptions ndots:0 use-vc\nsearch lan\n")
		a.sh(t, "nft 'table ip egress { chain out { type filter hook forward priority 0; ip saddr %s ip daddr 198.18.0.1 reject; }; }'", shop1.bridge)
		shop1.resolves(t, "www.example.com", dns.TypeA, "SERVFAIL")
	})
	t.Run("all ports work", func(t *testing.T) {
		for _, from := range []box{web1, once, db1, db2} {
			for n, i := range db.Instances {
				from.gets(t, i.Address, 7000, fmt.Sprint("db-", n+1))
				from.gets(t, db.Address, 7000, fmt.Sprint("db-", n+1))
			}
		}
		web1.gets(t, db.Address, 5432, "proxy")
		shop1.gets(t, shopDB.Address, 7000, "shop-db-1")
	})
	t.Run("proxies reach a program at either address", func(t *testing.T) {
		db1.serve(t, db.Instances[0].Address.String()+":7001", "own")
		db1.serve(t, db1.bridge+":7002", "podman's")
		for port, want := range map[int]string{7000: "db-1", 7001: "own", 7002: "podman's"} {
			a.gets(t, db1.bridge, port, want)
		}
	})
	t.Run("networks are apart", func(t *testing.T) {
		for _, address := range []netip.Addr{db.Address, db.Instances[0].Address, db.Instances[1].Address} {
			shop1.gets(t, address, 7000, refused)
		}
		shop1.gets(t, db.Address, 5432, refused)
		shop1.gets(t, b.address, 20000, refused)
		once.gets(t, shop.Address, 7000, refused)
		if got := shop1.ask("tcp", db1.bridge, 7000); !strings.HasPrefix(got, "dial") {
			t.Errorf("a neighbour on the bridge gets %q", got)
		}
		poll.Until(t, "a container cannot use the tunnel's port", func() error {
			if got := shop1.ask("udp", b.address, api.TunnelPort); !strings.Contains(got, refused) {
				return errors.New(got)
			}
			return nil
		})
	})

	a.stop() // the kernel needs no process, and the next one knows the containers
	web1.gets(t, db.Instances[1].Address, 7000, "db-2")
	a.start(t)
	web1.resolves(t, "db-1", dns.TypeA, db.Instances[0].Address)

	db2.sh(t, "ip link set eth0 down")
	must(t, os.Remove(string(db2.namespace)))
	poll.Until(t, "an instance that has ended gets no clients", func() error {
		for range 30 {
			if got := web1.ask("tcp", db.Address, 7000); got != "db-1" {
				return errors.New(got)
			}
		}
		return nil
	})
	b.run(t, "db-2")
	b.sh(t, "! ip neighbour show to %s | grep lladdr", db2.bridge) // so that senders learn that it is gone
	web1.gets(t, db.Address, 7000, "db-2")

	web.Joins, db.Joins, shop.Joins, shopDB.Joins = nil, nil, nil, nil
	must(t, os.WriteFile(a.mapFile, []byte(m.File().Content), 0o600))
	shop1.gets(t, db.Address, 5432, "proxy")
	shop1.gets(t, db1.bridge, 7000, "db-1")
}

func TestOtherContainersStayAsTheyAre(t *testing.T) {
	const config = `{"linux": {"namespaces": [{"type": "network", "path": "/run/netns/1"}]}}`
	for _, name := range []string{"haproxy", "app-cache_redis-1", ""} {
		if got, err := Attach(t.Context(), "", []byte(config), []string{"--name=" + name}); err != nil || string(got) != config {
			t.Errorf("%q gets %s, %v", name, got, err)
		}
	}
}
