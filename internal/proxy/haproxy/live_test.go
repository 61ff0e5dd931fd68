package haproxy

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
	"devctl/test/poll"
	"devctl/test/program"
)

func password(secret string) string { return "pw" + strings.ReplaceAll(secret, "-", "") }

var placeholder = regexp.MustCompile(`\$\{secret(-sha256)?:([a-z_-]+)\}`)

// fill fills in secrets, as the agent does.
func fill(content string) string {
	return placeholder.ReplaceAllStringFunc(content, func(text string) string {
		groups := placeholder.FindStringSubmatch(text)
		value := password(groups[2])
		if groups[1] != "" {
			sum := sha256.Sum256([]byte(value))
			value = hex.EncodeToString(sum[:])
		}
		return value
	})
}

var (
	admin = redis.Credentials{User: api.RedisUserAdmin, Password: password(api.SecretRedisAdmin)}
	spec  = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000, Endpoint: "127.0.0.1"}
	lb    = api.BalancerSpec{Instances: 2, Port: 17010, StatsPort: 17020, Shards: 3, TLS: api.TLSOptional}
)

// startRedis runs a whole cluster with rendered files. It has as many nodes as shards, in three zones.
func startRedis(t *testing.T, spec api.RedisSpec, network string) api.RedisStatus {
	t.Helper()
	root := t.TempDir()
	var members []cluster.Member
	for i := range spec.Shards * (1 + spec.Replicas) {
		shard := i%spec.Shards + 1
		node := (i+i/spec.Shards)%spec.Shards + 1
		self := api.Identity{Name: fmt.Sprint("data-", node), Zone: string("abc"[node%3]), Address: fmt.Sprint(network, ".", node)}
		base := filepath.Join(root, self.Name)
		place := strings.NewReplacer(api.ServicesDir, base, api.DataDir, base, "bind "+self.Address+" 127.0.0.1", "bind "+self.Address)
		files, dirs := cluster.Files(spec, shard, self, nil)
		if err := os.MkdirAll(place.Replace(dirs[0].Path), 0o700); err != nil {
			t.Fatal(err)
		}
		for _, f := range cluster.WithoutDiscovery(files) {
			write(t, place.Replace(f.Path), place.Replace(fill(f.Content)))
		}
		program.Start(t, "redis-server", place.Replace(files[0].Path))
		members = append(members, cluster.Member{
			Node: self.Name, Zone: self.Zone, Shard: shard, Ready: true, Address: fmt.Sprintf("%s:%d", self.Address, api.RedisPort(shard)),
		})
	}
	var keeper cluster.Keeper
	var status api.RedisStatus
	poll.Until(t, "the cluster is whole", func() error {
		var err error
		status, _, err = keeper.Reconcile(t.Context(), spec, members, admin, func(context.Context) error { return nil })
		if err == nil && (status.State != "ok" || len(status.Problems) > 0) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	return status
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, script := range []api.File{answersScript, ServicesProxy.waitingScript(), DatabaseProxy.waitingScript(), disconnectScript} {
		if strings.Contains(content, script.Path) { // a configuration needs its scripts
			own := filepath.Join(filepath.Dir(path), filepath.Base(script.Path))
			write(t, own, script.Content)
			content = strings.ReplaceAll(content, script.Path, own)
		}
	}
	for _, p := range []Proxy{ServicesProxy, DatabaseProxy} {
		content = strings.ReplaceAll(content, "DEVCTL_STATE "+p.stateDir(), "DEVCTL_STATE "+filepath.Dir(path))
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// server returns where a member of the cluster listens.
func server(t *testing.T, m api.ShardMember) netip.AddrPort {
	t.Helper()
	at, err := netip.ParseAddrPort(m.Address)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func primaries(t *testing.T, status api.RedisStatus) []netip.AddrPort {
	t.Helper()
	var out []netip.AddrPort
	for _, s := range status.Shards {
		out = append(out, server(t, s.Primary))
	}
	return out
}

// connect opens one connection through the balancer and returns the ID of the Redis behind it.
func connect(t *testing.T) (conn *goredis.Conn, id string, err error) {
	t.Helper()
	client := goredis.NewClient(&goredis.Options{
		Addr: fmt.Sprintf("127.0.0.1:%d", lb.Port), Username: api.RedisUserApp, Password: password(api.SecretRedisApp),
		Protocol: 2, DisableIdentity: true, MaxRetries: -1, DialerRetries: 1,
	})
	t.Cleanup(func() { _ = client.Close() })
	conn = client.Conn()
	id, err = conn.Do(t.Context(), "CLUSTER", "MYID").Text()
	return conn, id, err
}

// awaitReplicas waits until no replica counts as loading, which ends with its first write. These members share the port of their
// shard, so go-redis would refuse it. TestClientsBehindTheEndpoint in package cluster gives each its own.
func awaitReplicas(t *testing.T, status api.RedisStatus) {
	t.Helper()
	app := redis.Credentials{User: api.RedisUserApp, Password: password(api.SecretRedisApp)}
	poll.Until(t, "no replica is loading", func() error {
		var errs []error
		for i := range 30 {
			_, err := redis.Ask(t.Context(), status.Shards[0].Primary.Address, app, nil, "SET", fmt.Sprint("key-", i), "first")
			errs = append(errs, err)
		}
		for _, shard := range status.Shards {
			listed, err := redis.Ask(t.Context(), shard.Primary.Address, admin, nil, "CLUSTER", "SHARDS")
			if strings.Contains(fmt.Sprint(listed), "loading") {
				err = fmt.Errorf("%s lists %v", shard.Primary.Address, listed)
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// useAllKeys writes to all shards like a client that only knows the balancer and its certificate, or none. No redirection may be
// necessary.
func useAllKeys(t *testing.T, encryption *tls.Config) {
	t.Helper()
	options := &goredis.ClusterOptions{
		Addrs: []string{fmt.Sprintf("127.0.0.1:%d", lb.Port)}, Username: api.RedisUserApp, Password: password(api.SecretRedisApp),
		Protocol: 2, DisableIdentity: true, MaxRedirects: -1, TLSConfig: encryption,
	}
	client := goredis.NewClusterClient(options)
	defer client.Close()
	for i := range 30 {
		if err := client.Set(t.Context(), fmt.Sprint("key-", i), i, 0).Err(); err != nil {
			t.Errorf("key %d: %v", i, err)
		}
	}
}

func get(t *testing.T, path, user string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", lb.StatsPort, path), nil)
	if err != nil {
		t.Fatal(err)
	}
	if user != "" {
		name, secret, other := strings.Cut(user, ":")
		if !other {
			secret = api.SecretStats
		}
		req.SetBasicAuth(name, password(secret))
	}
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(body)
}

// listed returns the slots of a running HAProxy.
func listed(t *testing.T, sock string) (have []slot) {
	t.Helper()
	poll.Until(t, "HAProxy lists its servers", func() (err error) {
		have, err = show(t.Context(), sock, showSlots)
		return err
	})
	return have
}

func pid(t *testing.T, sock string) string {
	t.Helper()
	var info string
	poll.Until(t, "HAProxy answers", func() (err error) {
		info, err = ask(t.Context(), sock, "show info")
		return err
	})
	return regexp.MustCompile(`(?m)^Pid: (\d+)$`).FindString(info)
}

// configure writes HAProxy's configuration, with a runtime socket and a certificate in a folder of the test. It returns how clients
// check the certificate.
func configure(t *testing.T, spec api.BalancerSpec) (sock, conf string, encryption *tls.Config) {
	t.Helper()
	dir := t.TempDir()
	sock, conf = filepath.Join(dir, "admin.sock"), filepath.Join(dir, "haproxy.cfg")
	own := filepath.Join(dir, "endpoint.pem")
	encryption = certify(t, own)
	place := strings.NewReplacer(Socket, sock, certificate, own, "abns@", "abns@"+t.Name(),
		"bind :7101", "bind 127.0.0.1:7101", "bind :17201", "bind 127.0.0.1:17201") // the data nodes use the same ports on this machine
	write(t, conf, place.Replace(fill(Files(spec, api.Identity{})[0].Content)))
	return sock, conf, encryption
}

// idOf returns what HAProxy must report about the configuration of a spec.
func idOf(t *testing.T, spec api.BalancerSpec) string {
	t.Helper()
	id := ConfigID(Files(spec, api.Identity{})[0].Content)
	if id == "" {
		t.Fatal("the configuration has no ID")
	}
	return id
}

// TestLive runs a real HAProxy in front of a real cluster. The backend must follow a failover without a reload. Only
// connections to the old primary may be cut.
func TestLive(t *testing.T) {
	t.Parallel()
	sock, conf, encryption := configure(t, lb)
	if out, err := exec.Command(program.HAProxy(t), "-c", "-f", conf).CombinedOutput(); err != nil || strings.Contains(string(out), "WARNING") {
		t.Fatalf("haproxy -c: %v\n%s", err, out)
	}
	status := startRedis(t, spec, "127.78.0")
	haproxy := program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	poll.Until(t, "an empty balancer says 503", func() error {
		if code, body := get(t, "/healthz", ""); code != http.StatusServiceUnavailable {
			return fmt.Errorf("%d %s", code, body)
		}
		return nil
	})
	if code, body := get(t, "/livez", ""); code != http.StatusOK {
		t.Errorf("an empty balancer does not serve /livez: %d %s", code, body)
	}

	reconcile := func(want []netip.AddrPort) {
		t.Helper()
		poll.Until(t, "all primaries are up", func() error {
			got, err := Reconcile(t.Context(), sock, want)
			if got != (api.LoadBalancer{Backends: 3, Up: 3, Config: idOf(t, lb)}) {
				return fmt.Errorf("%+v: %w", got, err)
			}
			return nil
		})
		have := listed(t, sock)
		if changes, err := plan(have, want); err != nil || len(changes) > 0 {
			t.Errorf("after a reconcile there still is to do: %v, %v", changes, err)
		}
	}
	want := primaries(t, status)
	reconcile(want)
	worker := pid(t, sock)
	checkPages(t)
	awaitReplicas(t, status)
	useAllKeys(t, nil)
	useAllKeys(t, encryption)

	conns := map[string]*goredis.Conn{}
	for range 3 {
		conn, id, err := connect(t)
		if err != nil {
			t.Fatal(err)
		}
		conns[id] = conn
	}
	if len(conns) != 3 {
		t.Fatalf("three connections reached %d primaries, want each in turn", len(conns))
	}

	shard := status.Shards[0]
	replica := server(t, shard.Replicas[0])
	if got, err := Reconcile(t.Context(), sock, append(slices.Clone(want), replica), replica); err != nil || got.Up != 3 {
		t.Errorf("with a replica that may take over: %+v, %v", got, err)
	}
	reconcile(want)
	old := goredis.NewClient(&goredis.Options{Addr: shard.Primary.Address, Username: admin.User, Password: admin.Password, Protocol: 2, DisableIdentity: true})
	defer old.Close()
	oldID, err := old.ClusterMyID(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	takeOver(t, shard.Replicas[0].Address)
	start := time.Now()
	poll.Until(t, "the old primary steps down", func() error {
		if now, err := old.Do(t.Context(), "ROLE").Slice(); err != nil || now[0] != "slave" {
			return fmt.Errorf("it is %v: %w", now, err)
		}
		return nil
	})
	stepped := time.Now()
	poll.Until(t, "HAProxy drops it by itself", func() error {
		if got, err := Reconcile(t.Context(), sock, want); err != nil || got.Up != 2 {
			return fmt.Errorf("%+v: %w", got, err)
		}
		return nil
	})
	t.Logf("failover took %v, HAProxy noticed %v later", stepped.Sub(start).Round(time.Millisecond), time.Since(stepped).Round(time.Millisecond))
	if err := conns[oldID].Ping(t.Context()).Err(); err == nil {
		t.Error("the connection to the primary that stepped down was not cut")
	}
	orphan := fmt.Sprint("127.0.0.1:", want[0].Port())
	if _, err := redis.Info(t.Context(), orphan, admin); err == nil {
		t.Error("the port of a shard without a primary leads to another shard")
	}
	want[0] = server(t, shard.Replicas[0])
	reconcile(want)
	useAllKeys(t, encryption)
	for id, conn := range conns {
		if err := conn.Ping(t.Context()).Err(); id != oldID && err != nil {
			t.Errorf("the connection to %s, which nothing happened to: %v", id, err)
		}
	}
	if got := pid(t, sock); got != worker {
		t.Errorf("the worker changed from %s to %s: HAProxy was reloaded", worker, got)
	}

	if err := haproxy.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = haproxy.Wait()
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	poll.Until(t, "HAProxy is back", func() error {
		_, err := show(t.Context(), sock, showSlots)
		return err
	})
	reconcile(want)
	poll.Until(t, "a client is served that came before the servers", func() error { return early(t, sock, want) })
}

// early connects a client while the balancer has no server, and then puts in the servers. On a slow machine, that may take too long for
// the client.
func early(t *testing.T, sock string, want []netip.AddrPort) error {
	t.Helper()
	for slot := range len(want) {
		if _, err := ask(t.Context(), sock, fmt.Sprintf("set server %s/%s%d state maint", backend, backend, slot+1)); err != nil {
			return err
		}
	}
	conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", lb.Port))
	if err != nil {
		return err
	}
	defer conn.Close()
	poll.Until(t, "HAProxy has accepted the client", func() error {
		if sessions, err := ask(t.Context(), sock, "show sess"); err != nil || !strings.Contains(sessions, "fe=endpoint") {
			return fmt.Errorf("%s: %w", sessions, err)
		}
		return nil
	})
	if _, err := Reconcile(t.Context(), sock, want); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
		return err
	}
	answer := make([]byte, len("-NOAUTH"))
	if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "-NOAUTH" {
		return fmt.Errorf("the answer is %q: %w", answer, err)
	}
	return nil
}

// TestManyShards runs a real HAProxy in front of a cluster of 66 members. It must reach every primary, before and after
// a failover.
func TestManyShards(t *testing.T) {
	balancer := api.BalancerSpec{Port: 17011, StatsPort: 17021}
	sock, conf, _ := configure(t, balancer)
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	// Every member sends two pings to every other member in this time.
	spec := api.RedisSpec{Shards: 22, Replicas: 2, MaxMemory: 16 << 20, NodeTimeoutMS: 5000}
	status := startRedis(t, spec, "127.79.0")
	want := primaries(t, status)
	follow := func() {
		t.Helper()
		poll.Until(t, "all primaries are up", func() error {
			got, err := Reconcile(t.Context(), sock, want)
			if got != (api.LoadBalancer{Backends: spec.Shards, Up: spec.Shards, Config: idOf(t, balancer)}) {
				return fmt.Errorf("%+v: %w", got, err)
			}
			return nil
		})
	}
	follow()
	takeOver(t, status.Shards[7].Replicas[1].Address)
	want[7] = server(t, status.Shards[7].Replicas[1])
	follow()
}

// TestEverySlot fills a real HAProxy with the largest number of shards while each has a dead primary and a successor.
func TestEverySlot(t *testing.T) {
	t.Parallel()
	sock, conf, _ := configure(t, api.BalancerSpec{Port: 17012, StatsPort: 17022})
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	var old, both []netip.AddrPort
	for shard := range api.MaxShards {
		port := uint16(api.RedisPort(shard + 1))
		old = append(old, netip.AddrPortFrom(netip.MustParseAddr("127.80.0.1"), port))
		both = append(both, old[shard], netip.AddrPortFrom(netip.MustParseAddr("127.80.0.2"), port))
	}
	for _, want := range [][]netip.AddrPort{old, both, old} {
		poll.Until(t, "HAProxy answers", func() error {
			_, err := Reconcile(t.Context(), sock, want)
			return err
		})
		have := listed(t, sock)
		var got []netip.AddrPort
		for _, s := range have {
			if s.ready {
				got = append(got, s.server)
			}
		}
		if diff := cmp.Diff(want, got, cmpopts.SortSlices(netip.AddrPort.Compare), cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
			t.Errorf("servers in use (-want +got):\n%s", diff)
		}
	}
}

// takeOver makes a replica the primary of its shard.
func takeOver(t *testing.T, address string) {
	t.Helper()
	client := goredis.NewClient(&goredis.Options{Addr: address, Username: admin.User, Password: admin.Password, Protocol: 2, DisableIdentity: true})
	defer client.Close()
	var asked time.Time
	poll.Until(t, address+" takes over", func() error {
		role, err := client.Do(t.Context(), "ROLE").Slice()
		if err != nil || role[0] == "master" {
			return err
		}
		if time.Since(asked) > 6*time.Second { // Redis gives up after 5 s
			asked, err = time.Now(), client.ClusterFailover(t.Context()).Err()
		}
		return errors.Join(errors.New("it is a replica"), err)
	})
}

// checkPages requests the pages with and without the password.
func checkPages(t *testing.T) {
	t.Helper()
	type answer struct {
		Path, User string
		Code       int
		Has        string
	}
	for _, want := range []answer{
		{"/healthz", "", 200, "Service ready"},
		{"/livez", "", 200, "alive"},
		{"/stats", "", 401, ""},
		{"/stats", "somebody", 401, ""},
		{"/stats", "stats", 200, "redis1"},
		{"/stats", "stats:" + api.SecretFormerStats, 200, "redis1"},
		{"/metrics", "", 401, ""},
		{"/metrics", "stats", 200, "haproxy_backend_active_servers"},
		{"/", "stats", 302, ""},
	} {
		code, body := get(t, want.Path, want.User)
		if !strings.Contains(body, want.Has) {
			t.Errorf("%s has no %q:\n%s", want.Path, want.Has, body)
		}
		if diff := cmp.Diff(want.Code, code); diff != "" {
			t.Errorf("%s as %q (-want +got):\n%s", want.Path, want.User, diff)
		}
	}
}

func TestReconcileWithoutHAProxy(t *testing.T) {
	t.Parallel()
	_, err := Reconcile(t.Context(), "/nonexistent/admin.sock", nil)
	if want := "connect to HAProxy's runtime API: dial unix /nonexistent/admin.sock: connect: no such file or directory"; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
}

// TestLoaded reloads a real HAProxy. Its new configuration must only count once it works.
func TestLoaded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	sock, file := filepath.Join(dir, "sock"), filepath.Join(dir, "haproxy.cfg")
	configure := func(listeners ...Listener) string {
		t.Helper()
		text := ServicesFiles(listeners, Servers{})[0].Content
		write(t, file, text)
		return text
	}
	first := configure(Listener{Service: "web", Address: "127.0.0.1", Port: 17031})
	proxy := program.Start(t, program.HAProxy(t), "-W", "-f", file, "-S", sock+",mode,600")
	if err := loaded(t.Context(), sock, first, drainTime, ReloadTime); err != nil {
		t.Fatal(err)
	}
	second := configure(Listener{Service: "web", Address: "127.0.0.1", Port: 17030})
	open, err := net.Dial("tcp", "127.0.0.1:17031") // the old worker waits for it, but not for long
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { open.Close() })
	if err := loaded(t.Context(), sock, second, drainTime, 0); !errors.Is(err, ErrOtherConfig) {
		t.Errorf("for a configuration that HAProxy has not read: %v", err)
	}

	silent, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := loaded(silent, filepath.Join(dir, "reloading"), second, drainTime, 0); silent.Err() == nil || err == nil {
		t.Errorf("a silent HAProxy gets another signal before the time limit, or counts as loaded: %v", err)
	}

	poll.Until(t, "HAProxy works with the second configuration", func() error {
		if err := proxy.Process.Signal(syscall.SIGUSR2); err != nil { // it ignores this while it starts
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*drainTime)
		defer cancel()
		return loaded(ctx, sock, second, drainTime, ReloadTime)
	})
}
