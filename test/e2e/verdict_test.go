package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// hasVerdict waits for a verdict, and for problems that contain these texts.
func (s *stack) hasVerdict(t *testing.T, want api.Verdict, texts ...string) {
	t.Helper()
	begun := time.Now()
	st := s.waitStatus(t, "the stack is "+string(want), func(st api.Status) error {
		lacks := func(text string) bool { return !strings.Contains(strings.Join(st.Problems, "\n"), text) }
		changes := want == api.VerdictHealthy && len(st.Conditions.At(api.SeverityProgress)) > 0
		if st.Verdict != want || changes || slices.ContainsFunc(texts, lacks) {
			return fmt.Errorf("it is %s: %q", st.Verdict, st.Problems)
		}
		return nil
	})
	note(t, "%s after %v: %q", want, time.Since(begun).Round(100*time.Millisecond), st.Problems)
}

// filter adds a rule for the ports of instances to a node, before its connection tracking.
func filter(t *testing.T, n api.NodeStatus, rule string) (undo func()) {
	t.Helper()
	docker(t, "exec", n.ID, "nft", fmt.Sprintf(`table inet fault {
		chain in { type filter hook prerouting priority -300; tcp dport %[1]d-%[2]d %[3]s; }
		chain out { type filter hook output priority -300; tcp dport %[1]d-%[2]d %[3]s; }
	}`, api.FirstInstancePort, api.LastInstancePort, rule))
	return func() { docker(t, "exec", n.ID, "nft", "delete table inet fault") }
}

// unreachableInstance breaks the way to the only instance of the service api, which keeps running.
func unreachableInstance(t *testing.T, s *stack) {
	st := s.healthy(t, s.nodeCount(t))
	isAPI := func(u api.UnitStatus) bool { return strings.HasPrefix(u.Name, "app-api-1") }
	host := st.Nodes[slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Units, isAPI) })]

	undo := filter(t, host, "notrack") // as without the rules that forward its ports
	s.hasVerdict(t, api.VerdictDown, "service api is down", "api cannot be reached")
	var printed api.Status // unlike the API, the command clears Healthy
	shown := s.run(t, "status", "-o", "json")
	if err := json.Unmarshal([]byte(shown.stdout), &printed); err != nil || printed.Healthy || shown.code != 1 {
		t.Errorf("status exits with %d, and its JSON says healthy: %t: %v", shown.code, printed.Healthy, err)
	}
	undo()
	s.hasVerdict(t, api.VerdictHealthy)

	undo = filter(t, host, "drop")
	s.hasVerdict(t, api.VerdictDown, "service api is down", "does not reach api on "+host.Name)
	r := s.run(t, "verify", "--timeout=45s") // its own Redis server is cut off too
	if r.code != 1 || !strings.Contains(r.stdout, "request https://api.example.test") {
		t.Errorf("verify does not name the host: %+v", r)
	}
	undo()
	s.hasVerdict(t, api.VerdictHealthy)
}

// moveVolumesToSmallDisk gives a node's volumes a disk that a test may fill. It ends with the machine.
const moveVolumesToSmallDisk = `dir=` + api.VolumesDir + `
systemctl stop devctl-agent
systemctl stop postgres-backups 'app-shop_postgres-*'
mount -t tmpfs -o size=1500m,mode=755 small /mnt
cp -a $dir/. /mnt
mount --bind /mnt $dir
umount /mnt
systemctl start devctl-agent`

// leaveFree fills that disk until that many MiB are left.
const leaveFree = `cd ` + api.VolumesDir + `; mkdir -p uploads; touch uploads/filler
fallocate --length $(($(df --output=avail . | tail -n 1) + $(du uploads/filler | cut -f 1) - %d * 1024))KiB uploads/filler`

// addLeftover gives a node an image of a service that no longer exists.
const addLeftover = `tar -c -C /etc hostname | podman import --quiet - localhost/devctl-services/gone:1`

