package localcloud

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/etcd/snapshot"
	"devctl/test/size"
)

func TestNetworkIsMadeOnce(t *testing.T) {
	c := connect(t, alpha)
	var calls sync.WaitGroup
	errs := make(chan error, 10)
	for range cap(errs) {
		calls.Go(func() { errs <- c.EnsureNetwork(t.Context(), alpha.name, alpha.cidr()) })
	}
	calls.Wait()
	close(errs)
	for err := range errs {
		if err != nil {
			t.Error(err)
		}
	}
	left, err := c.leftovers(t.Context(), alpha.name)
	if want := []string{"network devctl-lctest-alpha"}; err != nil || !cmp.Equal(left, want) {
		t.Errorf("after ten calls at once there are %v, %v, want %v", left, err, want)
	}
}

func TestNetworkConflicts(t *testing.T) {
	c := connect(t, alpha, beta)
	if err := c.EnsureNetwork(t.Context(), alpha.name, alpha.cidr()); err != nil {
		t.Fatal(err)
	}
	const wide = "198.18.240.0/23"
	err := c.EnsureNetwork(t.Context(), beta.name, wide)
	want := `the network 198.18.240.0/23 overlaps 198.18.240.0/24 of stack "lctest-alpha": set devctl:network.cidr to a free one, for example `
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("create: got %v, want %s…", err, want)
	}
	problems := c.preflight(t.Context(), PreflightArgs{Stack: beta.name, CIDR: wide})
	if !slices.ContainsFunc(problems, func(err error) bool { return strings.HasPrefix(err.Error(), want) }) {
		t.Errorf("preflight: got %v, want %s…", problems, want)
	}
	for _, problem := range c.preflight(t.Context(), PreflightArgs{Stack: alpha.name, CIDR: alpha.cidr()}) {
		t.Errorf("preflight of the stack that has the network: %v", problem)
	}
	err = c.EnsureNetwork(t.Context(), alpha.name, beta.cidr())
	want = `stack "lctest-alpha" already has a network, with addresses 198.18.240.0/24 instead of 198.18.241.0/24; ` +
		"if another project owns it, use another name for this stack; otherwise run `devctl destroy -s lctest-alpha` first"
	if err == nil || err.Error() != want {
		t.Errorf("other addresses: got %v, want %s", err, want)
	}
}

// TestRemovals removes alpha in several ways. All parts share the node of its neighbour beta, which goes last.
func TestRemovals(t *testing.T) {
	size.Long(t, "it boots nodes")
	connect(t, beta)
	stage(t, "destroy leaves others", destroyLeavesOthers)
	stage(t, "network with everything on it", removeNetworkWithEverythingOnIt)
	stage(t, "network in use", networkInUse)
	stage(t, "by two at once", removedByTwo)
}

// networkInUse connects a foreign container to the stack's network.
func networkInUse(t *testing.T) {
	c := connect(t, alpha)
	if err := c.EnsureNetwork(t.Context(), alpha.name, alpha.cidr()); err != nil {
		t.Fatal(err)
	}
	nodes, _ := converge(t, c, group(t, c, beta, api.RoleData, 1), false)
	other := nodes["data-1"].ID
	if _, err := c.API.NetworkConnect(t.Context(), NetworkName(alpha.name), client.NetworkConnectOptions{Container: other}); err != nil {
		t.Fatal(err)
	}
	err := c.RemoveNetwork(t.Context(), alpha.name)
	want := "run `docker network disconnect -f devctl-lctest-alpha devctl-lctest-beta-data-1`, then `devctl destroy -s lctest-alpha` again"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want …%s", err, want)
	}
	if _, err := c.API.NetworkDisconnect(t.Context(), NetworkName(alpha.name), client.NetworkDisconnectOptions{Container: other, Force: true}); err != nil {
		t.Fatal(err)
	}
	if err := c.RemoveNetwork(t.Context(), alpha.name); err != nil {
		t.Error(err)
	}
}

func destroyLeavesOthers(t *testing.T) {
	c := connect(t, alpha)
	converge(t, c, group(t, c, alpha, api.RoleData, 1), false)
	before, _ := converge(t, c, group(t, c, beta, api.RoleData, 1), false)

	if err := c.RemoveGroup(t.Context(), alpha.name, api.RoleData, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if err := c.RemoveNetwork(t.Context(), alpha.name); err != nil {
		t.Fatal(err)
	}
	if left, err := c.leftovers(t.Context(), alpha.name); err != nil || len(left) > 0 {
		t.Errorf("alpha left %v, %v", left, err)
	}
	after, err := c.Nodes(t.Context(), beta.name, "")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, byName(after)); diff != "" {
		t.Errorf("destroying alpha changed beta (-before +after):\n%s", diff)
	}
}

