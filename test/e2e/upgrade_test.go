package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

const (
	latestRelease = version.LastCommit
	olderRelease  = "520acbcf" // 0.8.0
)

// TestUpgrade creates a stack with the latest release, and lets this devctl replace all nodes under load. No request
// may fail. When soaking, no shard may pause for more than 2 s. It needs the whole machine, so it does not run in parallel.
func TestUpgrade(t *testing.T) {
	s := newStack(t, "e2eupgrade", "198.18.64.0/24")
	endpoint := "http://" + s.endpoint()
	old := s.withRelease(t, latestRelease)
	s.editSpec(t, "{port: 8080}", "{port: 8090}") // a service has the page's port
	s.serve(t, withOwnDatabase)

	old.must(t, "up", "--yes")
	old.must(t, "exec", "keeper", "--", "/app", "note", "kept")
	users := useWiki(t, old)
	checkServer := useRedisServer(t, old)
	s.healthy(t, 8)
	writeAndReadBack(t, s.client(t), "before")
	s.must(t, "status")
	s.must(t, "images") // building them may take longer than a test waits for a condition

	// On clouds, this devctl deploys before the main nodes are replaced.
	started := s.started(t)
	s.deployToOld(t)
	maps.DeleteFunc(started, func(unit, _ string) bool { return !strings.Contains(unit, " redis-") })
	if sameProcesses(t, started, s.started(t)); len(started) == 0 {
		t.Error("no node runs Redis")
	}

	checkDatabase := crashOwnDatabase(t, old)
	writer := startTraffic(t, "a client of all shards", settingAndGetting(s.client(t, advised), "upgrade-"))
	stop := mixedLoad(t, endpoint)
	s.keepOldNodes(t, "main-3", "worker-2", "data-3")
	users.check(t, s)
	s.allowKey(t, "one") // up then also replaces the nodes that are new already
	s.roll(t, "main-2", "main-3", "main-1")
	stop()
	if writer.faultless(t); soaking() && writer.pause > 2*time.Second {
		t.Errorf("a shard paused for %v", writer.pause)
	}

	readBack(t, s.client(t), "before")
	writeAndReadBack(t, s.client(t), "after")
	users.check(t, s)
	checkServer(s)
	checkDatabase(s)
	waitForPage(t, endpoint+":8082/note", "kept")
	if state := s.must(t, "stack", "export", "-").stdout; !strings.Contains(state, fmt.Sprintf("%q: %d", version.StateOutput, version.StateFormat)) {
		t.Error("the state does not say its format")
	}
	s.unchanged(t)
	old.must(t, "status") // the new controllers accept the older devctl
}

// keptData is a service with a volume, PostgreSQL and Redis.
const keptData = `services:
  keeper: {build: ./web, ports: ["8082:8080"], volumes: ["data:/data"], x-devctl: {postgres: shop, redis: cache}}
volumes: {data: }
`

// TestOlderRelease runs a stack that is too old for an upgrade. This devctl must leave it unchanged, and recover it
// after its own release has saved and destroyed it.
func TestOlderRelease(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eolder", "198.18.65.0/24")
	old := s.withRelease(t, olderRelease)
	old.within = []string{"env"} // so the status comes from its devctl, because today's client refuses these controllers
	s.small(t)
	for _, key := range pageKeys {
		s.editSpec(t, key, "# "+key)
	}
	s.serve(t, keptData)

	old.must(t, "up", "--yes")
	old.must(t, "exec", "keeper", "--", "/app", "note", "a file")
	old.must(t, "postgres", "connect", "shop", "-c", "CREATE TABLE notes AS SELECT 'a row' AS note")
	old.must(t, "redis", "send", "--to", "cache", "SET", "note", "a key")

	before, started := old.complete(t), old.started(t)
	state := old.must(t, "stack", "export", "-").stdout
	for _, command := range [][]string{{"up", "--yes"}, {"deploy"}, {"roll", "--yes"}} {
		r := s.run(t, command...)
		if r.code != 1 || !strings.Contains(r.stderr, latestRelease) || !strings.Contains(r.stderr, "recover") {
			t.Errorf("%s: got %+v, want a refusal that names both ways", command[0], r)
		}
	}
	for _, command := range [][]string{{"status"}, {"backup", "save"}, {"destroy", "--yes"}} {
		if r := s.run(t, command...); r.code != 1 || !strings.Contains(r.stderr, "too old") {
			t.Errorf("%s: got %+v, want a refusal", command[0], r)
		}
	}
	sameProcesses(t, started, old.started(t))
	sameMachines(t, before, old.complete(t))
	if old.must(t, "stack", "export", "-").stdout != state {
		t.Error("the refused commands have changed the state")
	}

	old.must(t, "backup", "save")
	old.must(t, "destroy", "--yes")
	s.must(t, "recover", "--yes")
	waitForPage(t, "http://"+s.endpoint()+":8082/note", "a file")
	s.awaitOutput(t, "a row", "postgres", "connect", "shop", "-c", "TABLE notes")
	s.awaitOutput(t, "a key", "redis", "send", "--to", "cache", "GET", "note")
	s.unchanged(t)
}