// fillingDisk fills the disk of the primaries of PostgreSQL and of a Redis server. It leaves PostgreSQL's primary on
// that small disk, for a step that loses its machine.
func (s *shop) fillingDisk(t *testing.T, _ *stack) {
	s.must(t, "redis", "create", "probe", "--replicas", "1", "--memory", "8MiB") // the next primary gets the same node
	small := node(t, s.status(t), s.redisPrimary(t, "probe"))
	s.must(t, "redis", "delete", "probe", "--yes")
	onNode := func(script string) string { return docker(t, "exec", small.ID, "sh", "-ec", script) }
	onNode(moveVolumesToSmallDisk)
	onNode(addLeftover)
	s.recovered(t)
	queues := s.queuesUntilOneIsOn(t, small.Name)
	s.must(t, "postgres", "switchover", "shop", "--to", small.Name)
	queue := queues[len(queues)-1]
	s.must(t, "redis", "send", "--to", queue, "SET", "greeting", "hello")

	onNode(fmt.Sprintf(leaveFree, 200))
	s.hasVerdict(t, api.VerdictDegraded, "the disk of "+small.Name+" is nearly full", "(volume uploads ", "PostgreSQL server shop ")
	poll.Until(t, "the unused image is gone", func() error {
		if images := onNode("podman images"); strings.Contains(images, "gone") {
			return fmt.Errorf("the node has:\n%s", images)
		}
		return nil
	})
	if at := s.redisPrimary(t, queue); at != small.Name {
		t.Errorf("the primary of Redis has moved to %s, although its disk had room", at)
	}

	onNode(fmt.Sprintf(leaveFree, 60))
	s.failsOver(t, small)
	poll.Until(t, "the primary of Redis has moved", func() error {
		if at := s.redisPrimary(t, queue); at == small.Name {
			return fmt.Errorf("it is on %s", at)
		}
		return nil
	})
	s.awaitOutput(t, "hello", "redis", "send", "--to", queue, "GET", "greeting")
	if log := onNode("journalctl --unit='app-*'"); strings.Contains(log, "No space left") {
		t.Errorf("a write has failed:\n%s", log)
	}

	onNode("rm -r " + api.VolumesDir + "/uploads")
	for _, name := range queues {
		s.must(t, "redis", "delete", name, "--yes")
	}
	s.recovered(t)
	s.must(t, "postgres", "switchover", "shop", "--to", small.Name)
}

// queuesUntilOneIsOn creates Redis servers with a replica. The last one has its primary on the node.
func (s *shop) queuesUntilOneIsOn(t *testing.T, node string) (names []string) {
	t.Helper()
	for len(names) < 6 {
		name := fmt.Sprint("queue", len(names))
		s.must(t, "redis", "create", name, "--replicas", "1", "--memory", "8MiB")
		if names = append(names, name); s.redisPrimary(t, name) == node {
			return names
		}
	}
	t.Fatalf("none of %q has its primary on %s", names, node)
	return nil
}

// redisPrimary returns the node with the primary of a Redis server.
func (s *stack) redisPrimary(t *testing.T, name string) string {
	t.Helper()
	var server struct{ Node string }
	if err := json.Unmarshal([]byte(s.must(t, "redis", "show", name, "-o", "json").stdout), &server); err != nil {
		t.Fatal(err)
	}
	return server.Node
}

// replaceOnlyNode lets up replace the node with all databases. They must serve as soon as it has ended.
func (s *shop) replaceOnlyNode(t *testing.T, _ *stack) {
	s.must(t, "backup", "create")
	s.allowKey(t, "one")
	s.replaceMain(t)
	if _, err := query(s.url, "INSERT INTO commits VALUES (-1, -1)"); err != nil {
		t.Errorf("up has not waited for PostgreSQL: %v", err)
	}
	if st := s.status(t); st.Backups.Last == nil || slices.ContainsFunc(st.Postgres, api.PostgresServer.Down) {
		t.Errorf("the status has the backup %+v and the problems %q", st.Backups.Last, st.Problems)
	}
	s.healthy(t, 1)
	s.prints(t, "wrote to 2 servers", "verify")
	if keys := s.must(t, "redis", "send", "--to", "cache", "KEYS", "*").stdout; strings.Contains(keys, "verify") {
		t.Errorf("verify has left %s", keys)
	}
}

// replaceMain runs an up that replaces main-1. The old node must shut down by itself: Docker only kills it after minutes,
// and up then goes on.
func (s *shop) replaceMain(t *testing.T) {
	t.Helper()
	var console strings.Builder
	follow := exec.CommandContext(t.Context(), "docker", "logs", "--follow", "--timestamps", "--tail=0", node(t, s.status(t), "main-1").ID)
	follow.Stdout = &console
	if err := follow.Start(); err != nil {
		t.Fatal(err)
	}
	t.Log(s.must(t, "up", "--yes").stderr)
	if err := follow.Wait(); !strings.Contains(console.String(), "Halting system") {
		t.Errorf("main-1 has not shut down by itself (%v). Its console shows:\n%s", err, &console)
	}
}

// silentServer freezes the only node during a deployment.
func (s *shop) silentServer(t *testing.T, _ *stack) {
	before := s.healthy(t, 1)
	s.write(t, "stacks/team.yaml", fmt.Sprintf(appOnMains, "red"))
	p := s.start(t, "deploy", "--yes")
	says := func(text string) func() error {
		return func() error {
			if said := p.said.String(); !strings.Contains(said, text) {
				return fmt.Errorf("it says:\n%s", said)
			}
			return nil
		}
	}
	poll.Until(t, "deploy shows the first status", says("/1 ready"))
	pause(t, before.Nodes[0].ID)
	poll.Until(t, "deploy names the silent node", says("main-1, which has not answered for "))
	docker(t, "unpause", before.Nodes[0].ID)
	p.end(0)
	waitForPage(t, "http://"+s.endpoint(), "web-1 red\n")
	s.healthy(t, 1, time.Now())
}
