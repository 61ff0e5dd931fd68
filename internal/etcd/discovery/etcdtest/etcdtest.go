// Package etcdtest runs real etcd members on loopback for tests.
package etcdtest

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// Member is one etcd process. You can stop it and start it again. It keeps its ports and data.
type Member struct {
	Name    string
	Client  string // URL
	Peer    string // URL
	DataDir string
	// Env is added to the process's environment, for example ETCD_INITIAL_CLUSTER.
	Env []string
	// Args are added to the command line.
	Args []string
	// TLS is for clients, PeerTLS for other members; nil if the member uses plain HTTP.
	TLS, PeerTLS *tls.Config

	t    testing.TB
	bin  string
	cmd  *exec.Cmd
	done chan struct{} // closed when the process has exited
	log  *buffer
}

// Start runs a cluster of one member, and returns when it serves.
func Start(t testing.TB) *Member {
	t.Helper()
	m := New(t, "main-1")
	m.Env = []string{"ETCD_INITIAL_CLUSTER=" + m.Name + "=" + m.Peer, "ETCD_INITIAL_CLUSTER_STATE=new"}
	m.Start()
	m.WaitHealthy()
	return m
}

// StartSecure is Start for a member that requires certificates of the authority.
func StartSecure(t testing.TB, a *Authority) *Member {
	t.Helper()
	m := New(t, "main-1")
	m.Secure(a)
	m.Start()
	m.WaitHealthy()
	return m
}

// New prepares a member without starting it. The member stops when the test ends.
func New(t testing.TB, name string) *Member {
	t.Helper()
	m := &Member{
		Name:    name,
		Client:  "http://" + freeAddress(t),
		Peer:    "http://" + freeAddress(t),
		DataDir: filepath.Join(t.TempDir(), name),
		t:       t,
		bin:     program.Built(t, "etcd"),
	}
	t.Cleanup(m.Stop)
	return m
}

// Authority is a certificate authority for members and their clients.
type Authority struct {
	Dir  string // of ca.{crt,key}, and of etcd.{crt,key} for all members
	t    testing.TB
	pair pki.Pair
}

// NewAuthority creates an authority.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	pair, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	a := &Authority{Dir: t.TempDir(), t: t, pair: pair}
	if err := pair.Store(a.Dir, "ca"); err != nil {
		t.Fatal(err)
	}
	member := pki.Profile{CommonName: "etcd", Organization: "devctl:etcd", Addresses: []string{"127.0.0.1"}, Server: true, Client: true}
	own, err := pair.Issue(member, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := own.Store(a.Dir, "etcd"); err != nil {
		t.Fatal(err)
	}
	return a
}

// Client returns the TLS configuration of a client with the given common name, which is etcd's user.
func (a *Authority) Client(commonName string) *tls.Config {
	a.t.Helper()
	pair, err := a.pair.Issue(pki.Profile{CommonName: commonName, Client: true}, time.Now())
	if err != nil {
		a.t.Fatal(err)
	}
	config, err := pki.ClientTLS(a.pair.Cert, pair)
	if err != nil {
		a.t.Fatal(err)
	}
	return config
}

// Secure makes a member require certificates of the authority, from clients and peers. Call it before the member
// starts.
func (m *Member) Secure(a *Authority) {
	m.Client = strings.Replace(m.Client, "http://", "https://", 1)
	m.Peer = strings.Replace(m.Peer, "http://", "https://", 1)
	ca, cert, key := filepath.Join(a.Dir, "ca.crt"), filepath.Join(a.Dir, "etcd.crt"), filepath.Join(a.Dir, "etcd.key")
	m.Args = append(m.Args,
		"--client-cert-auth", "--trusted-ca-file="+ca, "--cert-file="+cert, "--key-file="+key,
		"--peer-client-cert-auth", "--peer-trusted-ca-file="+ca, "--peer-cert-file="+cert, "--peer-key-file="+key,
		"--peer-cert-allowed-cn=etcd")
	m.TLS, m.PeerTLS = a.Client("root"), a.Client("etcd")
}

// EnableAuth turns on etcd's authentication, with the user root.
func EnableAuth(t testing.TB, cli *clientv3.Client) {
	t.Helper()
	poll.Until(t, "enable authentication", func() error { // an election drops a write
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := cli.UserAddWithOptions(ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true})
		if err == nil || errors.Is(err, rpctypes.ErrUserAlreadyExist) {
			_, err = cli.RoleAdd(ctx, "root")
		}
		if err == nil || errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			_, err = cli.UserGrantRole(ctx, "root", "root")
		}
		if err == nil {
			_, err = cli.AuthEnable(ctx)
		}
		return err
	})
}