// TestGroupChanges changes one group. Each part keeps the nodes of the one before, and creates those that it misses.
func TestGroupChanges(t *testing.T) {
	size.Long(t, "it boots nodes")
	connect(t, alpha)
	stage(t, "missing node", missingNode)
	stage(t, "size", sizeChangeTouchesNothingElse)
	stage(t, "half created", halfCreatedGroup)
	stage(t, "config", changedConfigRollsOneByOne)
	stage(t, "stopped roll", stopFinishesTheNodeInWork)
}

func halfCreatedGroup(t *testing.T) {
	c := connect(t)
	g := group(t, c, alpha, api.RoleData, 3)
	half := func() {
		t.Helper()
		one := g
		one.Nodes = g.Nodes[:2]
		nodes, _ := converge(t, c, one, false)
		if _, err := c.API.ContainerPause(t.Context(), nodes["data-1"].ID, client.ContainerPauseOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := c.KillContainer(t.Context(), nodes["data-2"].ID); err != nil {
			t.Fatal(err)
		}
		if _, err := c.createNode(t.Context(), g, g.Nodes[2], "", nil); err != nil {
			t.Fatal(err)
		}
	}
	half()
	if err := c.RemoveGroup(t.Context(), alpha.name, api.RoleData, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if left, err := c.leftovers(t.Context(), alpha.name); err != nil || !cmp.Equal(left, []string{"network devctl-lctest-alpha"}) {
		t.Errorf("a paused, a killed and a created node left %v, %v", left, err)
	}

	half()
	nodes, _ := converge(t, c, g, false)
	for _, name := range []string{"data-1", "data-2", "data-3"} {
		if !nodes[name].Running || !nodes[name].Ready {
			t.Errorf("%s is %+v, want it running and ready", name, nodes[name])
		}
	}
}

func sizeChangeTouchesNothingElse(t *testing.T) {
	c := connect(t)
	two, _ := converge(t, c, group(t, c, alpha, api.RoleData, 2), false)
	three, lines := converge(t, c, group(t, c, alpha, api.RoleData, 3), true)
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "data-3: ready in ") {
		t.Errorf("growing by one did %v", lines)
	}
	one, lines := converge(t, c, group(t, c, alpha, api.RoleData, 1), true)
	if want := []string{"data-2: removed", "data-3: removed"}; !cmp.Equal(lines, want) {
		t.Errorf("shrinking by two did %v, want %v", lines, want)
	}
	again, lines := converge(t, c, group(t, c, alpha, api.RoleData, 1), true)
	if len(lines) > 0 {
		t.Errorf("changing nothing did %v", lines)
	}
	if diff := cmp.Diff(two["data-1"], three["data-1"]); diff != "" {
		t.Errorf("growing changed data-1:\n%s", diff)
	}
	if diff := cmp.Diff(map[string]Node{"data-1": two["data-1"]}, one); diff != "" {
		t.Errorf("shrinking changed data-1:\n%s", diff)
	}
	if diff := cmp.Diff(one, again); diff != "" {
		t.Errorf("changing nothing changed data-1:\n%s", diff)
	}
}

// TestStoppedGroup changes the configuration of a stopped group. Then it loses everything but its disks.
func TestStoppedGroup(t *testing.T) {
	size.Long(t, "it boots nodes")
	c := connect(t, alpha)
	g := group(t, c, alpha, api.RoleData, 1)
	nodes, _ := converge(t, c, g, false)
	if _, err := c.API.ContainerStop(t.Context(), nodes["data-1"].ID, client.ContainerStopOptions{}); err != nil {
		t.Fatal(err)
	}
	g = reconfigured(g)
	c.Vacate = func(ctx context.Context, _ api.Identity) error {
		all, err := c.Nodes(ctx, alpha.name, api.RoleData)
		if err == nil && !all[0].Running {
			err = errors.New("no node runs, so nobody would ever answer")
		}
		return err
	}
	nodes, _ = converge(t, c, g, true)

	_, gone := c.API.ContainerRemove(t.Context(), nodes["data-1"].ID, client.ContainerRemoveOptions{Force: true})
	_, pruned := c.API.NetworkRemove(t.Context(), NetworkName(alpha.name), client.NetworkRemoveOptions{})
	if err := errors.Join(gone, pruned); err != nil {
		t.Fatal(err)
	}
	if err := c.CheckNew(t.Context(), alpha.name, alpha.cidr()); err == nil || !strings.Contains(err.Error(), "new ones cannot use its disks") {
		t.Errorf("after a prune: %v", err)
	}
}

func missingNode(t *testing.T) {
	c := connect(t)
	g := group(t, c, alpha, api.RoleData, 2)
	before, _ := converge(t, c, g, false)
	// Remove the container without devctl, and keep its volumes.
	_, err := c.API.ContainerRemove(t.Context(), before["data-1"].ID, client.ContainerRemoveOptions{Force: true})
	if err != nil {
		t.Fatal(err)
	}
	found, err := c.Nodes(t.Context(), alpha.name, api.RoleData)
	if diff := cmp.Diff(map[string]Node{"data-2": before["data-2"]}, byName(found)); err != nil || diff != "" {
		t.Errorf("nodes after data-1 is gone: %v\n%s", err, diff)
	}
	after, lines := converge(t, c, g, true)
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "data-1: ready in ") {
		t.Errorf("repairing did %v", lines)
	}
	if diff := cmp.Diff(before["data-2"], after["data-2"]); diff != "" {
		t.Errorf("repairing data-1 changed data-2:\n%s", diff)
	}
	left, err := c.leftovers(t.Context(), alpha.name)
	if volumes := strings.Count(strings.Join(left, "\n"), "volume "); err != nil || volumes != 4 {
		t.Errorf("two nodes have %d volumes (%v), want 4: %v", volumes, err, left)
	}
}

