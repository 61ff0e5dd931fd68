package deploycmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/test/program"
)

const (
	oldVolume     = `{services: {db: {image: "db:1", volumes: ["db:/data"]}}, volumes: {db: }}`
	renamedVolume = `{services: {mariadb: {image: "db:1", volumes: ["mariadb:/data"]}}, volumes: {mariadb: }}`
	leftVolume    = "Without db, no service uses the volume db, which keeps its data. " +
		"To keep the data, write `mariadb: {name: db}` under volumes."
)

// newWorker lets up change a machine before it deploys.
var newWorker = []engine.Event{clitest.Event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}

// eachWay runs a test for each way to deploy a project. Its stack runs a Compose file.
func eachWay(t *testing.T, file string, test func(t *testing.T, w *clitest.World, command []string)) {
	for _, way := range []string{"deploy", "deploy --yes", "up --yes", "access"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			w.Environ["DEVCTL_PASSPHRASE"] = "of the team"
			w.DeployFile(file)
			w.Env.PreviewEvents = newWorker

			command := strings.Fields(way)
			if way == "access" {
				command = []string{"--access", grant(w), "deploy"}
			}
			test(t, w, slices.Clip(command))
		})
	}
}

func grant(w *clitest.World) string {
	file := filepath.Join(w.T.TempDir(), "ci.json")
	w.Run("access", "grant", "ci", "--role", "operator", "--file", file).Want(w.T, 0)
	return file
}

// wantUntouched checks that nothing was changed since the first deployment.
func wantUntouched(t *testing.T, w *clitest.World) {
	t.Helper()
	if len(w.Cluster.Deploys) != 1 || len(w.Cluster.Own) > 0 || slices.Contains(w.Env.Calls, "up") {
		t.Fatalf("the stack has changed: %v", w.Env.Calls)
	}
}

func TestRenamedVolumeStops(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		w.Write("stacks/team.yaml", renamedVolume)
		w.Run(append(command, "--quiet")...).Want(t, 1, leftVolume, "--allow-data-loss")
		wantUntouched(t, w)
		w.Run(append(command, "--allow-data-loss")...).Want(t, 0, "- db: removed\n", "+ mariadb: new service", leftVolume)
	})
}

func TestTheOfferedLineKeepsTheData(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		w.Write("stacks/team.yaml", strings.Replace(renamedVolume, "{mariadb: }", "{mariadb: {name: db}}", 1))
		w.Run(command...).Want(t, 0, "volumes db:/data")
	})
}

func TestATerminalAsksOnce(t *testing.T) {
	t.Parallel()
	for command, question := range map[string]string{"deploy": "Deploy without this data?", "up": "Make these changes"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			w.DeployFile(oldVolume)
			w.Write("stacks/team.yaml", renamedVolume)
			w.Terminal("").Run(command).Want(t, 130, "`mariadb: {name: db}`", question)
			wantUntouched(t, w)

			said := w.Terminal("y").Run(command).Want(t, 0).Err
			if strings.Count(said, "[y/N]") != 1 || strings.Count(said, "db: removed") != 1 {
				t.Errorf("it repeats itself:\n%s", said)
			}
		})
	}
}

func TestCIConfirmsALoss(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(oldVolume)
	w.Write("stacks/team.yaml", renamedVolume)
	plan := filepath.Join(t.TempDir(), "plan.json")
	clitest.WantWords(t, w.Run("preview", "--save-plan", plan, "-o", "markdown").Want(t, 0).Out, "mariadb: {name: db}")
	w.Run("up", "--plan", plan).Want(t, 0, leftVolume)

	w.Write("stacks/team.yaml", oldVolume)
	w.Environ["DEVCTL_ALLOW_DATA_LOSS"] = "false"
	w.Run("deploy").Want(t, 1, "DEVCTL_ALLOW_DATA_LOSS=mariadb)")
	w.Environ["DEVCTL_ALLOW_DATA_LOSS"] = "true"
	w.Run("deploy").Want(t, 0)
}

func TestRenamedVolumeOfAnApp(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:services: [team.yaml]\n  devctl:apps: [wiki]\n")
	w.DeployFile(`services: {web: {image: "shop:1"}}`)
	access := grant(w)
	dir := t.TempDir()
	deploy := func(file string) clitest.Result {
		if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(file), 0o644); err != nil {
			t.Fatal(err)
		}
		return w.Run("-C", dir, "--access", access, "--app", "wiki", "deploy")
	}

	deploy(oldVolume).Want(t, 0, "+ wiki-db: new service")
	running := w.Cluster.Desired
	running.Services = running.Apps.Merge("wiki", w.Cluster.Own[0].Services, running.Services)
	deploy(renamedVolume).Want(t, 1, "write `mariadb: {name: wiki.db}` under volumes")
	deploy(strings.Replace(renamedVolume, "{mariadb: }", "{mariadb: {name: wiki.db}}", 1)).Want(t, 0, "volumes wiki.db:/data")
}