// Start starts the process without waiting for it.
func (m *Member) Start() {
	m.t.Helper()
	args := append([]string{
		"--name=" + m.Name, "--data-dir=" + m.DataDir, "--log-level=warn",
		"--listen-client-urls=" + m.Client, "--advertise-client-urls=" + m.Client,
		"--listen-peer-urls=" + m.Peer, "--initial-advertise-peer-urls=" + m.Peer,
	}, m.Args...)
	m.log = &buffer{}
	m.cmd = exec.Command(m.bin, args...)
	m.cmd.Env = append(os.Environ(), m.Env...)
	m.cmd.Stdout, m.cmd.Stderr = m.log, m.log
	m.cmd.SysProcAttr = endWithTest()
	m.done = make(chan struct{})
	started := make(chan error)
	go func(cmd *exec.Cmd, done chan struct{}) {
		// The signal comes when the thread ends that has started the process. So no other test may take this thread and end it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		_ = cmd.Wait()
		close(done)
	}(m.cmd, m.done)
	if err := <-started; err != nil {
		m.cmd = nil
		m.t.Fatalf("start etcd %s: %v", m.Name, err)
	}
}

// Stop kills the process, as if its machine died, and waits until it has exited.
func (m *Member) Stop() {
	if m.cmd == nil {
		return
	}
	_ = m.cmd.Process.Kill()
	<-m.done
	m.cmd = nil
}

// Exited returns a channel that is closed when the process has exited.
func (m *Member) Exited() <-chan struct{} { return m.done }

// Log returns what the process has written.
func (m *Member) Log() string { return m.log.String() }

// WaitHealthy waits until the member serves with a quorum.
func (m *Member) WaitHealthy() {
	m.t.Helper()
	cli := Dial(m.t, m)
	poll.Until(m.t, "etcd "+m.Name+" serves", func() error {
		select {
		case <-m.done:
			m.t.Fatalf("etcd %s ended:\n%s", m.Name, m.Log())
		default:
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := cli.Get(ctx, "health")
		return err
	})
}

// Dial returns a client that is closed when the test ends.
func Dial(t testing.TB, members ...*Member) *clientv3.Client {
	t.Helper()
	var endpoints []string
	for _, m := range members {
		endpoints = append(endpoints, m.Client)
	}
	cli, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: members[0].TLS, DialTimeout: 2 * time.Second, Logger: zap.NewNop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cli.Close() })
	return cli
}

// Fill writes to one key until etcd has no space left.
func Fill(t testing.TB, cli *clientv3.Client) {
	t.Helper()
	value := strings.Repeat("x", 1<<20)
	poll.Until(t, "etcd's database is full", func() (err error) { // an election may drop a write
		for err == nil {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			_, err = cli.Put(ctx, "fill", value)
			cancel()
		}
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		return err
	})
}

// ports assigns ports below the range that the kernel uses for outgoing connections (32768 and up), because a restarted
// member must find its port free. Each process starts at a different port.
var ports = struct {
	sync.Mutex
	next int
}{next: os.Getpid() * 61 % portSpan}

const firstPort, portSpan = 20000, 12000

func freeAddress(t testing.TB) string {
	t.Helper()
	ports.Lock()
	defer ports.Unlock()
	for range portSpan {
		address := fmt.Sprintf("127.0.0.1:%d", firstPort+ports.next)
		ports.next = (ports.next + 1) % portSpan
		if l, err := net.Listen("tcp", address); err == nil {
			_ = l.Close()
			// The port is free until etcd runs. So the tests of other packages must see that it is taken.
			if claim, err := net.Listen("unix", "@devctl-etcdtest-"+address); err == nil {
				t.Cleanup(func() { _ = claim.Close() })
				return address
			}
		}
	}
	t.Fatal("no free port")
	return ""
}

// buffer collects what a process writes.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// InitialCluster returns the value of ETCD_INITIAL_CLUSTER for a static bootstrap of members.
func InitialCluster(members ...*Member) string {
	var parts []string
	for _, m := range members {
		parts = append(parts, fmt.Sprintf("%s=%s", m.Name, m.Peer))
	}
	return strings.Join(parts, ",")
}
