package haproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/units"
)

// machine is the name of a network namespace.
type machine string

func newMachine(t *testing.T, name string) machine {
	t.Helper()
	name = fmt.Sprintf("devctl-%d-%s-%s", os.Getpid(), strings.ReplaceAll(t.Name(), "/", "-"), name)
	if out, err := exec.Command("ip", "netns", "add", name).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", name).Run() })
	return machine(name)
}

func (m machine) run(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("ip", "netns", "exec", string(m), "sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// open creates a TCP socket on a machine.
func open[S any](m machine, create func(network, address string) (S, error), address string) (socket S, err error) {
	namespace, err := os.Open("/run/netns/" + string(m))
	if err != nil {
		return socket, err
	}
	defer namespace.Close()
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread() // the thread ends with this goroutine
		if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
			socket, err = create("tcp4", address)
		}
	})
	wg.Wait()
	return socket, err
}

// link is a connection through the proxy.
type link struct {
	name             string
	client, instance net.Conn
}

var startPre = regexp.MustCompile(`(?m)^ExecStartPre=\+(.*)`)

// linked starts the proxy with the settings of a worker, and an instance on another machine. For each use, it returns connections to a service and
// to the port of a Redis server, from before and after a reload.
func linked(t *testing.T, uses ...string) (far machine, links map[string][]link) {
	t.Helper()
	worker, far := newMachine(t, "worker"), newMachine(t, "far")
	worker.run(t, "ip link set lo up; ip link add eth0 up type veth peer name eth0 netns "+string(far)+"; ip address add 198.18.78.1/24 dev eth0")
	far.run(t, "ip link set eth0 up; ip address add 198.18.78.2/24 dev eth0")
	worker.run(t, startPre.FindStringSubmatch(units.Node(api.RoleWorker, units.NodeArgs{})[0].Text)[1])
	at := netip.MustParseAddrPort("198.18.78.2:20000")
	listener, err := open(far, net.Listen, at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_ = listener.(*net.TCPListener).SetDeadline(time.Now().Add(poll.Limit))
	config := ServicesFiles(
		[]Listener{{Service: "db", Address: "127.0.0.1", Port: 5432, Instances: []Instance{{Name: "db-1", Addr: at.Addr().String(), Port: int(at.Port())}}}},
		Servers{First: 30000, Last: 30000, Routes: map[int]Route{30000: {Copies: []netip.AddrPort{at}}}})[0].Content
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, regexp.MustCompile(`timeout connect \w+`).ReplaceAllString(config, "timeout connect 1m")) // a retry would be accepted twice
	proxy := program.Start(t, "ip", "netns", "exec", string(worker), program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)

	links = map[string][]link{}
	connect := func(process string) {
		for _, use := range uses {
			for _, port := range []string{"5432", "30000"} {
				l := link{name: fmt.Sprintf("%s, port %s, %s process", use, port, process)}
				poll.Until(t, "HAProxy listens", func() (err error) {
					l.client, err = open(worker, net.Dial, "127.0.0.1:"+port)
					return err
				})
				if l.instance, err = listener.Accept(); err != nil {
					t.Fatal(err)
				}
				for _, c := range []net.Conn{l.client, l.instance} {
					_ = c.SetDeadline(time.Now().Add(stall + poll.Limit))
					t.Cleanup(func() { c.Close() })
				}
				links[use] = append(links[use], l)
			}
		}
	}
	connect("old")
	poll.Until(t, "HAProxy has reloaded", func() error {
		connected, err := switched(t.Context(), sock, ConfigID(config))
		if err == nil && len(connected) == 0 {
			return errors.Join(errors.New("there is no old process"), proxy.Process.Signal(syscall.SIGUSR2))
		}
		return err
	})
	connect("new")
	return far, links
}

// stall is how long these tests do not read. It is longer than a lost machine may be silent.
const stall = 45 * time.Second

// bulk is more than all buffers between a client and an instance take.
var bulk = make([]byte, 128<<20)

