package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/test/poll"
)

// TestRedisServers requests Redis servers in a stack without a Redis Cluster.
func TestRedisServers(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2easked", "198.18.75.0/24")
	s.withoutRedis(t)
	s.withPages(t)
	s.editSpec(t, "{port: 8080}", "{port: 8080, time: 7h}")
	s.must(t, "up", "--yes")
	s.healthy(t, 5, time.Now())
	s.repeat(t, "several faults at once", "later steps lose a worker too", soakServers)
	s.step(t, "the page", pageServers)
	s.step(t, "clients of mr-redis", oldInstance)
	s.step(t, "one server", singleServer)
	s.step(t, "replicas", replicatedServer)
	s.step(t, "client libraries", clientLibraries)
	s.step(t, "a restore of etcd", restoredServers)
}

// singleServer checks that a server keeps its address and its data when its process is killed and when its machine is lost. When
// it is deleted, its data is too.
func singleServer(t *testing.T, s *stack) {
	const nodes = 5
	begun := time.Now()
	created := s.must(t, "redis", "create", "cache", "--memory", "16MiB").stdout
	note(t, "created in %v", time.Since(begun).Round(10*time.Millisecond))
	_, address, found := strings.Cut(created, "@")
	address, _, _ = strings.Cut(address, "\n")
	if !found || !strings.HasPrefix(address, s.endpoint()+":30") {
		t.Fatalf("create says:\n%s", created)
	}
	if r := s.run(t, "redis", "create", "cache"); r.code != 1 || !strings.Contains(r.stderr, `there already is a Redis server "cache"`) {
		t.Errorf("the same name again: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "redis", "create", "other")
	answers := func(want string, command ...string) func() error { return s.redisAnswers(t, "cache", want, command...) }
	poll.Until(t, "it takes a key", answers("OK", "SET", "greeting", "hello"))
	kept := answers("hello", "GET", "greeting")
	for _, scheme := range []string{"redis", "rediss"} {
		options, err := redis.ParseURL(regexp.MustCompile(scheme + `://\S+`).FindString(created))
		if err != nil {
			t.Fatalf("create prints no %s URL: %v\n%s", scheme, err, created)
		}
		if options.TLSConfig != nil {
			options.TLSConfig = s.trust(t)
		}
		client := redis.NewClient(options)
		poll.Until(t, "its "+scheme+" URL works", func() error { return client.Get(t.Context(), "greeting").Err() })
		_ = client.Close()
	}

	const unit = "app-cache_redis-1.service"
	worker := home(t, s.healthy(t, nodes), unit)
	docker(t, "exec", worker.ID, "sh", "-c", tearLogs("cache_redis")+killCopies("cache_redis"))
	poll.Until(t, "the data is there after a kill that leaves zeros in its log", kept)
	remove(t, worker.ID)
	s.healthy(t, nodes, time.Now())
	poll.Until(t, "the data is there on the next machine", kept)

	process := func() string { return runID.FindString(s.must(t, "redis", "connect", "cache", "INFO").stdout) }
	s.must(t, "redis", "update", "cache", "--replicas", "0") // waits until the controllers know that it runs
	before := process()
	s.must(t, "redis", "update", "cache", "--memory", "256MiB")
	s.must(t, "redis", "connect", "cache", "SETRANGE", "large", "150000000", "x") // more than its old limit
	if r := s.run(t, "redis", "update", "cache", "--memory", "32MiB"); r.code != 1 || !strings.Contains(r.stderr, "does not fit into 32 MiB") {
		t.Errorf("less memory than its data: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "redis", "connect", "cache", "DEL", "large")
	s.must(t, "redis", "update", "cache", "--memory", "128MiB", "--replicas", "1")
	s.must(t, "redis", "update", "cache", "--replicas", "0")
	fillAndEvict(t, s)
	if after := process(); after != before || after == "" {
		t.Errorf("the updates have restarted it: %s became %s", before, after)
	}
	if r := s.must(t, "redis", "connect", "cache", "CONFIG", "GET", "maxmemory"); !strings.Contains(r.stdout, "134217728") {
		t.Errorf("after the update, redis-cli says:\n%s%s", r.stdout, r.stderr)
	}

	// It starts again with less memory than the deleted key had.
	s.must(t, "redis", "update", "cache", "--memory", "16MiB")
	poll.Until(t, "its log is rewritten", func() error {
		if r := s.run(t, "redis", "send", "--to", "cache", "INFO", "persistence"); !strings.Contains(r.stdout, "aof_rewrite_in_progress:0") {
			return errors.New(r.stdout + r.stderr)
		}
		return nil
	})
	docker(t, "exec", node(t, s.complete(t), worker.Name).ID, "sh", "-c", killCopies("cache_redis"))
	poll.Until(t, "the data is there with less memory", kept)
	s.must(t, "redis", "update", "cache", "--memory", "128MiB")
	poll.Until(t, "the data is there after the update", kept)
	if list := s.must(t, "redis", "list").stdout; !strings.Contains(list, address) || !strings.Contains(list, "other") {
		t.Errorf("the servers are:\n%s", list)
	}
	s.must(t, "redis", "connect", "cache", "-n", "3", "SET", "third", "database")
	s.must(t, "backup", "create")
	if r := s.run(t, "backup", "restore", "--latest", "--server", "cache"); r.code != 2 || !strings.Contains(r.stderr, "needs confirmation") {
		t.Errorf("a restore into a server with keys: exit %d\n%s", r.code, r.stderr)
	}
	// A worker that is killed during the deletion leaves such a container.
	s.must(t, "exec", worker.Name, "--", "sh", "-c",
		"podman create --cgroups=disabled --volume=cache_redis:/data $(podman images --quiet localhost/devctl/redis | head -n 1)")
	s.must(t, "redis", "delete", "cache", "--yes")
	volumes := s.must(t, "exec", worker.Name, "--", "podman", "volume", "ls", "--quiet").stdout
	if list := s.must(t, "redis", "list").stdout; strings.Contains(list+volumes, "cache") {
		t.Fatalf("the deleted server or its data is still there:\n%s%s", list, volumes)
	}
	s.must(t, "redis", "create", "cache")
	poll.Until(t, "a new server of the same name is empty", answers("0", "DBSIZE"))
	s.must(t, "backup", "restore", "--latest", "--server", "cache")
	poll.Until(t, "it has the keys of the backup", kept)
	if r := s.must(t, "redis", "connect", "cache", "-n", "3", "GET", "third"); r.stdout != "database\n" {
		t.Errorf("database 3 has %q", r.stdout)
	}
	s.healthy(t, nodes)
}

var runID = regexp.MustCompile(`run_id:\w+`)

// restoredServers creates one server and deletes another one after a snapshot. A restore of etcd must undo neither. The deleted one
// then comes back from a backup on this machine.
func restoredServers(t *testing.T, s *stack) {
	file := filepath.Join(t.TempDir(), "old.db")
	s.healthy(t, 5)
	s.must(t, "backup", "save")
	s.must(t, "etcd", "snapshot", "save", file)
	s.must(t, "redis", "delete", "cache", "--yes", "--no-backup")
	s.must(t, "redis", "create", "late")
	before := runID.FindString(s.must(t, "redis", "connect", "late", "INFO").stdout)
	poll.Until(t, "the leader has stored the list", func() error {
		return exec.Command("docker", "exec", s.mains(t)[0], "grep", "-q", "late_redis", path.Join(api.SnapshotsDir, snapshot.LatestFile)).Run()
	})
	s.loseMains(t)
	foreign := filepath.Join(t.TempDir(), "foreign.db")
	if out, err := exec.Command("cp", file, foreign).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := amend.Replace(foreign, "^"+api.DeploymentKey+"$", map[string]string{api.DeploymentKey: `{"stack": "alpha"}`}); err != nil {
		t.Fatal(err)
	}
	if r := s.run(t, "etcd", "snapshot", "restore", foreign, "--yes"); r.code != 1 || !strings.Contains(r.stderr, `the snapshot is of stack "alpha"`) {
		t.Errorf("the snapshot of another stack: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "etcd", "snapshot", "restore", file, "--yes")
	poll.Until(t, "the new server runs on, and the deleted one is gone", func() error {
		info, list := s.run(t, "redis", "send", "--to", "late", "INFO"), s.must(t, "redis", "list").stdout
		if runID.FindString(info.stdout) != before || strings.Contains(list, "cache") {
			return errors.New(list + info.stderr + runID.FindString(info.stdout))
		}
		return nil
	})
	s.must(t, "backup", "restore", "--latest", "--server", "cache")
	poll.Until(t, "the deleted one is back", s.redisAnswers(t, "cache", "hello", "GET", "greeting"))
}

// redisAnswers returns a check of what a Redis server answers to a command.
func (s *stack) redisAnswers(t *testing.T, server, want string, command ...string) func() error {
	return func() error {
		r := s.run(t, append([]string{"redis", "send", "--to", server}, command...)...)
		if r.stdout != want+"\n" {
			return fmt.Errorf("%v answers %q, want %q\n%s", command, r.stdout, want, r.stderr)
		}
		return nil
	}
}

// replicatedServer kills the primary of a Redis server, takes away its data on disk, and then its machine. Its keys must be there all
// the time at the same address. Then its memory and its replicas change.
func replicatedServer(t *testing.T, s *stack) {
	const nodes = 5
	type view struct {
		Node, URL string
		Replicas  []string
	}
	show := func() (v view) {
		t.Helper()
		if err := json.Unmarshal([]byte(s.must(t, "redis", "show", "queue", "-o", "json", "--show-secrets").stdout), &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	begun := time.Now()
	s.must(t, "redis", "create", "queue", "--memory", "16MiB", "--replicas", "2", "--durable")
	note(t, "created with two replicas in %v", time.Since(begun).Round(10*time.Millisecond))
	first := show()
	if len(first.Replicas) != 2 {
		t.Errorf("its replicas are on %v", first.Replicas)
	}
	answers := func(want string, command ...string) func() error { return s.redisAnswers(t, "queue", want, command...) }
	poll.Until(t, "it takes a key", answers("OK", "SET", "greeting", "hello"))
	kept := answers("hello", "GET", "greeting")
	machine := func(name string) string { return node(t, s.healthy(t, nodes), name).ID }

	kill := killCopies("queue_redis")
	docker(t, "exec", machine(first.Node), "sh", "-c", tearLogs("queue_redis")+kill)
	poll.Until(t, "the key is there after a kill", kept)
	// The other worker has the only copy now.
	lose := loseData("queue_redis")
	whole := func() error {
		// Redis knows of a kill before the controllers do.
		if r := s.run(t, "redis", "send", "--to", "queue", "INFO", "replication"); strings.Count(r.stdout, "state=online") != 2 {
			return errors.New(r.stdout + r.stderr)
		}
		if r := s.must(t, "redis", "show", "queue"); strings.Contains(r.stdout, "problem") {
			return errors.New(r.stdout)
		}
		return nil
	}
	poll.Until(t, "all copies are in sync", whole)
	docker(t, "exec", machine(show().Node), "sh", "-c", lose+kill)
	s.must(t, "backup", "create") // it waits for the new primary
	poll.Until(t, "the key is there after the loss of a disk", kept)

	poll.Until(t, "all copies are in sync again", whole)
	primary := show().Node
	lost := machine(primary)
	options, err := redis.ParseURL(first.URL)
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(options)
	defer client.Close()
	mains := s.mains(t)
	controllers := func(action string) {
		for _, id := range mains {
			docker(t, "exec", id, "systemctl", action, "devctl-controller")
		}
	}
	controllers("stop")
	begun = time.Now()
	remove(t, lost)
	poll.Until(t, "the key is there after the loss of a machine, without controllers", func() error {
		if value, err := client.Get(t.Context(), "greeting").Result(); value != "hello" {
			return fmt.Errorf("it is %q: %w", value, err)
		}
		return nil
	})
	note(t, "another worker took over in %v", time.Since(begun).Round(10*time.Millisecond))
	controllers("start")
	s.healthy(t, nodes, time.Now())

	s.must(t, "redis", "update", "queue", "--memory", "32MiB")
	poll.Until(t, "the key is there with more memory", kept)
	s.must(t, "redis", "update", "queue", "--replicas", "0")
	poll.Until(t, "the key is there without replicas", kept)
	if now := show(); now.URL != first.URL || len(now.Replicas) != 0 {
		t.Errorf("it was at %s with replicas, and is at %s with %v", first.URL, now.URL, now.Replicas)
	}
	s.must(t, "redis", "delete", "queue", "--yes")
}

// oldInstance creates, changes and deletes an instance as the program mrr does. One version of it hangs up before the answer.
// The instance outlives the leading controller.
func oldInstance(t *testing.T, s *stack) {
	base := s.pages(t).MrRedis
	address := strings.TrimPrefix(base, "http://")
	poll.Until(t, "a request without an answer creates it", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		_, err = io.WriteString(conn, "POST /v1/CREATE/Old_1/16/1/1 HTTP/1.1\r\nHost: "+address+"\r\nTransfer-Encoding: chunked\r\nContent-Type: application/json\r\n\r\n")
		return errors.Join(err, conn.Close(), responds("GET", base+"/v1/STATUS/Old_1", 200, "Old_1")())
	})
	var seen struct {
		Status, Reason string
		Master         struct{ IP, Port string }
		Slaves         []any
	}
	until := func(status string) {
		t.Helper()
		poll.Until(t, "it is "+status, func() error {
			text, err := fetch(http.DefaultClient, base+"/v1/STATUS/Old_1")
			if err == nil {
				err = json.Unmarshal([]byte(text), &seen)
			}
			if err == nil && seen.Status != status {
				err = errors.New(text)
			}
			return err
		})
	}
	until("RUNNING")
	if len(seen.Slaves) != 1 {
		t.Errorf("it has the replicas %v", seen.Slaves)
	}
	c := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(seen.Master.IP, seen.Master.Port)})
	defer c.Close()
	poll.Until(t, "it answers without a password", func() error { return c.Set(t.Context(), "key", "value", 0).Err() })
	loseOldPrimary(t, s, c)
	poll.Until(t, "it takes more memory", responds("PUT", base+"/v1/UPDATE/Old_1/Memory/64", 200, "Upgrading the instance"))
	poll.Until(t, "it takes more replicas", responds("PUT", base+"/v1/UPDATE/Old_1/SLAVES/2", 200, "Upgrading the instance slaves"))
	poll.Until(t, "it has both", func() error {
		until("RUNNING")
		info, err := c.Info(t.Context()).Result()
		if !strings.Contains(info, "\nmaxmemory:67108864\r") || !strings.Contains(info, "\nconnected_slaves:2\r") || len(seen.Slaves) != 2 {
			return fmt.Errorf("it has the replicas %v: %v\n%s", seen.Slaves, err, info)
		}
		return nil
	})

	s.killLeadingController(t)
	poll.Until(t, "it is still listed", responds("GET", base+"/v1/STATUS/", 200, `[{"Name":"Old_1","Type":"MS","Status":"RUNNING","Capacity":64,`))
	if value := get(t, c, "key"); value != "value" {
		t.Errorf("with the next leader, the key has %q", value)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, s.atWorker(base)+"/v1/DELETE/Old_1", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Errorf("DELETE: %s", resp.Status)
	}
	until("DELETED")
}

// loseOldPrimary kills the primary of the instance Old_1, and deletes its data. The key must still be at the same address.
func loseOldPrimary(t *testing.T, s *stack, c *redis.Client) {
	t.Helper()
	var one api.RedisServerStatus
	whole := func() error {
		all, err := s.controllers.RedisServers(t.Context(), "")
		if err != nil {
			return err
		}
		one = all[slices.IndexFunc(all, func(one api.RedisServerStatus) bool { return one.Instance == "Old_1" })]
		p := c.Pipeline() // WAIT needs the same connection
		p.Set(t.Context(), "other", "value", 0)
		copies := p.Do(t.Context(), "WAIT", 1, 500)
		if _, err := p.Exec(t.Context()); err != nil || copies.Val() != int64(1) || one.State != api.ServerRunning || one.Problem != "" {
			return fmt.Errorf("%v replicas confirm a write, and it is %s: %s: %v", copies.Val(), one.State, one.Problem, err)
		}
		return nil
	}
	st := s.complete(t)
	poll.Until(t, "its replica has the key", whole)
	docker(t, "exec", node(t, st, one.Node).ID, "sh", "-c", loseData(one.Service())+killCopies(one.Service()))
	if value := get(t, c, "key"); value != "value" {
		t.Errorf("after the loss of its primary, the key has %q", value)
	}
	poll.Until(t, "it has a replica again", whole)
}

// killCopies returns a script that kills the copies of a Redis server on a node.
func killCopies(service string) string {
	return "podman kill --signal=KILL $(podman ps --quiet --filter name=" + service + ")"
}

// tearLogs returns the start of a script that imitates a power cut: the logs of these copies end in zeros.
func tearLogs(service string) string {
	return "for v in $(podman volume ls --quiet | grep ^" + service + "); do " +
		"head -c 4096 /dev/zero >>$(ls -t $(podman volume inspect --format {{.Mountpoint}} $v)/appendonlydir/*.incr.aof | head -n 1); done; "
}

// loseData returns the start of a script that deletes the data of these copies.
func loseData(service string) string {
	return "for v in $(podman volume ls --quiet | grep ^" + service + "); do rm -r $(podman volume inspect --format {{.Mountpoint}} $v)/appendonlydir; done; "
}

// killLeadingController returns when the next controller leads.
func (s *stack) killLeadingController(t *testing.T) {
	t.Helper()
	etcd := s.etcd(t, s.pair(t, "main-1", "controller"))
	var leader string
	var term int64
	elected := func() error {
		resp, err := etcd.Get(t.Context(), discovery.ElectionKey, clientv3.WithFirstCreate()...)
		if err != nil || len(resp.Kvs) == 0 || resp.Kvs[0].CreateRevision == term {
			return errors.Join(errors.New("there is no new leader"), err)
		}
		leader, term = string(resp.Kvs[0].Value), resp.Kvs[0].CreateRevision
		return nil
	}
	poll.Until(t, "a controller leads", elected)
	docker(t, "exec", node(t, s.complete(t), leader).ID, "systemctl", "kill", "--signal=KILL", "devctl-controller")
	poll.Until(t, "the next controller leads", elected)
}

// pageURLs are the addresses that need no login.
type pageURLs struct{ Page, MrRedis string }

func (s *stack) pages(t *testing.T) pageURLs {
	t.Helper()
	var out struct{ Instances pageURLs }
	if err := json.Unmarshal([]byte(s.must(t, "outputs", "-o", "json").stdout), &out); err != nil || out.Instances.Page == "" || out.Instances.MrRedis == "" {
		t.Fatalf("the outputs name %+v: %v", out.Instances, err)
	}
	return out.Instances
}

// sendForged sends a request that claims to be from another address. Without an answer, status is 0 and text is the error.
func sendForged(method, url string) (status int, text string) {
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("X-Forwarded-For", "203.0.113.7")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}

// responds returns a check of the status and a part of the answer to a request.
func responds(method, url string, status int, part string) func() error {
	return func() error {
		if got, text := sendForged(method, url); got != status || !strings.Contains(text, part) {
			return fmt.Errorf("%s %s gets %d %s", method, url, got, text)
		}
		return nil
	}
}

// pageServers requests more Redis servers at the same moment than one address may have. It uses one of them up to its limits.
func pageServers(t *testing.T, s *stack) {
	pages, begun := s.pages(t), time.Now()
	poll.Until(t, "the page answers", responds("GET", s.atWorker(pages.Page)+"/v1/STATUS", 404, ""))
	var lock sync.Mutex
	var created []map[string]string
	refused := map[string]int{}
	var requests sync.WaitGroup
	for range 7 {
		requests.Go(func() {
			resp, err := http.Post(s.atWorker(pages.Page)+"/instance", "", nil)
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			lock.Lock()
			defer lock.Unlock()
			one := map[string]string{}
			if json.Unmarshal(text, &one) == nil {
				created = append(created, one)
			} else {
				refused[fmt.Sprintf("%d %s %v", resp.StatusCode, text, err)]++
			}
		})
	}
	requests.Wait()
	if len(created) != 6 || refused["403 Instances limit per IP reached <nil>"] != 1 {
		t.Fatalf("7 requests gave %d servers, and %v", len(created), refused)
	}
	direct := fmt.Sprintf("http://%s:%d", node(t, s.complete(t), "main-1").Address, api.PagePort)
	for url, status := range map[string]int{pages.Page: 403, direct: 403, pages.MrRedis: 404} {
		poll.Until(t, "a forged header gets no server from "+url, func() error {
			got, text := sendForged("POST", url+"/instance")
			if got == http.StatusOK {
				t.Fatalf("a forged header gets a server from %s", url)
			} else if got != status {
				return fmt.Errorf("%d %s", got, text)
			}
			return nil
		})
	}
	poll.Until(t, "the page does not lead to mr-redis", responds("GET", pages.Page+"/v1/STATUS", 404, ""))

	one := created[1]
	var usage struct{ Expires time.Time }
	poll.Until(t, "the page says when a server ends", func() error {
		text, err := fetch(http.DefaultClient, strings.Replace(pages.Page, "//", "//default:"+one["password"]+"@", 1)+"/instance/"+one["port"])
		return errors.Join(err, json.Unmarshal([]byte(text), &usage))
	})
	if start := usage.Expires.Add(-7 * time.Hour); start.Before(begun.Add(-time.Minute)) || start.After(time.Now().Add(time.Minute)) {
		t.Errorf("it was requested at %v for 7 hours, and ends at %v", begun, usage.Expires)
	}
	full := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(one["IP"], one["port"]), Password: one["password"], ReadTimeout: poll.Limit})
	defer full.Close()
	err := full.SetRange(t.Context(), "large", 50_000_000, "x").Err()
	if !redis.HasErrorPrefix(err, "string exceeds maximum allowed size") {
		t.Errorf("a key of 50 MB gets %v, want a refusal", err)
	}
	if err := full.Eval(t.Context(), "return 1", nil).Err(); !redis.HasErrorPrefix(err, "NOPERM") {
		t.Errorf("a visitor's script gets %v, want a refusal", err)
	}
	err = nil
	for i := 0; i < 60 && err == nil; i++ {
		err = full.Set(t.Context(), fmt.Sprint(i), make([]byte, 100<<10), 0).Err()
	}
	if !redis.HasErrorPrefix(err, "OOM") {
		t.Errorf("6 MB of data get %v, want OOM", err)
	}

	one = created[0]
	var clients []net.Conn
	defer func() {
		for _, c := range clients {
			_ = c.Close()
		}
	}()
	for i := range 6 {
		c, err := net.Dial("tcp", s.atWorker(net.JoinHostPort(one["IP"], one["port"])))
		if err != nil {
			t.Fatal(err)
		}
		clients = append(clients, c)
		_ = c.SetDeadline(time.Now().Add(poll.Limit))
		fmt.Fprintf(c, "AUTH %s\r\nSET key value\r\n", one["password"])
		answer, _ := io.ReadAll(io.LimitReader(c, int64(len("+OK\r\n+OK\r\n"))))
		if ok := string(answer) == "+OK\r\n+OK\r\n"; ok != (i < 5) {
			t.Errorf("connection %d gets %q", i+1, answer)
		}
	}
}

// fillAndEvict fills the server cache, which has 128 MiB, and lets it make room.
func fillAndEvict(t *testing.T, s *stack) {
	t.Helper()
	s.must(t, "redis", "connect", "cache", "SETRANGE", "large", "150000000", "x")
	s.must(t, "redis", "connect", "cache", "EXPIRE", "large", "3600")
	poll.Until(t, "status names the full server", func() error {
		if r := s.run(t, "status"); !strings.Contains(r.stdout, "Redis server cache is full") {
			return errors.New(r.stdout + r.stderr)
		}
		return nil
	})
	s.must(t, "redis", "update", "cache", "--set", "maxmemory-policy=volatile-lru")
	if r := s.must(t, "redis", "connect", "cache", "EXISTS", "large"); strings.TrimSpace(r.stdout) != "0" {
		t.Errorf("the large key was not evicted: %s", r.stdout)
	}
	s.must(t, "redis", "update", "cache", "--reset", "maxmemory-policy")
}
