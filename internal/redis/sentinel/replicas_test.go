package sentinel

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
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

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// replicated is a Redis server with two replicas and three Sentinels, behind a load balancer.
type replicated struct {
	watchers  []*exec.Cmd // the processes of the Sentinels
	stateDirs []string    // theirs, also with their logs
	t         *testing.T
	spec      api.RedisServer
	copies    []*serverCopy // as numbered in the service, from 0
	sentinels []string
	balancer  string
}

// serverCopy is a copy of a server. systemd would do what its methods do.
type serverCopy struct {
	ServerCopy
	sentinels []string
	dir       string
	process   *exec.Cmd
	joined    chan error
	stop      context.CancelFunc
}

const managerPassword = "verwalter"

func hashOf(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

func newReplicated(t *testing.T, network string, spec api.RedisServer) *replicated {
	t.Helper()
	spec.Hash, spec.Manager = hashOf("geheim"), hashOf(managerPassword)
	r := &replicated{t: t, spec: spec}
	for i := range 3 {
		address, dir := fmt.Sprintf("%s.%d", network, 11+i), t.TempDir()
		files, _ := SentinelFiles(spec.Manager)
		users := filepath.Join(dir, "users.acl")
		if err := errors.Join(os.WriteFile(users, []byte(files[0].Content), 0o600), os.WriteFile(filepath.Join(dir, "sentinel.conf"), []byte("sentinel announce-ip "+address+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
		r.watchers = append(r.watchers, program.Start(t, program.RedisServer(t), filepath.Join(dir, "sentinel.conf"), "--sentinel",
			"--port", fmt.Sprint(api.SentinelPort), "--bind", address, "--aclfile", users, "--dir", dir, "--logfile", filepath.Join(dir, "log")))
		r.stateDirs = append(r.stateDirs, dir)
		r.sentinels = append(r.sentinels, fmt.Sprintf("%s:%d", address, api.SentinelPort))
		go adjustTimeouts(t.Context(), r.sentinels[i])
	}
	route := haproxy.Route{Group: spec.Name}
	for i := range 1 + spec.Replicas {
		c := &serverCopy{Server: spec.Name, Address: fmt.Sprintf("%s.%d:%d", network, 1+i, ServerPort), Password: managerPassword, dir: t.TempDir(), sentinels: r.sentinels}
		r.copies = append(r.copies, c)
		route.Copies = append(route.Copies, netip.MustParseAddrPort(c.Address))
		c.loopback = fmt.Sprintf("%s.%d", network, 31+i)
		text := MemberConfig(spec, c.Address).Content
		text = strings.NewReplacer(serverData, c.dir, "bind "+loopback+"\n", "bind "+c.loopback+"\n", "${secret:"+api.SecretServers+"}", managerPassword).Replace(text)
		if err := os.WriteFile(filepath.Join(c.dir, "server.conf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c.run(t)
	}
	proxy := filepath.Join(t.TempDir(), "haproxy.cfg")
	routes := map[int]haproxy.Route{ServerPort: route}
	config := haproxy.DatabaseFiles(nil, haproxy.Servers{First: ServerPort, Last: ServerPort, Routes: routes})[0].Content
	if err := os.WriteFile(proxy, []byte(strings.Replace(config, "bind :", "bind "+network+".21:", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", proxy, "-S", proxy+".s")
	go func() { // as the agent does, which also retries after errors
		var f Follower
		for ctx := t.Context(); ctx.Err() == nil; {
			_ = haproxy.Lead(ctx, proxy+".s", routes, f.Next(ctx, r.sentinels, []string{"unknown", spec.Name}, time.Second))
		}
	}()
	r.balancer = fmt.Sprintf("%s.21:%d", network, ServerPort)
	return r
}

// adjustTimeouts does what the agent of a Sentinel's node does.
func adjustTimeouts(ctx context.Context, sentinel string) {
	timeouts := Timeouts{Sentinel: sentinel}
	defer timeouts.Close()
	for pause := time.Duration(0); backoff.Sleep(ctx, pause) == nil; {
		pause, _ = timeouts.Adjust(ctx, managerPassword) // the agent also tries again
	}
}

func (r *replicated) join() {
	for _, c := range r.copies {
		c.join(r.t)
	}
}

// start starts the server and gives it its place.
func (c *serverCopy) start(t *testing.T) {
	t.Helper()
	c.run(t)
	c.join(t)
}

func (c *serverCopy) run(t *testing.T) {
	t.Helper()
	// The Sentinels let it rewrite its configuration. That must fail, as in its container.
	c.process = program.Start(t, "/bin/sh", "-c", `exec "$0" - <"$1"`, program.RedisServer(t), filepath.Join(c.dir, "server.conf"))
}

func (c *serverCopy) join(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c.stop, c.joined = cancel, make(chan error, 1)
	go func() {
		c.joined <- c.Join(ctx, func() ([]string, error) { return c.sentinels, nil }, slog.New(slog.NewTextHandler(t.Output(), nil)))
	}()
}

func (c *serverCopy) kill(t *testing.T) {
	t.Helper()
	c.stop()
	program.Kill(c.process)
}

// loseDisk kills the copy, and deletes its data.
func (c *serverCopy) loseDisk(t *testing.T) {
	t.Helper()
	c.kill(t)
	if err := os.RemoveAll(filepath.Join(c.dir, "appendonlydir")); err != nil {
		t.Fatal(err)
	}
}

// watch does what the leading controller does. It returns the copy that most Sentinels name as the primary.
func (r *replicated) watch() (*serverCopy, error) {
	primaries, err := Watch(r.t.Context(), r.sentinels, managerPassword, []Group{{Name: r.spec.Name, Primary: r.copies[0].Address, Replicas: r.spec.Replicas}},
		context.Cause)
	for _, c := range r.copies {
		if c.Address == primaries[r.spec.Name] {
			return c, err
		}
	}
	return nil, fmt.Errorf("the primary is %q: %w", primaries[r.spec.Name], err)
}

// whole waits until all copies have their place and all Sentinels know them.
func (r *replicated) whole() *serverCopy {
	r.t.Helper()
	var primary *serverCopy
	poll.Until(r.t, "a Sentinel could replace the primary", func() (err error) {
		if primary, err = r.watch(); err != nil {
			return err
		}
		known, _ := askAll(r.t.Context(), r.sentinels, managerPassword, redis.Command{"SENTINEL", "MASTERS"})
		for _, v := range viewsOf(known, r.spec.Name) {
			if v.replicas != r.spec.Replicas || v.sentinels != len(r.sentinels)-1 || v.down || v.timeout != redis.BusyLimit {
				return fmt.Errorf("one sees %+v", v)
			}
		}
		return nil
	})
	for _, c := range r.copies {
		select {
		case err := <-c.joined:
			if err != nil {
				r.t.Fatal(err)
			}
			c.joined <- nil
		case <-time.After(poll.Limit):
			r.t.Fatalf("%s has no place", c.Address)
		}
	}
	return primary
}

func (r *replicated) client() *goredis.Client {
	client := goredis.NewClient(&goredis.Options{Addr: r.balancer, Password: "geheim", Protocol: 2, DisableIdentity: true})
	r.t.Cleanup(func() { _ = client.Close() })
	return client
}

// TestStartWithoutASentinel checks that an empty primary only starts if its server is new.
func TestStartWithoutASentinel(t *testing.T) {
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	program.Kill(r.watchers[2])
	poll.Until(t, "two Sentinels name the primary", func() error {
		if primary, err := r.watch(); primary == nil {
			return err
		}
		return nil
	})
	if _, err := r.copies[0].holder(t.Context(), r.sentinels); err == nil {
		t.Error("an empty primary does not wait for the lost Sentinel")
	}
	r.join()
	fresh := []Group{{Name: r.spec.Name, Primary: r.copies[0].Address, Replicas: 1, New: true}}
	poll.Until(t, "both copies have their place", func() error {
		_, err := Watch(t.Context(), r.sentinels, managerPassword, fresh, context.Cause)
		if len(r.copies[0].joined)+len(r.copies[1].joined) < 2 {
			return fmt.Errorf("they wait: %w", err)
		}
		return nil
	})
	if err := errors.Join(<-r.copies[0].joined, <-r.copies[1].joined); err != nil {
		t.Error(err)
	}
}

// TestOnlyReplicaTakesOver kills a primary with its data. Its node asks for the failover, and must not start it before that.
func TestOnlyReplicaTakesOver(t *testing.T) {
	size.Long(t, "the old primary waits for the proxies")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	client, primary := r.client(), r.whole()
	poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), "key", "value", 0).Err() })
	if n, err := client.Wait(t.Context(), 1, time.Minute).Result(); n != 1 || err != nil {
		t.Fatalf("%d replicas have the key: %v", n, err)
	}
	primary.loseDisk(t)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	if err := primary.StepAside(ctx, primary.dir, r.sentinels); err != nil {
		t.Fatal(err)
	}
	if now, _ := r.watch(); now == primary {
		t.Error("it would start without its data while it is the primary")
	}

	// A leader that was paused knows no server yet.
	deposed := errors.New("another controller leads")
	poll.Until(t, "it notices that it no longer leads", func() error {
		if _, err := Watch(ctx, r.sentinels, managerPassword, nil, func(context.Context) error { return deposed }); !errors.Is(err, deposed) {
			return fmt.Errorf("its error is %v", err)
		}
		return nil
	})
	poll.Until(t, "the Sentinels still name the new primary", func() error {
		for _, c := range r.copies {
			if replaced, _ := Replaced(ctx, r.sentinels, managerPassword, r.spec.Name, c.Address); replaced != (c == primary) {
				return fmt.Errorf("%s is replaced: %v", c.Address, replaced)
			}
		}
		return nil
	})
	wantWritesAndOldKey(t, client)
}

// TestReplicas kills the primary of a Redis server, first with its data on disk and then without. Clients must find all data at the
// same address. Then another copy has to take over while a client writes.
func TestReplicas(t *testing.T) {
	size.Long(t, "the primary changes several times")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 2, Durable: true})
	r.join()
	client := r.client()
	primary := r.whole()
	if primary != r.copies[0] {
		t.Errorf("the first primary is %s", primary.Address)
	}
	for round, lost := range []bool{false, true, true} {
		key := fmt.Sprint("key-", round)
		poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), key, "value", 0).Err() })
		if n, err := client.Wait(t.Context(), 2, time.Minute).Result(); n != 2 || err != nil {
			t.Fatalf("%d replicas have the key: %v", n, err)
		}
		begun := time.Now()
		primary.kill(t)
		if lost {
			if err := os.RemoveAll(filepath.Join(primary.dir, "appendonlydir")); err != nil {
				t.Fatal(err)
			}
		}
		if round < 2 { // in the last round, it starts at once, as on a new machine
			ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
			defer cancel()
			if err := primary.StepAside(ctx, primary.dir, r.sentinels); err != nil {
				t.Fatal(err)
			}
		}
		if round == 1 {
			if now, _ := r.watch(); now == primary {
				t.Error("it would start without its data while it is the primary")
			}
		}
		primary.start(t)
		poll.Until(t, "it takes keys again", func() error { return client.Set(t.Context(), "new", "value", 0).Err() })
		t.Logf("served again after %v", time.Since(begun).Round(10*time.Millisecond))
		for i := range round + 1 {
			if got, err := client.Get(t.Context(), fmt.Sprint("key-", i)).Result(); got != "value" {
				t.Fatalf("after kill %d, key-%d has %q: %v", round, i, got, err)
			}
		}
		primary = r.whole()
	}

	// A client writes all the time while the primary moves to the only copy that stays.
	last := r.copies[2]
	if last == primary {
		last = r.copies[1]
	}
	var leaving []string
	for _, c := range r.copies {
		if c != last {
			leaving = append(leaving, c.Address)
		}
	}
	confirmed, stopped := int64(0), make(chan struct{})
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			if client.Incr(ctx, "count").Err() == nil {
				confirmed++
			}
		}
	}()
	poll.Until(t, "another copy takes over", func() error {
		now, err := r.watch()
		if err != nil || now == last {
			return err
		}
		return errors.Join(errors.New(now.Address+" is the primary"), HandOver(t.Context(), r.sentinels, managerPassword, r.spec.Name, now.Address, []string{last.Address}, leaving))
	})
	poll.Until(t, "it takes keys", func() error { return client.Set(t.Context(), "new", "value", 0).Err() })
	stop()
	<-stopped
	if n, err := client.Get(t.Context(), "count").Int64(); n < confirmed || err != nil {
		t.Errorf("the count is %d, but %d was confirmed: %v", n, confirmed, err)
	}
	for _, c := range r.copies {
		if c != last {
			c.kill(t)
		}
	}
	poll.Until(t, "it refuses writes without a replica", func() error {
		if err := client.Set(t.Context(), "new", "value", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOREPLICAS ") {
			return fmt.Errorf("it says %v", err)
		}
		return nil
	})
}

