package cluster

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/valkey-io/valkey-go"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

const (
	endpointHost = "198.18.0.10"
	endpointPort = 7010
	// clientKeys is how many keys a client writes at a time. They are in all shards.
	clientKeys = 10
)

// TestClientsBehindTheEndpoint takes three libraries with their default settings through a real HAProxy with TLS.
func TestClientsBehindTheEndpoint(t *testing.T) {
	size.Long(t, "a replica and a primary fail")
	t.Parallel()
	if !inOwnNetwork(t) {
		return
	}
	e := startEndpoint(t)
	early := e.clients()
	e.mustServe("with one port for each shard", early[1:]) // go-redis needs each replica to have a write
	e.awaitHealth("no replica is loading", func(text string) bool { return !strings.Contains(text, "health loading") })

	for i := range e.members {
		e.members[i].Forwarded = true
	}
	poll.Until(t, "each member has its own port", func() error {
		e.mustServe("while the ports change", early)
		e.reconcile()
		return e.portsDiffer()
	})
	status := e.settle()
	clients := slices.Concat(early, e.clients())
	e.mustServe("with a port for each member", clients)

	replica := e.servers[status.Shards[0].Replicas[0].Address]
	e.fail(replica)
	clients = slices.Concat(clients, e.clients())
	e.mustServe("while a replica is down", clients)

	replica.wipe()
	replica.start()
	poll.Until(t, "its successor has its own port", func() error {
		e.mustServe("while a replica is replaced", clients)
		e.reconcile()
		return e.portsDiffer()
	})
	e.settle()

	status = e.copied()
	e.fail(e.servers[status.Shards[1].Primary.Address])
	poll.Until(t, "the clients have found the new primary", func() error {
		if err := e.follow(); err != nil {
			return err
		}
		return writeAll(t.Context(), clients)
	})
	e.mustServe("while the old primary is down", slices.Concat(clients, e.clients()))

	for _, port := range api.RedisShardPorts(2) {
		if got, want := e.memberAt(port), e.idOf(e.servers[status.Shards[1].Replicas[0].Address]); got != want {
			t.Errorf("port %d leads to %s, and not to the new primary %s", port, got, want)
		}
	}
}

// inOwnNetwork reports whether the test runs in a network namespace of its own. If not, it runs the test again in one.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const key = "DEVCTL_TEST_OWN_NETWORK"
	if os.Getenv(key) != "" {
		program.Must(t, "ip", "link", "set", "lo", "up")
		program.Must(t, "ip", "route", "add", "local", "198.18.0.0/24", "dev", "lo")
		return true
	}
	if os.Getuid() != 0 {
		t.Skip("it creates a network namespace")
	}

	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), key+"=1")
	again.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := again.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	return false
}

// endpoint is a load balancer in front of a cluster.
type endpoint struct {
	*testCluster
	socket     string
	caFile     string
	encryption *tls.Config
}

func startEndpoint(t *testing.T) *endpoint {
	t.Helper()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000, Endpoint: endpointHost}
	for _, p := range ring("198.18.0") {
		c.add(p.node, p.zone, p.address, p.shard)
		// The nodes share one network namespace, so each needs another table.
		rules := strings.ReplaceAll(ForwardingRules(netip.MustParseAddr(p.address)), "devctl_redis", p.zone)
		if _, err := program.Feed(rules, "nft", "-f", "-"); err != nil {
			t.Fatal(err)
		}
	}
	c.settle()

	e := &endpoint{testCluster: c, socket: filepath.Join(c.root, "admin.sock"), caFile: filepath.Join(c.root, "ca.pem")}
	e.startBalancer()
	poll.Until(t, "HAProxy reaches all primaries", e.follow)
	return e
}

// startBalancer starts HAProxy with its rendered files, and a certificate from a new authority.
func (e *endpoint) startBalancer() {
	e.t.Helper()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		e.t.Fatal(err)
	}
	own, err := ca.Issue(pki.Profile{CommonName: "endpoint", Addresses: []string{endpointHost}, Server: true}, time.Now())
	if err != nil {
		e.t.Fatal(err)
	}
	e.encryption = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: endpointHost}
	e.encryption.RootCAs.AppendCertsFromPEM([]byte(ca.Cert))

	place := strings.NewReplacer(haproxy.Socket, e.socket, filepath.Join(api.ServicesDir, haproxy.UnitName), e.root,
		"bind :", "bind "+endpointHost+":", api.EndpointCertificate, own.Cert+own.Key)
	spec := api.BalancerSpec{Port: endpointPort, StatsPort: 7020, Shards: e.spec.Shards, TLS: api.TLSRequired}
	files := append(haproxy.Files(spec, api.Identity{}), api.File{Path: e.caFile, Content: ca.Cert})
	for _, f := range files {
		if err := os.WriteFile(place.Replace(f.Path), []byte(fill(place.Replace(f.Content))), 0o600); err != nil {
			e.t.Fatal(err)
		}
	}
	program.Start(e.t, program.HAProxy(e.t), "-W", "-db", "-f", place.Replace(files[0].Path))
}

// follow does what the agents do: it checks the members, and gives the primaries to HAProxy. No controller takes part.
func (e *endpoint) follow() error {
	var primaries []netip.AddrPort
	for address, s := range e.servers {
		if instance, err := s.monitor(); err == nil && instance.Slots > 0 {
			primaries = append(primaries, netip.MustParseAddrPort(address))
		}
	}

	balancer, err := haproxy.Reconcile(e.t.Context(), e.socket, primaries)
	if err == nil && balancer.Up != e.spec.Shards {
		err = fmt.Errorf("HAProxy reaches %d primaries", balancer.Up)
	}
	return err
}