func changedConfigRollsOneByOne(t *testing.T) {
	c := connect(t)
	g := group(t, c, alpha, api.RoleData, 3)
	before, _ := converge(t, c, g, false)

	g = reconfigured(g)
	var seen []string
	stop := errors.New("shard 2 has no replica")
	c.Healthy = func(ctx context.Context, node api.Identity) error {
		nodes, err := c.Nodes(ctx, alpha.name, api.RoleData)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if !n.Running || !n.Ready {
				t.Errorf("after %s was replaced, %s is not ready", node.Name, n.Name)
			}
			if n.ID != before[n.Name].ID {
				seen = append(seen, n.Name)
			}
		}
		if node.Name == "data-2" {
			return stop
		}
		return nil
	}
	_, err := c.Converge(t.Context(), g, true, func(string) {})
	if want := "after changing node data-2: shard 2 has no replica"; !errors.Is(err, stop) || err.Error() != want {
		t.Errorf("got error %v, want %s", err, want)
	}
	if want := []string{"data-1", "data-1", "data-2"}; !cmp.Equal(seen, want) {
		t.Errorf("replaced nodes at each look are %v, want %v", seen, want)
	}
	c.Healthy = nil
	after, lines := converge(t, c, g, true)
	if len(lines) != 2 || lines[0] != "data-3: replacing" {
		t.Errorf("the next run did %v, want to replace data-3 only", lines)
	}
	if after["data-3"].ID == before["data-3"].ID {
		t.Error("data-3 is the old one")
	}
}