// TestFollowerHearsOfAFailover never lets the pause end, so only the reports of the Sentinels can make the Follower ask them.
func TestFollowerHearsOfAFailover(t *testing.T) {
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	old := r.whole()
	for _, address := range r.sentinels { // otherwise it would fall back to asking all the time
		if _, err := redis.Once(t.Context(), address, redis.Credentials{User: "default"}, redis.Command{"SUBSCRIBE", switchChannel}); errors.As(err, new(redis.ReplyError)) {
			t.Fatalf("%s refuses the subscription: %v", address, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	var f Follower
	hear := func(wanted func(primary string) bool) {
		t.Helper()
		for pause := time.Hour; ; {
			switch primary := f.Next(ctx, r.sentinels, []string{"cache"}, pause)["cache"]; {
			case ctx.Err() != nil:
				t.Fatal("it has heard nothing")
			case primary == "": // the Sentinels were too slow
				pause = time.Second
			case wanted(primary):
				return
			default:
				pause = time.Hour
			}
		}
	}
	hear(func(string) bool { return true }) // it has subscribed
	old.kill(t)
	hear(func(primary string) bool { return primary != old.Address })
}

// TestFailoverAfterAStall holds up all Sentinels while the primary is lost for good, as on a busy machine.
func TestFailoverAfterAStall(t *testing.T) {
	size.Long(t, "the Sentinels pause after a stall")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	client, primary := r.client(), r.whole()
	poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), "key", "value", 0).Err() })
	r.signalSentinels(syscall.SIGSTOP)
	time.Sleep(2500 * time.Millisecond) // the fault
	primary.kill(t)
	r.signalSentinels(syscall.SIGCONT)
	poll.Until(t, "the replica takes keys", func() error { return client.Set(t.Context(), "key", "value", 0).Err() })
}