// views returns what each running member lists.
func (e *endpoint) views() (views [][]node, _ error) {
	for _, s := range e.servers {
		if !s.running() {
			continue
		}
		nodes, err := parseNodes(s.as(adminCreds).ClusterNodes(e.t.Context()).Val())
		if err != nil {
			return nil, err
		}
		views = append(views, nodes)
	}
	return views, nil
}

// portsDiffer returns an error unless each member lists all members, each with another of the announced ports.
func (e *endpoint) portsDiffer() error {
	views, err := e.views()
	for _, nodes := range views {
		ports := map[int]bool{}
		for _, n := range nodes {
			if n.port >= api.RedisMemberPorts(1).First {
				ports[n.port] = true
			}
		}
		if len(ports) != len(e.members) || len(nodes) != len(e.members) {
			return fmt.Errorf("a member lists %+v", nodes)
		}
	}
	return err
}

// fail kills a member, and waits until all others tell clients that it has failed.
func (e *endpoint) fail(dead *server) {
	e.t.Helper()
	dead.kill()
	e.awaitHealth("it is listed as failed", func(text string) bool { return strings.Contains(text, "health fail") })
}

// awaitHealth waits until each running member's answer to CLUSTER SHARDS has a property.
func (e *endpoint) awaitHealth(what string, has func(text string) bool) {
	e.t.Helper()
	poll.Until(e.t, what, func() error {
		_ = e.follow() // a replica needs its agent to take over
		for _, s := range e.servers {
			if !s.running() {
				continue
			}
			if shards, err := s.as(adminCreds).Do(e.t.Context(), "CLUSTER", "SHARDS").Result(); err != nil || !has(fmt.Sprint(shards)) {
				return fmt.Errorf("%s lists %v: %v", s.address, shards, err)
			}
		}
		return nil
	})
}

func (e *endpoint) idOf(s *server) string {
	return s.as(adminCreds).ClusterMyID(e.t.Context()).Val()
}

// memberAt returns the ID of the member to which a port of the endpoint leads.
func (e *endpoint) memberAt(port int) string {
	client := goredis.NewClient(&goredis.Options{
		Addr:      fmt.Sprint(endpointHost, ":", port),
		Username:  appCreds.User,
		Password:  appCreds.Password,
		TLSConfig: e.encryption,
	})
	defer client.Close()
	return client.ClusterMyID(e.t.Context()).Val()
}

// library is a connected client.
type library struct {
	name string
	incr func(ctx context.Context, key string) error
}

// clients connects a new client of each library. It only knows the endpoint, its certificate and the login.
func (e *endpoint) clients() []library {
	e.t.Helper()
	entry := []string{fmt.Sprint(endpointHost, ":", endpointPort)}
	goRedis := goredis.NewClusterClient(&goredis.ClusterOptions{
		Addrs:     entry,
		Username:  appCreds.User,
		Password:  appCreds.Password,
		TLSConfig: e.encryption,
	})
	e.t.Cleanup(func() { _ = goRedis.Close() })

	valkeyGo, err := valkey.NewClient(valkey.ClientOption{
		InitAddress: entry,
		Username:    appCreds.User,
		Password:    appCreds.Password,
		TLSConfig:   e.encryption,
	})
	if err != nil {
		e.t.Fatalf("connect valkey-go: %v", err)
	}
	e.t.Cleanup(valkeyGo.Close)

	return []library{
		{"go-redis", func(ctx context.Context, key string) error { return goRedis.Incr(ctx, key).Err() }},
		{"valkey-go", func(ctx context.Context, key string) error {
			return valkeyGo.Do(ctx, valkeyGo.B().Incr().Key(key).Build()).Error()
		}},
		{"ioredis", e.startIORedis()},
	}
}

// ioredisScript increments each key that it reads, and prints one line for it.
const ioredisScript = `
const [host, port, username, password, caFile] = process.argv.slice(1);
const tls = { ca: require("fs").readFileSync(caFile) };
const client = new (require("ioredis").Cluster)([{ host, port }], { redisOptions: { username, password, tls } });
client.on("error", () => {});
require("readline").createInterface({ input: process.stdin }).on("line", (key) => {
  client.incr(key).then(() => console.log("ok"), (error) => console.log(JSON.stringify(error.message)));
});
`

func (e *endpoint) startIORedis() (incr func(ctx context.Context, key string) error) {
	e.t.Helper()
	cmd := exec.CommandContext(e.t.Context(), "node", "--eval", ioredisScript,
		endpointHost, fmt.Sprint(endpointPort), appCreds.User, appCreds.Password, e.caFile)
	cmd.Dir = "../../../tools" // has node_modules
	cmd.Stderr = os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { _ = cmd.Wait() }) // "signal: killed"

	lines := bufio.NewScanner(out)
	return func(ctx context.Context, key string) error {
		defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
		if _, err := fmt.Fprintln(in, key); err != nil {
			return err
		}
		if !lines.Scan() || lines.Text() != "ok" {
			return fmt.Errorf("it printed %q", lines.Text())
		}
		return nil
	}
}

// writeAll lets each client write to all shards, until one fails.
func writeAll(ctx context.Context, clients []library) error {
	ctx, cancel := context.WithTimeout(ctx, poll.Limit)
	defer cancel()
	for i, client := range clients {
		for key := range clientKeys {
			if err := client.incr(ctx, fmt.Sprint("key-", key)); err != nil {
				return fmt.Errorf("client %d, of %s: %w", i, client.name, err)
			}
		}
	}
	return nil
}

// mustServe fails the test at the first request that fails.
func (e *endpoint) mustServe(when string, clients []library) {
	e.t.Helper()
	if err := writeAll(e.t.Context(), clients); err != nil {
		e.t.Fatalf("%s: %v", when, err)
	}
}
