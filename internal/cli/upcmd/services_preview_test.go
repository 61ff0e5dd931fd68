package upcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/planview"
	"devctl/internal/engine"
	"devctl/stacks"
)

func TestPortsOfImages(t *testing.T) {
	t.Parallel()
	const file = `services:
  db: {build: ./web}
  job: {image: "store:1", restart: "no"}
  own: {image: "store:1", expose: [80]}
  store: {image: "store:1"}
`
	w, store := clitest.WithServices(t)
	store.Exposed = []int{5432}
	preview := func() string { return w.Run("deploy", "--preview").Want(t, 0).Out }
	w.Write("stacks/team.yaml", file)
	clitest.WantWords(t, preview(), "The ports of db, store:")
	if len(store.Built)+len(store.Pulled) > 0 {
		t.Errorf("the preview built %v and pulled %v", store.Built, store.Pulled)
	}
	w.DeployFile(file)
	var got [][]api.ServicePort
	for _, s := range w.Cluster.Desired.Services {
		got = append(got, s.Ports)
	}
	if d := cmp.Diff([][]api.ServicePort{{{Target: 5432}}, nil, {{Target: 80}}, {{Target: 5432}}}, got); d != "" {
		t.Errorf("ports (-want +got):\n%s", d)
	}
	clitest.WantWords(t, preview(), "No changes")
	delete(store.Ids, w.Cluster.Desired.Services[0].Image) // as on another machine
	clitest.WantWords(t, preview(), "No changes")
	delete(store.Ids, "store:1")
	clitest.WantWords(t, preview(), "No changes")
	w.Write("stacks/team.yaml", strings.ReplaceAll(file, "store:1", "store:2"))
	clitest.WantWords(t, preview(), "Which image store gets: only Docker reaches the registry")
}

func TestPreviewOfServices(t *testing.T) {
	t.Parallel()
	const file = `services:
  clean: {image: "store:1", environment: {DAYS: "7", TOKEN: "${TOKEN}"}, x-devctl: {schedule: "0 3 * * *"}}
  redis: {image: "store:1", expose: [80], depends_on: [], x-devctl: {check: {url: "http://localhost/", interval: 5s}}}
  web: {image: "store:1", expose: [80], environment: {COLOUR: green}, deploy: {update_config: {order: start-first}}}
`
	w, _ := clitest.WithServices(t)
	w.DeployFile(file)
	for change, want := range map[[2]string][]string{
		{"green", "blue"}: {"-COLOUR=green", "+COLOUR=blue", "1. update services-proxy on worker-1: haproxy.cfg, instances.json, routes.json, network.json changed", "3. start app-web-1-", "replaces app-web-1-"},
		{"0 3", "0 4"}:    {"service clean", "0 3 * * *", "0 4 * * *"},
		{`"7"`, `"8"`}:    {`+DAYS: "8"`},
		{"5s", "9s"}:      {"service redis", "5s → 9s", "1. update app-redis-1 on worker-1"},
		{"[]", "[web]"}:   {"depends_on.web: (none) → service_started"},
	} {
		w.Write("stacks/team.yaml", strings.Replace(file, change[0], change[1], 1))
		for _, format := range []string{"text", "markdown"} {
			out := w.Run("deploy", "--preview", "--verbose", "-o", format).Want(t, 0).Out
			clitest.WantWords(t, out, want...)
			if strings.Contains(out, "geheim") || strings.Contains(out, "Redis instances restart") {
				t.Errorf("the preview is\n%s", out)
			}
		}
	}
}