func TestMainsJoinOnceThereIsACluster(t *testing.T) {
	size.Long(t, "it boots nodes")
	c := connect(t, alpha)
	g := group(t, c, alpha, api.RoleMain, 2)
	nodes, _ := converge(t, c, g, false)
	etcd := func(n Node) string { return on(t, c, n, ". /etc/devctl/node.env; echo $DEVCTL_ETCD") }
	if got := etcd(nodes["main-1"]) + " " + etcd(nodes["main-2"]); got != "new new" {
		t.Errorf("the first mains start as %s, want new new", got)
	}
	if err := c.removeContainer(t.Context(), nodes["main-2"].ID); err != nil {
		t.Fatal(err)
	}
	// This also works if the state is lost, because main-1 exists.
	nodes, _ = converge(t, c, g, false)
	if got := etcd(nodes["main-2"]); got != "join" {
		t.Errorf("a later main starts as %s, want join", got)
	}
	if err := c.RemoveGroup(t.Context(), alpha.name, api.RoleMain, func(string) {}); err != nil {
		t.Fatal(err)
	}
	_, err := c.Converge(t.Context(), g, true, func(string) {})
	want := `all main nodes of stack "lctest-alpha" are gone, and so is their etcd data; services on the other nodes still run, ` +
		"but a new control plane would not know them; run `devctl etcd snapshot restore --latest -s lctest-alpha` " +
		"to bring the main nodes back with the latest snapshot"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}

	c.EtcdData = func(_ context.Context, node api.Identity) (io.ReadCloser, error) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "of"), []byte(node.Name), 0o600); err != nil {
			return nil, err
		}
		var packed bytes.Buffer
		err := snapshot.Pack(&packed, dir, "etcd")
		return io.NopCloser(&packed), err
	}
	nodes, _ = converge(t, c, g, true)
	for name, n := range nodes {
		if got := etcd(n) + " " + on(t, c, n, "cat /var/lib/devctl/etcd/of; stat -c ' %a %U' /var/lib/devctl/etcd"); got != "join "+name+" 700 root" {
			t.Errorf("%s is restored with %s", name, got)
		}
	}
	// Main nodes are only restored if all of them are gone.
	c.EtcdData = func(context.Context, api.Identity) (io.ReadCloser, error) {
		return nil, errors.New("somebody asked for the data of a node that lives")
	}
	if again, _ := converge(t, c, g, true); !cmp.Equal(again, nodes) {
		t.Errorf("the nodes are %v, and were %v", again, nodes)
	}
}

