package backupcmd_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/ops/etcdrestore"
	"devctl/stacks"
	"devctl/test/program"
)

// fakeSnapshots are the snapshots and the main nodes of a stack.
type fakeSnapshots struct {
	infos   []snapshot.Info
	content []byte
	mains   []string
	running int
	calls   *[]string
}

func (f *fakeSnapshots) List(context.Context, *stacks.Spec) ([]snapshot.Info, error) {
	return f.infos, nil
}

func (f *fakeSnapshots) Read(_ context.Context, _, _ string, use func(io.Reader) error) error {
	return use(bytes.NewReader(f.content))
}

func (f *fakeSnapshots) Latest(context.Context, string) (*snapshot.Latest, error) { return nil, nil }

func (f *fakeSnapshots) MainNodes(context.Context, string) ([]string, int, error) {
	return f.mains, f.running, nil
}

func (f *fakeSnapshots) RemoveMainNodes(context.Context, string) error {
	*f.calls = append(*f.calls, "remove main nodes")
	return nil
}

// snapshotContent returns data that looks like a snapshot.
func snapshotContent() []byte {
	database := bytes.Repeat([]byte("etcd"), 256)
	sum := sha256.Sum256(database)
	return append(database, sum[:]...)
}

// etcdWorld returns a stack with two snapshots that has lost all of its main nodes. A script replaces etcdutl.
func etcdWorld(t *testing.T) (*clitest.World, *fakeSnapshots, map[string]string) {
	t.Helper()
	w := clitest.NewWorld(t)
	content := snapshotContent()
	f := &fakeSnapshots{content: content, calls: &w.Env.Calls}
	for i, age := range []time.Duration{time.Minute, time.Hour} {
		at := clitest.Time.Add(-age)
		f.infos = append(f.infos, snapshot.Info{
			Name: at.Format("20060102T150405.000Z"), Time: at, Revision: int64(100 - i), Size: int64(len(content)), SHA256: fmt.Sprintf("%x", sha256.Sum256(content)),
		})
	}
	w.Local.Snapshots, w.Local.Restorer = f.List, f
	w.Environ["DEVCTL_BIN_DIR"] = t.TempDir()
	script := `#!/bin/sh
for a; do case $a in --data-dir=*) dir=${a#*=};; esac; done
mkdir -p "$dir/member" && cp "$3" "$dir/member/db" && echo "$@" >"$dir/args"
`
	if err := program.Write(filepath.Join(w.Environ["DEVCTL_BIN_DIR"], "etcdutl"), script); err != nil {
		t.Fatal(err)
	}
	handed := map[string]string{}
	w.Fake.Revive = func(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (session.Environment, error) {
		w.Env.Calls = append(w.Env.Calls, "revive")
		w.Env.OnRun = func(ctx context.Context) {
			for _, m := range spec.Mains() {
				r, err := data(ctx, api.Identity{Name: m.Name})
				if err != nil {
					t.Error(err)
					return
				}
				text, err := io.ReadAll(r)
				if err := errors.Join(err, r.Close()); err != nil {
					t.Error(err)
				}
				handed[m.Name] = string(text)
			}
		}
		return w.Env, nil
	}
	old, st := clitest.Status(), clitest.Status() // this machine's clock is ahead of both
	for i := range st.Nodes {
		st.Nodes[i].LastHeartbeat = clitest.Time.Add(-time.Second)
	}
	w.Cluster.Failures = []error{errors.New("nobody answers")}
	w.Cluster.Statuses = []api.Status{old, st}
	return w, f, handed
}

func TestSnapshotList(t *testing.T) {
	t.Parallel()
	w, f, _ := etcdWorld(t)
	clitest.Golden(t, "etcd/list.txt", w.Run("etcd", "snapshot", "list").Want(t, 0).Out)
	clitest.Golden(t, "etcd/list.json", w.Run("etcd", "snapshot", "list", "-o", "json").Want(t, 0).Out)
	f.infos = nil
	if got := w.Run("etcd", "snapshot", "list").Want(t, 0).Out; got != "There is no snapshot of stack local.\n" {
		t.Errorf("without any: %q", got)
	}
}

func TestSnapshotSave(t *testing.T) {
	t.Parallel()
	w, f, _ := etcdWorld(t)
	w.Cluster.SnapshotData = snapshotContent()
	file := filepath.Join(t.TempDir(), "kept.db")
	w.Run("etcd", "snapshot", "save", file).Want(t, 0, "at revision 42 to "+file+". It contains passwords")
	w.Run("etcd", "snapshot", "save").Want(t, 0, "20261121T120000.000Z.db")
	for _, path := range []string{file, filepath.Join(w.Environ["DEVCTL_HOME"], "snapshots", "local", "20261121T120000.000Z.db")} {
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}
	f.infos = nil
	if out := w.Run("etcd", "snapshot", "list").Want(t, 0).Out; !strings.Contains(out, "20261121T120000.000Z  0s   2 KiB  42 ") {
		t.Errorf("the saved one is not listed:\n%s", out)
	}

	damaged := filepath.Join(t.TempDir(), "damaged.db")
	w.Cluster.SnapshotData[7]++
	w.Run("etcd", "snapshot", "save", damaged).Want(t, 1, "it is damaged: its hash does not match its content")
	if _, err := os.Stat(damaged); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a damaged snapshot was kept: %v", err)
	}
	w.Cluster.SnapshotData = nil
	w.Run("etcd", "snapshot", "save").Want(t, 1, "etcd has no quorum", "next: devctl status shows whether etcd has a quorum")
}