// TestEmptyPrimaryReturnsLate loses a primary with its data while no Sentinel runs. When all are back, the Sentinels find the replica
// too old. It must take over anyway.
func TestEmptyPrimaryReturnsLate(t *testing.T) {
	size.Long(t, "the fault lasts 16 s")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	client, primary := r.client(), r.whole()
	replica := r.copies[1-slices.Index(r.copies, primary)]
	poll.Until(t, "the replica has a key", func() error {
		_, err := redis.Once(t.Context(), replica.Address, Manager(managerPassword), redis.Command{"GET", "key"})
		return errors.Join(err, client.Set(t.Context(), "key", "value", 0).Err())
	})
	r.signalSentinels(syscall.SIGSTOP)
	primary.loseDisk(t)
	time.Sleep(16 * time.Second) // the fault: more than ten times downAfter
	r.signalSentinels(syscall.SIGCONT)
	primary.start(t)
	wantWritesAndOldKey(t, client)
}

// TestOnlyTheLastSentinelKnowsTheReplica is what follows the loss of two nodes. Their new Sentinels have never seen the
// primary, and can win each election.
func TestOnlyTheLastSentinelKnowsTheReplica(t *testing.T) {
	size.Long(t, "it waits for a failover")
	t.Parallel()
	r, primary := serving(t, 1)
	replica := r.copies[1-slices.Index(r.copies, primary)]
	poll.Until(t, "the replica has the key", func() error {
		if info, err := redis.Info(t.Context(), replica.Address, Manager(managerPassword)); !info.HasKeys() {
			return fmt.Errorf("it is empty: %v", err)
		}
		return nil
	})
	tell := func(sentinels []string, command ...string) {
		if _, errs := askAll(t.Context(), sentinels, managerPassword, command); len(errs) > 0 {
			t.Fatal(errs)
		}
	}

	tell(r.sentinels, "SENTINEL", "SET", r.spec.Name, "quorum", "9") // so no election helps
	primary.loseDisk(t)
	tell(r.sentinels[:2], "SENTINEL", "RESET", r.spec.Name)
	primary.start(t)
	wantWritesAndOldKey(t, r.client())
}