func TestPreviewOfNewServices(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/team.yaml", `services:
  clean: {image: "store:1", x-devctl: {schedule: "0 3 * * *"}}
  web:
    image: "store:1"
    ports: ["8000:80"]
    environment: {COLOUR: green, TOKEN: "${TOKEN}"}
    secrets: [token]
    healthcheck: {test: [CMD, check], interval: 5s}
secrets:
  token: {environment: TOKEN}
`)
	for _, format := range []string{"text", "markdown", "json"} {
		out := w.Run("deploy", "--preview", "--verbose", "-o", format).Want(t, 0).Out
		clitest.WantWords(t, out, "0 3 * * *", "published: 8000", "+COLOUR: green", "+TOKEN: ${secret:", "/run/secrets/token", "interval 5s")
		if strings.Contains(out, "geheim") {
			t.Errorf("the preview shows a secret:\n%s", out)
		}
	}
}

// TestDeployWithOtherImages checks that no Redis restarts with an image that its node lacks.
func TestDeployWithOtherImages(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(`services: {web: {image: "store:1"}}`)
	w.Cluster.Desired.Images.Redis += "-older"
	w.Run("deploy").Want(t, 1, "nothing was changed", "the nodes need new images", "next: devctl up")
	w.Run("up", "--yes").Want(t, 0)
}

func TestServerThatCountsAsATask(t *testing.T) {
	t.Parallel()
	w, store := clitest.WithServices(t)
	store.Exposed, w.Cluster.Statuses = []int{6379}, []api.Status{clitest.Status()}
	w.Write("stacks/team.yaml", `services: {cache: {image: "store:1", restart: on-failure}, job: {image: "store:1", restart: "no", command: ls}}`)
	if r := w.Run("deploy").Want(t, 0, "devctl waits until cache ends, but its image exposes port 6379"); strings.Contains(r.Err, "until job ends") {
		t.Errorf("it warns of a task with a command:\n%s", r.Err)
	}
}

func TestIncompatibleControllers(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"deploy --preview", "up --yes"} {
		w := clitest.NewWorld(t)
		w.Env.PreviewEvents = []engine.Event{clitest.Event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		w.Cluster.Deaf = api.CheckVersion("the controller", "0.1.0", "devctl", "1.0.0")
		w.Run(strings.Fields(command)...).Want(t, 1, "these versions are not compatible", "Upgrade the controller")
		if slices.Contains(w.Env.Calls, "up") || len(w.Cluster.Deploys) > 0 {
			t.Errorf("%s changed the stack: %v", command, w.Env.Calls)
		}
	}
}

// TestSettingThatControllersDoNotKnow checks that a cloud's machines do not change for a deployment that would be refused. A local
// stack gets new main nodes first.
func TestSettingThatControllersDoNotKnow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		world      func(*testing.T) *clitest.World
		command    string
		next       string
		provisions bool
	}{
		{clitest.NewAWSWorld, "preview", "remove the setting and run devctl -s prod up", false},
		{clitest.NewAWSWorld, "up --yes", "remove the setting and run devctl -s prod up", false},
		{clitest.NewWorld, "deploy", "devctl up replaces the main nodes first", false},
		{clitest.NewWorld, "up --yes", "devctl up replaces the main nodes first", true},
	} {
		w := c.world(t)
		w.Env.PreviewEvents = []engine.Event{clitest.Event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		w.Cluster.Refuse = &api.Error{Status: 400, Code: api.ErrorUnknownField, Field: "gpus"}
		w.Run(strings.Fields(c.command)...).Want(t, 1, `runs an older devctl, which does not know the setting "gpus"`, c.next)
		if slices.Contains(w.Env.Calls, "up") != c.provisions {
			t.Errorf("%s has called the engine for %v", c.command, w.Env.Calls)
		}
	}
}

// TestRecordedDeployment checks what an offline preview compares with.
func TestRecordedDeployment(t *testing.T) {
	t.Parallel()
	const file = `services:
  web: {image: "store:1", environment: {COLOUR: green, TOKEN: "${TOKEN}"}, secrets: [made, read]}
secrets:
  made: {external: true}
  read: {external: true, x-devctl: {command: [echo, geheim]}}
`
	w, store := clitest.WithServices(t)
	store.Exposed = []int{80}
	preview := func() string {
		own := w.Session.Services()
		own.Images = nil // there is no Docker
		found := own.RedeployRecorded(t.Context(), w.Spec("local"), clitest.Images().Deployed(), func() (*stacks.Outputs, error) { return w.Session.Outputs(t.Context(), "local") })
		return strings.Join(planview.New(planview.Input{Deployment: (*planview.Deployment)(&found)}).Lines(w.Session.OutStyle()), "\n")
	}
	w.DeployFile(file)
	clitest.WantWords(t, preview(), "No changes", "since the last deployment from this machine", "no command ran")
	w.Write("stacks/team.yaml", strings.Replace(file, "green", "blue", 1))
	w.Fake.Environ = func() []string { return []string{"TOKEN=neu"} }
	clitest.WantWords(t, preview(), "+COLOUR=blue", "+TOKEN=${secret:")

	record, _ := w.Session.Record("local")
	text, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range w.Cluster.Deploys[0].Secrets {
		if strings.Contains(string(text), value) {
			t.Errorf("the record contains the secret %s", name)
		}
	}
	w.Run("destroy", "--yes").Want(t, 0)
	if _, err := os.Stat(record); !os.IsNotExist(err) {
		t.Errorf("the record after destroy: %v", err)
	}
}

// TestPreviewHidesSecretsInServices checks a password of the stack in a command, and a config that other users cannot read.
func TestPreviewHidesSecretsInServices(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	password := clitest.Outputs().Secrets[api.SecretRedisApp]
	w.DeployFile("services: {web: {image: 'store:1'}}")
	w.Write("stacks/app.ini", "password=in-a-config")
	if err := os.Chmod(filepath.Join(w.Dir, "stacks/app.ini"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.Write("stacks/team.yaml", "services: {web: {image: 'store:1', command: [serve, "+password+"], configs: [app]}}\nconfigs: {app: {file: app.ini}}")
	out := w.Run("deploy", "--preview", "--verbose").Want(t, 0).Out
	if clitest.WantWords(t, out, "serve"); strings.Contains(out, password) || strings.Contains(out, "in-a-config") {
		t.Errorf("the preview is\n%s", out)
	}
}

func TestStackOfAnotherProject(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(clitest.TeamFile)
	if r := w.Run("deploy").Want(t, 0); strings.Contains(r.Err, "last deployed") {
		t.Errorf("in the same folder:\n%s", r.Err)
	}
	other := t.TempDir()
	if err := os.CopyFS(other, os.DirFS(w.Dir)); err != nil {
		t.Fatal(err)
	}
	w.Terminal("no").Run("destroy", "-C", other).Want(t, 130, "warning: stack local was last deployed from DIR,")
}