// TestSlowInstance checks that all data arrives after an instance or a client has not read or answered for long.
func TestSlowInstance(t *testing.T) {
	t.Parallel()
	size.Long(t, "it outlasts the kernel's retries")
	_, links := linked(t, "upload", "download", "answer")
	var wg sync.WaitGroup
	transfer := func(name string, from, to net.Conn, data []byte, delay time.Duration) {
		wg.Go(func() {
			time.Sleep(delay)
			if _, err := from.Write(data); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			from.Close()
		})
		wg.Go(func() {
			time.Sleep(stall)
			if n, err := io.CopyN(io.Discard, to, int64(len(data))); err != nil {
				t.Errorf("%s: %d of %d bytes have arrived: %v", name, n, len(data), err)
			}
		})
	}
	for _, l := range links["upload"] {
		transfer(l.name, l.client, l.instance, bulk, 0)
	}
	for _, l := range links["download"] {
		transfer(l.name, l.instance, l.client, bulk, 0)
	}
	for _, l := range links["answer"] {
		transfer(l.name, l.instance, l.client, []byte("done"), stall)
	}
	wg.Wait()
}

// TestSilentInstance takes the machine of an instance away. The proxy must end all connections to it.
func TestSilentInstance(t *testing.T) {
	t.Parallel()
	size.Long(t, "it waits for the kernel's retries")
	for _, fate := range []string{"gone", "replaced"} {
		t.Run(fate, func(t *testing.T) {
			t.Parallel()
			far, links := linked(t, "idle", "unacknowledged", "stalled")
			var wg sync.WaitGroup
			for _, l := range links["stalled"] {
				wg.Go(func() { _, _ = l.client.Write(bulk) }) // it ends with the connection
			}
			time.Sleep(stall) // the fault: the kernel now asks at its slowest pace whether the instance takes data
			far.run(t, "ip address flush dev eth0")
			lost := time.Now()
			for _, l := range links["unacknowledged"] {
				if _, err := io.WriteString(l.client, "PING\r\n"); err != nil {
					t.Errorf("%s: %v", l.name, err)
				}
			}
			if fate == "replaced" {
				next := newMachine(t, "next")
				far.run(t, "ip link set eth0 netns "+string(next))
				next.run(t, "ip link set eth0 up; ip address add 198.18.78.2/24 dev eth0")
			}
			for _, some := range links {
				for _, l := range some {
					wg.Go(func() {
						if _, err := io.ReadAll(l.client); errors.Is(err, os.ErrDeadlineExceeded) {
							t.Errorf("%s: the connection is still open", l.name)
						}
						t.Logf("%s: %v", l.name, time.Since(lost).Round(time.Second))
					})
				}
			}
			wg.Wait()
		})
	}
}

// TestSlowPrimary checks that the load balancer has at least as much patience with a primary as its cluster.
func TestSlowPrimary(t *testing.T) {
	t.Parallel()
	balancer, cluster := api.BalancerSpec{Port: 17018, StatsPort: 17028}, api.RedisSpec{Shards: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000}
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "sock")
	write(t, conf, strings.ReplaceAll(fill(Files(balancer, api.Identity{})[0].Content), Socket, sock))
	program.Start(t, program.HAProxy(t), "-db", "-f", conf)
	want := primaries(t, startRedis(t, cluster, "127.81.0"))
	poll.Until(t, "a connection outlasts a pause", func() error { // a busy machine may make the pause longer
		if _, err := Reconcile(t.Context(), sock, want); err != nil {
			return err
		}
		client := goredis.NewClient(&goredis.Options{
			Addr: fmt.Sprint("127.0.0.1:", balancer.Port), Username: admin.User, Password: admin.Password, Protocol: 2, DisableIdentity: true, MaxRetries: -1,
		})
		defer client.Close()
		conn := client.Conn()
		info, err := conn.Info(t.Context(), "server").Result()
		if err != nil {
			return err
		}
		pid, err := strconv.Atoi(strings.TrimSpace(restOfLine(info, "process_id:")))
		if err != nil {
			t.Fatal(err)
		}
		err = syscall.Kill(pid, syscall.SIGSTOP)
		time.Sleep(time.Duration(cluster.NodeTimeoutMS) * time.Millisecond)
		return errors.Join(err, syscall.Kill(pid, syscall.SIGCONT), conn.Ping(t.Context()).Err())
	})
}