func wantWritesAndOldKey(t *testing.T, client *goredis.Client) {
	t.Helper()
	poll.Until(t, "it takes keys again", func() error { return client.Set(t.Context(), "new", "value", 0).Err() })
	if got, err := client.Get(t.Context(), "key").Result(); got != "value" {
		t.Errorf("the key has %q: %v", got, err)
	}
}

func (r *replicated) signalSentinels(s syscall.Signal) {
	r.t.Helper()
	for _, p := range r.watchers {
		if err := p.Process.Signal(s); err != nil {
			r.t.Fatal(err)
		}
	}
}

// refusals matches what Redis says if a user may not do something.
var refusals = regexp.MustCompile("ACL failure in script|^NOPERM |^ERR DEBUG command not allowed|^ERR The user executing the script can't publish")

// TestReplicatedRights checks what clients of a server with replicas may do. They must not become its manager, nor tell the Sentinels
// anything.
func TestReplicatedRights(t *testing.T) {
	size.Long(t, "the Sentinels must first doubt the primary")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	poll.Until(t, "the Sentinels doubt a primary that calls itself a replica", func() error {
		_, err := r.watch()
		known, _ := askAll(t.Context(), r.sentinels, managerPassword, redis.Command{"SENTINEL", "MASTERS"})
		for _, v := range viewsOf(known, r.spec.Name) {
			if !v.down {
				return fmt.Errorf("one does not: %w", err)
			}
		}
		return err
	})
	r.join() // late, as on a busy machine
	r.whole()
	client := r.client()
	for _, allowed := range []string{"SET key value", "INFO", "WAIT 1 0", "PUBLISH news x", "PUBLISH __keyspace@0__:key x", "PUBLISH _x x", "EVAL return(1) 0"} {
		if err := client.Do(t.Context(), words(allowed)...).Err(); err != nil {
			t.Errorf("%s: %v", allowed, err)
		}
	}
	sentinel := goredis.NewClient(&goredis.Options{Addr: r.sentinels[0], Protocol: 2, DisableIdentity: true})
	defer sentinel.Close()
	for _, refused := range []struct {
		client  *goredis.Client
		command string
	}{
		{client, "REPLICAOF NO ONE"}, {client, "MIGRATE 127.0.0.1 1 key 0 1"}, {client, "MODULE LIST"}, {client, "DEBUG SLEEP 0"}, {client, "SHUTDOWN NOSAVE"},
		{client, "ACL LIST"}, {client, "CONFIG SET maxmemory 0"}, {client, "CONFIG GET masterauth"}, {client, "PSYNC ? -1"}, {client, "PUBLISH __sentinel__:hello x"},
		{client, "EVAL redis.call('PUBLISH','__sentinel__:hello','x') 0"},
		{sentinel, "SENTINEL FAILOVER cache"}, {sentinel, "SENTINEL MASTERS"}, {sentinel, "PUBLISH __sentinel__:hello x"}, {sentinel, "SHUTDOWN"},
		{sentinel, "SUBSCRIBE +sdown"},
	} {
		err := refused.client.Do(t.Context(), words(refused.command)...).Err()
		if err == nil || !refusals.MatchString(err.Error()) {
			t.Errorf("%s is not refused: %v", refused.command, err)
		}
	}
}

// TestOnlyCopyTakesOver restarts a replica while its primary loses all data. The replica can never complete its copy, so it must
// take over with what it has.
func TestOnlyCopyTakesOver(t *testing.T) {
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1, Durable: true})
	r.join()
	client, primary := r.client(), r.whole()
	poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), "key", "value", 0).Err() })
	for _, c := range r.copies {
		poll.Until(t, c.Address+" has the key", func() error {
			_, err := redis.Once(t.Context(), c.Address, Manager(managerPassword), redis.Command{"GET", "key"})
			return err
		})
	}
	for _, c := range r.copies {
		c.kill(t)
	}
	if err := os.RemoveAll(filepath.Join(primary.dir, "appendonlydir")); err != nil {
		t.Fatal(err)
	}
	for _, c := range r.copies {
		c.start(t)
	}
	wantWritesAndOldKey(t, client)
}
