package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/size"
)

const appOnMains = `services:
  web:
    build: web
    ports: ['80:8080']
    environment: {COLOUR: %s}
    x-devctl: {postgres: shop, redis: cache}
`

// moveEtcdToSmallDisk puts etcd's data into a plain folder on a disk that a test may fill, as a restore would.
const moveEtcdToSmallDisk = `dir=` + api.EtcdDataDir + `
systemctl stop devctl-agent etcd
mount -t tmpfs -o size=1200m small /mnt
mkdir -m 700 /mnt/etcd
cp -a $dir/member /mnt/etcd
mount --bind /mnt/etcd $dir
timeout 120 systemctl start etcd devctl-agent`

// keepSmallDiskFull starts a writer that takes each block that becomes free.
const keepSmallDiskFull = `cat /dev/zero >/mnt/upload 2>/dev/null || true
systemd-run --quiet --unit=filler sh -c 'while sleep 0.1; do cat /dev/zero >>/mnt/upload 2>/dev/null; done'`

// TestWorkingMains runs an app with its databases on one node. A soak grows the stack to three, and loses one.
func TestWorkingMains(t *testing.T) {
	t.Parallel()
	s := &shop{stack: newStack(t, "e2eworking", "198.18.174.0/24")}
	s.small(t)
	s.editSpec(t, "min: 1", "min: 0")
	s.editSpec(t, "max: 1", "max: 0")
	s.serve(t, fmt.Sprintf(appOnMains, "green"))
	s.prints(t, "Everything runs on main-1", "up", "--yes")
	only := node(t, s.healthy(t, 1), "main-1")
	waitForPage(t, "http://"+s.endpoint(), "web-1 green\n")
	onNode := func(t *testing.T, script string) string {
		t.Helper()
		return strings.TrimSpace(docker(t, "exec", only.ID, "sh", "-ec", script))
	}
	web := onNode(t, "podman inspect --format={{.State.Pid}} $(podman ps --quiet --filter name=web)")
	s.url = onNode(t, "sed -zn s/^DATABASE_URL=//p /proc/"+web+`/environ | tr -d '\0'`)
	s.commits = startCommitters(t, s.url)
	s.must(t, "redis", "send", "--to", "cache", "SET", "greeting", "hello")

	s.step(t, "containers stay away from etcd and the controller", func(t *testing.T, _ *stack) {
		const knock = "nsenter --net --target %s timeout 10 bash -c ': </dev/tcp/%s/%d' 2>/dev/null && echo open || echo closed"
		for port, want := range map[int]string{
			api.AgentPort: "open", api.EtcdClientPort: "closed", api.EtcdPeerPort: "closed", api.ControllerPort: "closed",
		} {
			if got := onNode(t, fmt.Sprintf(knock, web, only.Address, port)); got != want {
				t.Errorf("port %d is %s, want %s", port, got, want)
			}
		}
		s.write(t, "stacks/team.yaml", fmt.Sprintf(appOnMains, "green")+"    cap_add: [SYS_ADMIN]\n")
		s.refuses(t, "devctl:allow", "deploy", "--yes")
		s.write(t, "stacks/team.yaml", fmt.Sprintf(appOnMains, "green"))
	})
	const etcdProcess = "systemctl show --property=MainPID --value etcd"
	s.step(t, "the database is busy", func(t *testing.T, _ *stack) {
		before, imported := onNode(t, etcdProcess), make(chan error, 1)
		go func() {
			_, err := query(s.url, "CREATE TABLE bulk AS SELECT n, md5(n::text) FROM generate_series(1, 500000) n")
			imported <- err
		}()
		for busy := true; busy; busy = len(imported) == 0 {
			s.must(t, "service", "mark", "web", "up") // a write to etcd
			if st := s.status(t); len(st.Missing) > 0 || st.Etcd.Healthy != 1 {
				t.Fatalf("the stack has problems: %q", st.Problems)
			}
		}
		if err := <-imported; err != nil || onNode(t, etcdProcess) != before {
			t.Fatalf("etcd has restarted, or the import has failed: %v", err)
		}
		if _, err := query(s.url, "DROP TABLE bulk"); err != nil {
			t.Fatal(err)
		}
	})
	s.step(t, "deploy names a silent server", s.silentServer)
	s.step(t, "up waits for the databases that it restarts", s.replaceOnlyNode)
	only = node(t, s.healthy(t, 1), "main-1")
	s.cutPower(t)
	s.step(t, "the way out of a full disk", s.fillOnlyDisk)
	s.step(t, "the disk is full", func(t *testing.T, _ *stack) {
		onNode(t, moveEtcdToSmallDisk)
		s.healthy(t, 1, time.Now())
		before := onNode(t, etcdProcess)
		onNode(t, keepSmallDiskFull)
		defer onNode(t, "systemctl stop filler")
		onNode(t, "cd "+api.EtcdDataDir+"; head -c 64M /dev/zero >next-log; sync next-log; rm next-log")
		s.must(t, "service", "mark", "web", "down")
		if onNode(t, etcdProcess) != before {
			t.Error("etcd has restarted")
		}
		onNode(t, "timeout 120 systemctl restart etcd")
		s.healthy(t, 1, time.Now())
		s.must(t, "service", "mark", "web", "up")
	})
	s.step(t, "it grows to three nodes", func(t *testing.T, _ *stack) {
		size.Repeat(t, "TestServers has the step grow")
		s.editSpec(t, "count: 1", "count: 3")
		s.replaceMain(t)
		rows := s.status(t).Kinds
		if slices.ContainsFunc(rows, func(row api.KindStatus) bool { return row.Name == api.OneCopyRow }) {
			t.Errorf("up has not waited for the replicas: %+v", rows)
		}
		s.waitStatus(t, "the stack is healthy", func(st api.Status) error { return unwell(st, 3) })
		if members := s.copies(t); len(members) != 3 {
			t.Errorf("PostgreSQL has the members %+v, want three", members)
		}
		s.commits.check(t)
	})
	s.step(t, "the first node is lost", func(t *testing.T, _ *stack) {
		size.Repeat(t, "TestServers has the step lose-1")
		lost := node(t, s.status(t), "main-1")
		pause(t, lost.ID) // the supervisor would replace a removed one
		defer remove(t, lost.ID)
		docker(t, "network", "disconnect", "--force", api.ResourceName(s.name), lost.ID)
		s.waitStatus(t, "main-1 is missing", func(st api.Status) error {
			if !slices.Contains(st.Lost(), lost.Name) {
				return fmt.Errorf("the lost nodes are %q", st.Lost())
			}
			return nil
		})
		s.commits.check(t)
		poll.Until(t, "Redis has its key", func() error {
			if r := s.run(t, "redis", "send", "--to", "cache", "GET", "greeting"); !strings.Contains(r.stdout, "hello") {
				return fmt.Errorf("got %+v", r)
			}
			return nil
		})
		s.write(t, "stacks/team.yaml", fmt.Sprintf(appOnMains, "blue"))
		s.must(t, "deploy", "--yes")
		waitForPage(t, "http://"+s.endpoint(), "web-1 blue\n")
	})
}