// snapshotOf returns a snapshot that only contains the deployment of a stack.
func snapshotOf(t *testing.T, stack string) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot.db")
	db, err := bbolt.Open(file, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		history, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		value, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(api.DeploymentKey), Value: fmt.Appendf(nil, `{"stack": %q}`, stack)})
		return errors.Join(err, history.Put([]byte("revision"), value))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	database, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(database)
	return append(database, sum[:]...)
}

// hold replaces the content of all snapshots.
func (f *fakeSnapshots) hold(content []byte) {
	f.content = content
	for i := range f.infos {
		f.infos[i].SHA256 = fmt.Sprintf("%x", sha256.Sum256(content))
	}
}

// restoreWorld is etcdWorld with snapshots that a restore can read.
func restoreWorld(t *testing.T) (*clitest.World, *fakeSnapshots, map[string]string) {
	t.Helper()
	w, f, handed := etcdWorld(t)
	f.hold(snapshotOf(t, "local"))
	return w, f, handed
}

func TestRestore(t *testing.T) {
	t.Parallel()
	w, _, handed := restoreWorld(t)
	w.Run("etcd", "snapshot", "restore", "--latest", "--yes").Want(t, 0,
		"Restored the main nodes of stack local from snapshot 20261121T115900.000Z: 8 nodes, 3 Redis shards, deployment ")
	if got := strings.Join(w.Env.Calls, ", "); got != "revive, remove main nodes, up" {
		t.Errorf("it did: %s", got)
	}
	if len(handed) != 3 || handed["main-1"] == "" || handed["main-1"] == handed["main-2"] {
		t.Errorf("%d main nodes were given data", len(handed))
	}
	left, err := filepath.Glob(filepath.Join(w.Environ["DEVCTL_HOME"], "restore-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("what holds secrets is left: %v, %v", left, err)
	}
}

func TestRestoreOfAFile(t *testing.T) {
	t.Parallel()
	w, f, handed := restoreWorld(t)
	f.infos = nil
	file := filepath.Join(t.TempDir(), "mine.db")
	if err := os.WriteFile(file, f.content, 0o600); err != nil {
		t.Fatal(err)
	}
	w.Run("etcd", "snapshot", "restore", file, "--yes").Want(t, 0, "from snapshot "+file)
	if len(handed) != 3 {
		t.Errorf("%d main nodes were given data", len(handed))
	}
}

func TestRestoreIsRefused(t *testing.T) {
	t.Parallel()
	foreign := snapshotOf(t, "alpha")
	for name, tc := range map[string]struct {
		args   []string
		change func(*clitest.World, *fakeSnapshots)
		code   int
		want   []string
	}{
		"nothing named":        {[]string{"--yes"}, nil, 2, []string{"give either the name or file of a snapshot, or --latest"}},
		"too much named":       {[]string{"--latest", "x", "--yes"}, nil, 2, []string{"give either the name or file of a snapshot, or --latest"}},
		"nobody to ask":        {[]string{"--latest"}, nil, 2, []string{"use --yes"}},
		"an unknown name":      {[]string{"nonesuch", "--yes"}, nil, 1, []string{`"nonesuch" is neither the name of a snapshot of stack "local" nor a file`, "next: devctl etcd snapshot list"}},
		"another stack forced": {[]string{"--latest", "--yes", "--force", "beta"}, nil, 2, []string{`--force names stack "beta", and this is stack "local": nothing was changed`}},
		"no snapshot": {[]string{"--latest", "--yes"}, func(_ *clitest.World, f *fakeSnapshots) { f.infos = nil }, 1,
			[]string{`there is no snapshot of stack "local"`}},
		"a quorum runs": {[]string{"--latest", "--yes"}, func(_ *clitest.World, f *fakeSnapshots) { f.mains, f.running = []string{"main-1", "main-2"}, 2 }, 1,
			[]string{`nothing was restored, because stack "local" is not lost: 2 of 3 main nodes run, which is a quorum`, "--force local deletes the running ones"}},
		"a quorum answers": {[]string{"--latest", "--yes"}, func(w *clitest.World, f *fakeSnapshots) {
			f.mains, f.running = []string{"main-1"}, 1
			w.Cluster.Failures = nil
		}, 1, []string{"a quorum of its main nodes answers"}},
		"not what it was": {[]string{"--latest", "--yes"}, func(_ *clitest.World, f *fakeSnapshots) { f.infos[0].SHA256 = strings.Repeat("0", 64) }, 1,
			[]string{"snapshot 20261121T115900.000Z is damaged: its SHA-256 is "}},
		"of another stack": {[]string{"--latest", "--yes"}, func(_ *clitest.World, f *fakeSnapshots) { f.hold(foreign) }, 1, []string{`the snapshot is of stack "alpha"`}},
		"damaged":          {[]string{"--latest", "--yes"}, func(_ *clitest.World, f *fakeSnapshots) { f.content[3]++ }, 1, []string{"it is damaged"}},
		"etcdutl fails": {[]string{"--latest", "--yes"}, func(w *clitest.World, _ *fakeSnapshots) {
			_ = program.Write(filepath.Join(w.Environ["DEVCTL_BIN_DIR"], "etcdutl"), "#!/bin/sh\necho no space left >&2; exit 3\n")
		}, 1, []string{"create the data of etcd member main-1: etcdutl: exit status 3: no space left\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, f, _ := restoreWorld(t)
			if tc.change != nil {
				tc.change(w, f)
			}
			w.Run(append([]string{"etcd", "snapshot", "restore"}, tc.args...)...).Want(t, tc.code, tc.want...)
			if len(w.Env.Calls) > 0 {
				t.Errorf("it did: %v", w.Env.Calls)
			}
		})
	}
}

func TestRestoreByForce(t *testing.T) {
	t.Parallel()
	w, f, _ := restoreWorld(t)
	f.mains, f.running = []string{"main-1", "main-2", "main-3"}, 3
	w.Run("etcd", "snapshot", "restore", "--latest", "--yes", "--force", "local").Want(t, 0, "Restored the main nodes")
}

func TestInterruptedRestore(t *testing.T) {
	t.Parallel()
	w, _, _ := restoreWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	revive := w.Fake.Revive
	w.Fake.Revive = func(c context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (session.Environment, error) {
		env, err := revive(c, spec, data)
		w.Env.OnRun = func(context.Context) { cancel() }
		return env, err
	}
	w.RunContext(ctx, "etcd", "snapshot", "restore", "--latest", "--yes").Want(t, 130,
		"next: devctl etcd snapshot restore 20261121T115900.000Z continues where it stopped")
}