// TestMainsAreRemovedLast removes all groups of a stack at the same time. It then checks that an `up` after an interrupted
// removal of the main nodes makes a new etcd cluster.
func TestMainsAreRemovedLast(t *testing.T) {
	size.Long(t, "it starts many machines")
	c := connect(t, alpha)
	mains, data := group(t, c, alpha, api.RoleMain, 3), group(t, c, alpha, api.RoleData, 2)
	converge(t, c, mains, false)
	converge(t, c, data, false)

	var mu sync.Mutex
	var removed []string
	var all sync.WaitGroup
	for _, g := range []Group{mains, data} {
		all.Go(func() {
			err := c.RemoveGroup(t.Context(), alpha.name, g.Role, func(line string) {
				mu.Lock()
				defer mu.Unlock()
				removed = append(removed, line)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if want := []string{"data-1: removed", "data-2: removed", "main-1: removed", "main-2: removed", "main-3: removed"}; !cmp.Equal(removed, want) {
		t.Errorf("the order is %v, want %v", removed, want)
	}

	nodes, _ := converge(t, c, mains, false)
	if err := c.endMains(t.Context(), alpha.name); err != nil {
		t.Fatal(err)
	}
	if err := c.removeContainer(t.Context(), nodes["main-1"].ID); err != nil {
		t.Fatal(err)
	}
	nodes, _ = converge(t, c, mains, false)
	for name, n := range nodes {
		if got := on(t, c, n, ". /etc/devctl/node.env; echo $DEVCTL_ETCD"); got != "new" {
			t.Errorf("the etcd of %s is %q, want a new cluster", name, got)
		}
	}
}

// TestSnapshotsOutliveTheMains checks that snapshots are kept when main nodes are removed, and deleted with the stack.
// Backups are kept after that too.
func TestSnapshotsOutliveTheMains(t *testing.T) {
	size.Long(t, "it boots nodes")
	c := connect(t, alpha)
	mains := group(t, c, alpha, api.RoleMain, 1)
	nodes, _ := converge(t, c, mains, false)
	store := backupStore(t, c, mains)
	converge(t, c, group(t, c, alpha, api.RoleData, 1), false)
	if all, err := Snapshots(t.Context(), alpha.name); err != nil || len(all) != 0 {
		t.Errorf("before the first there are %v, %v", all, err)
	}
	on(t, c, nodes["main-1"], `cd /var/lib/devctl/snapshots && mkdir info && printf content >20261121T120001.000Z.db &&
		printf '{"name":"20261121T120001.000Z","time":"2026-11-21T12:00:01Z","revision":7,"size":7}' >info/20261121T120001.000Z.json`)
	if all, err := Backups(t.Context(), alpha.name); err != nil || len(all) != 0 {
		t.Errorf("before the first there are the backups %v, %v", all, err)
	}
	on(t, c, store, `mkdir /backups/info && cd /backups/info && touch .half &&
		printf '{"name":"20261121T120001.000Z","time":"2026-11-21T12:00:01Z","shards":[{"keys":7}]}' >20261121T120001.000Z.json`)
	if err := RemoveMainNodes(t.Context(), alpha.name); err != nil {
		t.Fatal(err)
	}
	all, err := Snapshots(t.Context(), alpha.name)
	if err != nil || len(all) != 1 || all[0].Revision != 7 {
		t.Fatalf("there are %+v, %v", all, err)
	}
	var got []byte
	err = ReadSnapshot(t.Context(), alpha.name, all[0].Name, func(r io.Reader) (err error) {
		got, err = io.ReadAll(r)
		return err
	})
	if string(got) != "content" || err != nil {
		t.Errorf("the snapshot is %q, %v", got, err)
	}
	if err := c.RemoveNetwork(t.Context(), alpha.name); err != nil {
		t.Fatal(err)
	}
	if left, err := c.leftovers(t.Context(), alpha.name); err != nil || len(left) > 0 {
		t.Errorf("the stack left %v, %v", left, err)
	}
	for _, want := range []int{1, 0} {
		if all, err := Backups(t.Context(), alpha.name); err != nil || len(all) != want || want > 0 && all[0].Keys() != 7 {
			t.Errorf("without the stack there are the backups %+v, %v, want %d", all, err, want)
		}
		if err := RemoveBackups(t.Context(), alpha.name); err != nil {
			t.Error(err)
		}
	}
	if left, err := c.leftovers(t.Context(), alpha.name); err != nil || len(left) > 0 {
		t.Errorf("looking at backups left %v, %v", left, err)
	}
}

func TestFailedBootExplainsItself(t *testing.T) {
	size.Long(t, "it boots nodes")
	c := connect(t, alpha)
	good := group(t, c, alpha, api.RoleData, 1)
	tests := map[string]struct {
		config string
		want   []string
	}{
		"a unit fails":   {brokenConfig, []string{"boot node data-1: its unit hello.service is failed; last output:\n", "the reason why"}},
		"Ignition fails": {`{"ignition":{"version":"3.3.0"},"storage":{"files":[{"path":"/etc","contents":{"source":"data:,` + secret + `"}}]}}`, []string{"boot node data-1: its first boot failed; last output:\n", "Ignition: CRITICAL", "devctl-boot: Ignition's files stage failed"}},
	}
	for name, test := range tests {
		g := good
		g.Config = test.config
		nodes, err := c.Converge(t.Context(), g, false, func(string) {})
		for _, want := range test.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got error %v, want %q in it", name, err, want)
			}
		}
		if err != nil && strings.Contains(err.Error(), secret) {
			t.Errorf("%s: the error holds a secret: %v", name, err)
		}
		if len(nodes) != 1 || nodes[0].Ready {
			t.Errorf("%s: nodes are %+v, want the failed one kept", name, nodes)
		}
		if logged := c.lastLogLines(t.Context(), nodes[0].ID, 1000); strings.Contains(logged, secret) {
			t.Errorf("%s: the console holds a secret:\n%s", name, logged)
		}
	}
	if nodes, _ := converge(t, c, good, false); !nodes["data-1"].Ready {
		t.Error("the node is not ready after its config was mended")
	}
}

// secretsStayInside looks for the secret of a node that has booted with these lines of progress.
func secretsStayInside(t *testing.T, c *Cloud, n Node, lines []string) {
	details, err := c.InspectContainer(t.Context(), n.ID)
	if err != nil {
		t.Fatal(err)
	}
	inspected, err := json.Marshal(details)
	if err != nil {
		t.Fatal(err)
	}
	places := map[string]string{
		"inspect":   string(inspected),
		"console":   c.lastLogLines(t.Context(), n.ID, 1000),
		"progress":  strings.Join(lines, "\n"),
		"journal":   on(t, c, n, "journalctl --no-pager"),
		"processes": on(t, c, n, "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ | tr '\\0' ' '"),
		"elsewhere": on(t, c, n, "grep -rl -e "+secret[:14]+" /etc /run /var /root /tmp | grep -v ^/etc/devctl/pki/secret || true"),
	}
	for place, text := range places {
		if strings.Contains(text, secret) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret))) {
			t.Errorf("%s holds a secret:\n%s", place, text)
		}
	}
	if places["elsewhere"] != "" {
		t.Errorf("files that hold a secret: %s", places["elsewhere"])
	}
}