// useRedisServer writes to a new server with a replica. check expects all acknowledged writes, and a primary that hands
// over when it restarts.
func useRedisServer(t *testing.T, old *stack) (check func(upgraded *stack)) {
	client := old.newServerClient(t, "queue", "--replicas", "1")
	var acknowledged []any
	writer := startTraffic(t, "a client of a Redis server", func(ctx context.Context, i int) error {
		err := client.SAdd(ctx, "set", i).Err()
		if err == nil {
			acknowledged = append(acknowledged, i)
		}
		return err
	})

	return func(s *stack) {
		for _, worker := range []string{"worker-1", "worker-2"} {
			s.must(t, "redis", "switchover", "queue", "--to", worker)
		}
		const restart = "systemctl restart 'app-queue_redis-*' && journalctl --unit 'app-queue_redis-*' --since=-1min"
		if log := s.must(t, "exec", "worker-2", "--", "sh", "-c", restart).stdout; !strings.Contains(log, "handed over") {
			t.Errorf("the primary has restarted without a handover:\n%s", log)
		}
		writer.more(t, 20)
		writer.stop(t)
		if missing, err := client.SAdd(t.Context(), "set", acknowledged...).Result(); missing > 0 || err != nil {
			t.Errorf("%d of %d writes are lost: %v", missing, len(acknowledged), err)
		}
		s.healthy(t, 8)
	}
}

// withRelease builds a release, and gives the stack the release's own spec. It returns the stack with the release's devctl.
func (s *stack) withRelease(t *testing.T, commit string) *stack {
	t.Helper()
	if out, err := exec.Command("../released/build", commit).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}

	dir := filepath.Join(filepath.Dir(s.binary), "releases", commit)
	spec, err := os.ReadFile(filepath.Join(dir, "stacks", "Pulumi.local.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	s.write(t, s.specFile(), string(spec))
	s.editSpec(t, "198.18.0.0/24", s.cidr)

	old := *s
	old.binary = filepath.Join(dir, "bin", "devctl")
	return &old
}

// deployToOld sends this devctl's deployment to the old controllers. Local nodes only get new images with a new machine. So if
// devctl's own images have changed, it sends the running deployment again.
func (s *stack) deployToOld(t *testing.T) {
	t.Helper()
	r := s.run(t, "deploy")
	if r.code == 0 {
		return
	}
	if !strings.Contains(r.stderr, "the nodes need new images") {
		t.Fatalf("deploy: exit %d: %s", r.code, r.stderr)
	}
	now, err := s.controllers.Assignments(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.controllers.Deploy(t.Context(), api.DeployRequest{Deployment: *now.Deployment}); err != nil {
		t.Fatal(err)
	}
	s.healthy(t, 8)
}

// oldNodesStay is longer than a new leader takes to correct the nodes' permissions in etcd, and a record to expire after that.
const oldNodesStay = time.Minute + discovery.TTL + 5*time.Second

// keepOldNodes stops an upgrade after its first nodes, and lets the new controller lead old nodes, as on clouds. The last of the
// names also joins again.
func (s *stack) keepOldNodes(t *testing.T, names ...string) {
	t.Helper()
	before, first := s.complete(t), s.machines(t, "main-1")
	up := s.start(t, "up", "--yes")
	up.until("it replaces main-1", func() bool { return !slices.Equal(s.machines(t, "main-1"), first) })
	up.signal(syscall.SIGINT)
	up.end(130)

	for _, name := range []string{"main-2", "main-3"} { // the controller that has waited longest leads next
		docker(t, "exec", "devctl-"+s.name+"-"+name, "systemctl", "restart", "devctl-controller")
	}
	poll.Until(t, "the new controller leads", func() error {
		c, err := s.dial() // it asks main-1 first
		if err != nil {
			return err
		}
		defer c.Close()
		if h, err := c.Health(t.Context()); err != nil || !h.Leader || h.Version != version.Version {
			return errors.Join(err, fmt.Errorf("%+v", h))
		}
		return nil
	})
	s.controllers = nil // a new client asks main-1 first
	s.complete(t)
	for _, worker := range []string{"worker-1", "worker-2"} { // the interrupted update may have begun with one
		if _, err := s.controllers.Drain(t.Context(), api.DrainRequest{Node: worker, Undo: true}); err != nil {
			t.Fatal(err)
		}
	}
	started := s.started(t)
	maps.DeleteFunc(started, func(unit, _ string) bool { return !strings.Contains(unit, " devctl-agent") })
	after := s.healthy(t, 8, time.Now().Add(oldNodesStay))
	if sameProcesses(t, started, s.started(t)); len(started) != 8 { // an agent restarts if etcd refuses its heartbeats
		t.Errorf("the agents are %v", started)
	}
	for _, name := range names {
		if node(t, after, name).ID != node(t, before, name).ID {
			t.Errorf("%s has not stayed", name)
		}
	}

	docker(t, "exec", node(t, after, names[len(names)-1]).ID, "sh", "-ec", "rm "+api.NodePKIDir+"/node.*; systemctl restart devctl-agent")
	s.healthy(t, 8, time.Now())
}