// commit commits the project, and returns what a deployment would tell of it.
func commit(w *clitest.World, date string) api.Commit {
	git := func(args ...string) string {
		return program.Must(w.T, "env", append([]string{"GIT_COMMITTER_DATE=" + date, "git", "-C", w.Dir,
			"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	}
	git("init")
	git("commit", "--allow-empty", "--message="+date)
	when, _ := time.Parse(time.RFC3339, date) // git has accepted it
	return api.Commit{Hash: strings.TrimSpace(git("rev-parse", "HEAD")), Time: when}
}

// lastCheckout returns what the last deployment has told of its files.
func lastCheckout(w *clitest.World) api.Checkout {
	if own := w.Cluster.Own; len(own) > 0 {
		return *own[len(own)-1].Checkout
	}
	return *w.Cluster.Deploys[len(w.Cluster.Deploys)-1].Checkout
}

func TestOlderCommitStops(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		first := commit(w, "2026-01-01T12:00:00Z")
		second := commit(w, "2026-01-02T12:00:00Z")
		program.Must(t, "git", "-C", w.Dir, "checkout", first.Hash)
		w.Cluster.Checkout = api.Checkout{Commit: second, Colleague: "bob on laptop"}

		newer := "runs the newer commit " + second.String() + ", deployed by bob on laptop"
		w.Run(command...).Want(t, 1, newer, "git pull", " rollback", "--allow-older")
		w.Run("deploy", "--preview").Want(t, 0, newer, "would stop")
		wantUntouched(t, w)

		w.Run(append(command, "--allow-older")...).Want(t, 0)
		if sent := lastCheckout(w).Commit; sent.Hash != first.Hash || !sent.Time.Equal(first.Time) {
			t.Errorf("the stack learns of commit %+v", sent)
		}
	})
}

func TestReplacedWorkOfAColleagueIsNamed(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(oldVolume)
	head := commit(w, "2026-01-02T12:00:00Z")
	head.Dirty = true

	w.Cluster.Checkout = api.Checkout{Commit: head, Colleague: "bob"}
	w.Run("deploy").Want(t, 0, "warning: this replaces the uncommitted changes that bob")

	w.Cluster.Checkout.Colleague = ""
	if said := w.Run("deploy").Want(t, 0).Err; strings.Contains(said, "warning") {
		t.Errorf("it warns of the user's own work:\n%s", said)
	}
}

func TestOlderSecretStops(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		deployed func(own time.Time) map[string]time.Time
		undone   string
	}{
		"the same": {deployed: func(own time.Time) map[string]time.Time { return map[string]time.Time{"KEY": own} }},
		"changed here": {deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own.Add(-time.Hour)}
		}},
		"deleted here": {deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own, "DELETED": own}
		}},
		"deleted here, and changed by a colleague": {undone: "DELETED", deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own, "DELETED": own.Add(time.Second)}
		}},
		"added by a colleague before this clone": {undone: "OTHER", deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own, "OTHER": own.Add(-time.Hour)}
		}},
		"changed by a colleague": {undone: "KEY", deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own.Add(time.Second)}
		}},
		"added by a colleague": {undone: "OTHER", deployed: func(own time.Time) map[string]time.Time {
			return map[string]time.Time{"KEY": own, "OTHER": time.Now().Add(time.Hour)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			w.Environ["DEVCTL_PASSPHRASE"] = "of the team"
			w.Session.Streams.In = strings.NewReader("the old value")
			w.Run("secrets", "set", "KEY").Want(t, 0)
			w.Session.Streams.In = strings.NewReader("no longer needed")
			w.Run("secrets", "set", "DELETED").Want(t, 0)
			w.Run("secrets", "delete", "DELETED").Want(t, 0)
			w.DeployFile(`services: {web: {image: "shop:1", environment: {KEY: "${KEY}"}}}`)
			w.Cluster.Checkout.Secrets = tc.deployed(lastCheckout(w).Secrets["KEY"])

			if tc.undone == "" {
				w.Run("deploy").Want(t, 0)
				return
			}
			w.Run("deploy", "--yes").Want(t, 1, "runs a newer value of "+tc.undone+",", "Pulumi.local.secrets", "--allow-older")
			w.Env.PreviewEvents = newWorker
			w.Run("up", "--yes").Want(t, 1, "runs a newer value of "+tc.undone+",")
			wantUntouched(t, w)
			w.Run("deploy", "--allow-older").Want(t, 0)
		})
	}
}

func TestDeployOnlyNamesWhatChanges(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	const file = `services: {web: {image: "shop:1", logging: {driver: local}, environment: {MODE: a, TOKEN: "${TOKEN}"}}, db: {image: "db:1"}}`
	w.DeployFile(file)
	w.Write("stacks/team.yaml", "\n"+strings.Replace(file, "MODE: a", "MODE: b", 1))
	w.Fake.Environ = func() []string { return []string{"TOKEN=another"} }

	w.Cluster.Changed = true
	w.Cluster.Statuses = nil
	for _, outdated := range []int{1, 0} {
		st := clitest.Status()
		st.Settled = outdated == 0
		st.Services = []api.ServiceStatus{{Name: "db", Instances: 1, Ready: 1}, {Name: "web", Instances: 1, Ready: 1, Outdated: outdated}}
		w.Cluster.Statuses = append(w.Cluster.Statuses, st)
	}
	clitest.Golden(t, "deploy-change.log", w.Run("deploy").Want(t, 0).Err)

	w.Run("deploy", "--verbose").Want(t, 0, "logging: has no effect")
	w.Run("config", "check").Want(t, 0, "logging: has no effect")
	w.Write("stacks/team.yaml", strings.Replace(file, `"db:1"`, `"db:1", logging: {driver: local}`, 1))
	if said := w.Run("deploy").Want(t, 0, "services.db.logging").Err; strings.Contains(said, "services.web.logging") {
		t.Errorf("a note is repeated:\n%s", said)
	}
}