// runsCommands runs commands on data-1, and kills it in the end.
func runsCommands(t *testing.T, c *Cloud, n Node) {
	var out, complaint bytes.Buffer
	run := func(node string, o ExecOptions) (int, error) {
		out.Reset()
		complaint.Reset()
		o.Stdout, o.Stderr = &out, &complaint
		return c.exec(t.Context(), alpha.name, node, o)
	}
	code, err := run("data-1", ExecOptions{Argv: []string{"sh", "-c", "cat; echo aside >&2; exit 7"}, Stdin: strings.NewReader("from here")})
	if code != 7 || err != nil || out.String() != "from here" || complaint.String() != "aside\n" {
		t.Errorf("got %d, %v, stdout %q, stderr %q", code, err, &out, &complaint)
	}
	code, err = run("data-1", ExecOptions{Argv: []string{"no-such-command", "--flag"}})
	if code != 127 || err != nil || out.String() != "" || complaint.String() != "data-1: 1: exec: no-such-command: not found\n" {
		t.Errorf("a command that is not there: got %d, %v, stdout %q, stderr %q", code, err, &out, &complaint)
	}
	// The command does not read its endless input.
	endless, feed := io.Pipe()
	defer feed.Close()
	if code, err = run("data-1", ExecOptions{Argv: []string{"true"}, Stdin: endless}); code != 0 || err != nil {
		t.Errorf("with an endless stdin: got %d, %v", code, err)
	}
	sizes := make(chan process.Size, 1)
	sizes <- process.Size{Width: 123, Height: 45}
	code, err = run("data-1", ExecOptions{
		Argv: []string{"sh", "-c", "until [ \"$(stty size)\" = '45 123' ]; do :; done; tty"}, Stdin: endless, TTY: true, Sizes: sizes,
	})
	if code != 0 || err != nil || !strings.HasPrefix(out.String(), "/dev/pts/") {
		t.Errorf("on a terminal: got %d, %v, stdout %q", code, err, &out)
	}
	ctx, cancel := context.WithCancel(t.Context())
	stdin, typed := io.Pipe()
	defer typed.Close()
	ended := make(chan error, 1)
	first := &firstWrite{happened: cancel}
	go func() {
		_, err := c.exec(ctx, alpha.name, "data-1", ExecOptions{Argv: []string{"sh", "-c", "echo up; exec cat"}, Stdin: stdin, Stdout: first, Stderr: first})
		ended <- err
	}()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: got %v", err)
	}

	_, err = run("data-9", ExecOptions{Argv: []string{"true"}})
	if want := `stack "lctest-alpha" has no node "data-9"; run ` + "`devctl status -s lctest-alpha` to see its nodes"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := c.KillContainer(t.Context(), n.ID); err != nil {
		t.Fatal(err)
	}
	_, err = run("data-1", ExecOptions{Argv: []string{"true"}})
	if want := `node "data-1" of stack "lctest-alpha" is not running; run ` + "`devctl up -s lctest-alpha` to bring it back"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// firstWrite calls happened at the first write.
type firstWrite struct {
	once     sync.Once
	happened func()
}

func (w *firstWrite) Write(p []byte) (int, error) {
	w.once.Do(w.happened)
	return len(p), nil
}

// TestDockerDiesHalfWay uses a proxy that closes the connection in the middle of Docker's response.
func TestDockerDiesHalfWay(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "docker.sock")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/_ping") {
			w.Header().Set("Api-Version", "1.41")
			return
		}
		w.Header().Set("Content-Length", "1000")
		_, _ = w.Write([]byte("[{"))
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() {
		server.Close()
		<-served
	}()
	c, err := Connect(client.WithHost("unix://" + socket))
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Nodes(t.Context(), alpha.name, api.RoleData)
	want := "list the nodes of stack lctest-alpha: Docker stopped answering (unexpected EOF); start it with `systemctl start docker`, " +
		"or with `dockerd` if there is no systemd, then run the command again; it continues where it stopped"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// backupStore starts the backup store of these main nodes, and returns its container.
func backupStore(t *testing.T, c *Cloud, mains Group) Node {
	t.Helper()
	c.Supervisor = builtSupervisor(t)
	c.Want(mains)
	if err := c.StoreBackups(t.Context(), mains.Stack, api.BackupSpec{Keep: 2}); err != nil {
		t.Fatal(err)
	}
	store, err := c.findHelper(t.Context(), mains.Stack, roleBackups)
	if err != nil || !store.running() {
		t.Fatalf("the backup store is %+v, %v", store, err)
	}
	return Node{ID: store.id}
}
