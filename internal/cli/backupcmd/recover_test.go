package backupcmd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
)

const lostKey = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// lostWorld returns a lost stack with services, and the command that recovers it. Its only backup is in the place, and has three keys.
func lostWorld(t *testing.T, to backup.Store, change func(*clitest.World, *backup.Info)) (*clitest.World, []string) {
	t.Helper()
	w, _ := clitest.WithServices(t)
	w.Write("lost.key", lostKey+"\n")
	w.Cluster.Statuses, w.Cluster.Shards = []api.Status{clitest.Status()}, []string{redisFile("a", "b", "c")}
	info := backup.Info{Name: backup.Name(clitest.Time), Time: clitest.Time}
	file, err := to.Write(t.Context(), info.Name, 0, strings.NewReader(w.Cluster.Shards[0]))
	sealed, unsealed := backup.Seal(lostKey, map[string]string{api.SecretServiceKey: clitest.Outputs().VaultKey()})
	if info.Shards, info.Secrets = []backup.File{file}, sealed; change != nil {
		change(w, &info)
	}
	if err := errors.Join(err, unsealed, to.Finish(t.Context(), info)); err != nil {
		t.Fatal(err)
	}
	return w, []string{"recover", "--key", filepath.Join(w.Dir, "lost.key"), "--yes"}
}

func TestRecoverFromAnotherCloud(t *testing.T) {
	t.Parallel()
	backups, _, serve := bucket(t, "s3://kept/prod")
	w, command := lostWorld(t, backups, nil)
	serve(w)
	var steps []string
	w.Cluster.OnDeploy = func() {
		req := w.Cluster.Deploys[len(w.Cluster.Deploys)-1]
		steps = append(steps, fmt.Sprintf("files=%d clients=%t services=%d backups=%t", len(w.Cluster.SentKeys),
			req.Secrets[api.SecretRedisApp] == "app-secret", len(req.Deployment.Services), req.Deployment.Backups.Recovering == ""))
	}
	w.Run(append(command, "--from", "digitalocean://fra1/kept/prod")...).Want(t, 0, "3 keys", "as in the lost stack", "Recovered stack local")
	want := []string{"files=0 clients=false services=0 backups=false", "files=1 clients=true services=0 backups=false", "files=1 clients=true services=2 backups=true"}
	if !slices.Equal(steps, want) || w.Cluster.Deploys[0].Secrets[api.SecretBackupKey] != lostKey {
		t.Errorf("the deployments are %q, or lack the key", steps)
	}
	w.Run("up", "--yes").Want(t, 0)
}

func TestRecoverWarnsOfOldDumps(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) { b.OldDumps = []string{"db"} })
	w.Run(append(command, "--from", dir)...).Want(t, 0, "files of db without a new dump")
}

func TestRecoverKeepsServicesStopped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) { b.Stopped = []string{"web"} })
	w.Run(append(command, "--from", dir)...).Want(t, 0, "Stopped services")
	var stopped []string
	for _, s := range w.Cluster.Deploys[len(w.Cluster.Deploys)-1].Deployment.Services {
		if s.Control.Stopped {
			stopped = append(stopped, s.Name)
		}
	}
	if !slices.Equal(stopped, []string{"web"}) {
		t.Errorf("the stopped services are %v", stopped)
	}
}

func TestRecoverRunsTheImagesOfTheBackup(t *testing.T) {
	t.Parallel()
	const built = "localhost/devctl-services/web:0123456789ab"
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) {
		b.Images = []backup.Image{{Service: "web", Ref: built, Origin: api.Origin{Sources: "older"}}}
	})
	store, _ := w.Fake.ImageStore("local")
	store.(*clitest.FakeImages).Ids[built] = "sha256:0123456789ab"
	w.Run(append(command, "--from", dir)...).Want(t, 0, "as at the backup: web", "the backup names no image")
	if web := w.Cluster.Deploys[len(w.Cluster.Deploys)-1].Deployment.Service("web"); web.Image != built {
		t.Errorf("web runs %s", web.Image)
	}
}

func TestRecoverWarnsOfANewSharedPassphrase(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		state         string
		exists, warns bool
	}{
		"a lost shared state": {"{backend: 'file:///srv/team'}", false, true},
		"a kept shared state": {"{backend: 'file:///srv/team'}", true, false},
		"a private state":     {"{}", false, false},
	} {
		dir := t.TempDir()
		w, _ := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) { b.Secrets = nil })
		w.Write("stacks/Pulumi.local.yaml", "config: {'devctl:provider': local, 'devctl:state': "+tc.state+"}")
		w.State.Present = tc.exists
		said := w.Run("recover", "--yes", "--from", dir).Want(t, 0).Err
		if strings.Contains(said, "the shared state gets the passphrase") != tc.warns {
			t.Errorf("%s: it says\n%s", name, said)
		}
	}
}

func TestRecoverContinues(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), nil)
	command = append(command, "--from", dir)
	w.Env.Present, w.Env.Fail = false, errors.New("the cloud has failed")
	w.Run(command...).Want(t, 1, "the cloud has failed")
	w.Env.Fail, w.Env.Leftover = nil, []string{"container main-1"}
	w.Run("up", "--yes").Want(t, 1, "is unfinished")
	w.Run("deploy").Want(t, 1, "is unfinished")
	w.Run(append(command, "20261120T120000.000Z")...).Want(t, 1, "may already have a part of backup 20261121T120000.000Z")
	w.Cluster.Statuses[0].Backups.Restore = &api.BackupTask{Backup: backup.Name(clitest.Time), Ended: clitest.Time}
	w.Run(command...).Want(t, 0, "Recovered stack local")
	if len(w.Cluster.SentKeys) > 0 {
		t.Errorf("complete shards were sent again: %v", w.Cluster.SentKeys)
	}
}

func TestRecoverIsRefused(t *testing.T) {
	t.Parallel()
	for want, tc := range map[string]struct {
		change func(*clitest.World, *backup.Info)
		remedy string // a flag
	}{
		"is damaged":            {func(_ *clitest.World, b *backup.Info) { b.Shards[0].SHA256 = "00" }, ""},
		"backup are damaged":    {func(_ *clitest.World, b *backup.Info) { b.Secrets.Data[0]++ }, "--new-secrets"},
		"find the key":          {func(w *clitest.World, _ *backup.Info) { w.Write("lost.key", strings.Repeat("A", 26)) }, "--new-secrets"},
		"lacks the volume data": {func(_ *clitest.World, b *backup.Info) { b.Missing = map[string]string{"volume data": "no answer"} }, "--partial"},
		"without the data of db": {func(w *clitest.World, _ *backup.Info) {
			w.Write("stacks/team.yaml", "services: {store: {image: 'store:1', volumes: ['db:/db']}}\nvolumes: {db: {}}")
		}, "--partial"},
		"set devctl:redis.shards": {func(w *clitest.World, _ *backup.Info) {
			w.Write("stacks/Pulumi.local.yaml", "config: {'devctl:provider': local, 'devctl:redis': {shards: 0}}")
		}, ""},
		"runs, so it is not lost": {func(w *clitest.World, _ *backup.Info) {
			w.Env.Leftover, w.Cluster.Desired = []string{"container main-1"}, &api.Deployment{}
		}, ""},
		"may have newer data": {func(w *clitest.World, _ *backup.Info) {
			w.Env.Leftover, w.Cluster.Deaf = []string{"volume worker-1"}, os.ErrDeadlineExceeded
		}, ""},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			w, command := lostWorld(t, backup.Dir(dir), tc.change)
			command = append(command, "--from", dir)
			if w.Run(command...).Want(t, 1, "nothing was changed", want); w.Touched() {
				t.Errorf("it did: %v", w.Env.Calls)
			}
			if tc.remedy != "" {
				w.Run(append(command, tc.remedy)...).Want(t, 0, "Recovered stack local")
			}
		})
	}
}

func TestRecoverWithoutAPlaceForTheCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), nil)
	command = append(command, "--from", dir)
	w.Write("stacks/Pulumi.local.yaml", `config: {'devctl:provider': local, 'devctl:redis': {shards: 0},
  'devctl:nodes': {worker: {min: 0, max: 0}}}`)
	w.Run(command...).Want(t, 1, "nothing was changed", "cannot run one", "--partial")
	w.Run(append(command, "--partial")...).Want(t, 0, "3 keys, left out", "Recovered stack local")
	if len(w.Cluster.SentKeys) > 0 {
		t.Errorf("shards were sent: %v", w.Cluster.SentKeys)
	}
}

func TestRecoverNamesTheNextCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), nil)
	w.Env.Leftover, w.Cluster.Deaf = []string{"volume worker-1"}, os.ErrDeadlineExceeded
	w.Run(append(command, "--from", dir)...).Want(t, 1, "if all its machines are gone", "devctl destroy", "then this command again")
}

func TestRecoverAsks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w, _ := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) { b.Secrets = nil })
	w.Run("recover", "--yes", "--from", "s3://kept/prod").Want(t, 2, "must be CLOUD://REGION/BUCKET/STACK")
	w.Run("recover", "--yes", "--key", filepath.Join(w.Dir, "Pulumi.yaml")).Want(t, 2, "is not a key for backups")
	w.Run("recover", "--yes").Want(t, 1, `there is no backup of stack "local"`)
	w.Terminal("n").Run("recover", "--from", dir).Want(t, 130, "clients and databases do not know them", "Make these changes")
	if slices.Contains(w.Env.Calls, "up") {
		t.Errorf("it did: %v", w.Env.Calls)
	}
	w.Run("up", "--yes").Want(t, 0)
}
