package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/planview"
	"devctl/internal/engine"
	"devctl/internal/kinds/plan"
	"devctl/stacks"
	"devctl/test/size"
)

// deployFile deploys a Compose file. The cluster then runs it.
func (w *world) deployFile(text string) {
	w.t.Helper()
	w.write("stacks/team.yaml", text)
	c := w.cluster
	c.statuses = []api.Status{testStatus()}
	c.onDeploy = func() {
		c.desired, c.assigned = &c.deploys[len(c.deploys)-1].Deployment, nil
		for _, op := range plan.Assignments(*c.desired, nil) {
			c.assigned = append(c.assigned, op.Assignment)
		}
	}
	w.run("deploy").want(w.t, 0)
}

// wantWords checks that a text contains the parts. It ignores spaces and line breaks.
func wantWords(t *testing.T, text string, parts ...string) {
	t.Helper()
	packed := strings.NewReplacer(" ", "", "\n", "").Replace
	for _, part := range parts {
		if !strings.Contains(packed(text), packed(part)) {
			t.Errorf("%q is missing:\n%s", part, text)
		}
	}
}

func TestPortsOfImages(t *testing.T) {
	t.Parallel()
	const file = `services:
  db: {build: ./web}
  job: {image: "store:1", restart: "no"}
  own: {image: "store:1", expose: [80]}
  store: {image: "store:1"}
`
	w, store := withServices(t)
	store.exposed = []int{5432}
	preview := func() string { return w.run("deploy", "--preview").want(t, 0).out }
	w.write("stacks/team.yaml", file)
	wantWords(t, preview(), "The ports of db, store:")
	if len(store.built)+len(store.pulled) > 0 {
		t.Errorf("the preview built %v and pulled %v", store.built, store.pulled)
	}
	w.deployFile(file)
	var got [][]api.ServicePort
	for _, s := range w.cluster.desired.Services {
		got = append(got, s.Ports)
	}
	if d := cmp.Diff([][]api.ServicePort{{{Target: 5432}}, nil, {{Target: 80}}, {{Target: 5432}}}, got); d != "" {
		t.Errorf("ports (-want +got):\n%s", d)
	}
	wantWords(t, preview(), "No changes")
	delete(store.ids, w.cluster.desired.Services[0].Image) // as on another machine
	wantWords(t, preview(), "No changes")
	delete(store.ids, "store:1")
	wantWords(t, preview(), "No changes")
	w.write("stacks/team.yaml", strings.ReplaceAll(file, "store:1", "store:2"))
	wantWords(t, preview(), "Which image store gets: only Docker reaches the registry")
}

func TestPreviewOfServices(t *testing.T) {
	t.Parallel()
	const file = `services:
  clean: {image: "store:1", environment: {DAYS: "7", TOKEN: "${TOKEN}"}, x-devctl: {schedule: "0 3 * * *"}}
  redis: {image: "store:1", expose: [80], depends_on: [], x-devctl: {check: {url: "http://localhost/", interval: 5s}}}
  web: {image: "store:1", expose: [80], environment: {COLOUR: green}, deploy: {update_config: {order: start-first}}}
`
	w, _ := withServices(t)
	w.deployFile(file)
	for change, want := range map[[2]string][]string{
		{"green", "blue"}: {"-COLOUR=green", "+COLOUR=blue", "1. update services-proxy on worker-1: haproxy.cfg changed", "3. start app-web-1-", "replaces app-web-1-"},
		{"0 3", "0 4"}:    {"service clean", "0 3 * * *", "0 4 * * *"},
		{`"7"`, `"8"`}:    {`+DAYS: "8"`},
		{"5s", "9s"}:      {"service redis", "5s → 9s", "1. update app-redis-1 on worker-1"},
		{"[]", "[web]"}:   {"depends_on.web: (none) → service_started"},
	} {
		w.write("stacks/team.yaml", strings.Replace(file, change[0], change[1], 1))
		for _, format := range []string{"text", "markdown"} {
			out := w.run("deploy", "--preview", "-o", format).want(t, 0).out
			wantWords(t, out, want...)
			if strings.Contains(out, "geheim") || strings.Contains(out, "Redis instances restart") {
				t.Errorf("the preview is\n%s", out)
			}
		}
	}
}

func TestPreviewOfNewServices(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.write("stacks/team.yaml", `services:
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
		out := w.run("deploy", "--preview", "-o", format).want(t, 0).out
		wantWords(t, out, "0 3 * * *", "published: 8000", "+COLOUR: green", "+TOKEN: ${secret:", "/run/secrets/token", "interval 5s")
		if strings.Contains(out, "geheim") {
			t.Errorf("the preview shows a secret:\n%s", out)
		}
	}
}

// TestDeployWithOtherImages checks that no Redis restarts with an image that its node lacks.
func TestDeployWithOtherImages(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.deployFile(`services: {web: {image: "store:1"}}`)
	w.cluster.desired.Images.Redis += "-older"
	w.run("deploy").want(t, 1, "nothing was changed", "the nodes need new images", "next: devctl up")
	w.run("up", "--yes").want(t, 0)
}

func TestServerThatCountsAsATask(t *testing.T) {
	t.Parallel()
	w, store := withServices(t)
	store.exposed, w.cluster.statuses = []int{6379}, []api.Status{testStatus()}
	w.write("stacks/team.yaml", `services: {cache: {image: "store:1", restart: on-failure}, job: {image: "store:1", restart: "no", command: ls}}`)
	if r := w.run("deploy").want(t, 0, "devctl waits until cache ends, but its image exposes port 6379"); strings.Contains(r.err, "until job ends") {
		t.Errorf("it warns of a task with a command:\n%s", r.err)
	}
}

func TestIncompatibleControllers(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"deploy --preview", "up --yes"} {
		w := newWorld(t)
		w.env.preview = []engine.Event{event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}
		w.cluster.statuses = []api.Status{testStatus()}
		w.cluster.deaf = api.CheckVersion("the controller", "0.1.0", "devctl", "0.3.0")
		w.run(strings.Fields(command)...).want(t, 1, "these versions are not compatible", "Upgrade the controller")
		if slices.Contains(w.env.calls, "up") || len(w.cluster.deploys) > 0 {
			t.Errorf("%s changed the stack: %v", command, w.env.calls)
		}
	}
}

// TestSettingThatControllersDoNotKnow checks that a cloud's machines do not change for a deployment that would be refused. A local
// stack gets new main nodes first.
func TestSettingThatControllersDoNotKnow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		world      func(*testing.T) *world
		command    string
		next       string
		provisions bool
	}{
		{newScaleWorld, "preview", "remove the setting and run devctl -s prod up", false},
		{newScaleWorld, "up --yes", "remove the setting and run devctl -s prod up", false},
		{newWorld, "deploy", "devctl up replaces the main nodes first", false},
		{newWorld, "up --yes", "devctl up replaces the main nodes first", true},
	} {
		w := c.world(t)
		w.env.preview = []engine.Event{event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}
		w.cluster.statuses = []api.Status{testStatus()}
		w.cluster.refuse = &api.Error{Status: 400, Message: `cannot read the request: json: unknown field "gpus"`}
		w.run(strings.Fields(c.command)...).want(t, 1, `runs an older devctl, which does not know the setting "gpus"`, c.next)
		if slices.Contains(w.env.calls, "up") != c.provisions {
			t.Errorf("%s has called the engine for %v", c.command, w.env.calls)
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
	w, store := withServices(t)
	store.exposed = []int{80}
	preview := func() string {
		own := w.deps.services()
		own.Images = nil // there is no Docker
		found := own.RedeployRecorded(t.Context(), w.spec("local"), testImages().Deployed(), func() (*stacks.Outputs, error) { return w.deps.outputs(t.Context(), "local") })
		return strings.Join(planview.New(planview.Input{Deployment: (*planview.Deployment)(&found)}).Lines(w.deps.outStyle()), "\n")
	}
	w.deployFile(file)
	wantWords(t, preview(), "No changes", "since the last deployment from this machine", "no command ran")
	w.write("stacks/team.yaml", strings.Replace(file, "green", "blue", 1))
	w.deps.environ = func() []string { return []string{"TOKEN=neu"} }
	wantWords(t, preview(), "+COLOUR=blue", "+TOKEN=${secret:")

	record, _ := w.deps.record("local")
	text, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range w.cluster.deploys[0].Secrets {
		if strings.Contains(string(text), value) {
			t.Errorf("the record contains the secret %s", name)
		}
	}
	w.run("destroy", "--yes").want(t, 0)
	if _, err := os.Stat(record); !os.IsNotExist(err) {
		t.Errorf("the record after destroy: %v", err)
	}
}

func TestOfflinePreviewOfServices(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	spec := exampleSpecs["local"]
	w := paperWorld(t, "local", spec+"  devctl:services: [team.yaml]\n", upOnPaper(t, "local", spec))
	other, _ := withServices(t)
	w.deps.imageStore = other.deps.imageStore
	w.deployFile("services: {web: {image: web, environment: {COLOUR: green}}}")
	w.deps.imageStore, w.deps.dial = nil, nil
	w.write("stacks/team.yaml", "services: {web: {image: web, environment: {COLOUR: blue}}}")
	wantWords(t, w.run("preview", "--offline").want(t, 0).out, "-COLOUR=green +COLOUR=blue", "since the last deployment from this machine")

	// Without the services, it still compares the rest.
	base := t.TempDir()
	w.write("stacks/team.yaml", "services: {web: {image: web, env_file: absent.env}}")
	if err := os.CopyFS(base, os.DirFS(w.dir)); err != nil {
		t.Fatal(err)
	}
	w.write("stacks/Pulumi.local.yaml", spec+"  devctl:services: [team.yaml]\n  devctl:backups: {keep: 3}\n")
	for _, args := range [][]string{{"preview", "--offline"}, {"preview", "--against", base}} {
		wantWords(t, w.run(args...).want(t, 0).out, "What changes in your services", "backups.keep")
	}
}

// TestPreviewHidesSecretsInServices checks a password of the stack in a command, and a config that other users cannot read.
func TestPreviewHidesSecretsInServices(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	password := testOutputs().Secrets[api.SecretRedisApp]
	w.deployFile("services: {web: {image: 'store:1'}}")
	w.write("stacks/app.ini", "password=in-a-config")
	if err := os.Chmod(filepath.Join(w.dir, "stacks/app.ini"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.write("stacks/team.yaml", "services: {web: {image: 'store:1', command: [serve, "+password+"], configs: [app]}}\nconfigs: {app: {file: app.ini}}")
	out := w.run("deploy", "--preview").want(t, 0).out
	if wantWords(t, out, "serve"); strings.Contains(out, password) || strings.Contains(out, "in-a-config") {
		t.Errorf("the preview is\n%s", out)
	}
}

func TestStackOfAnotherProject(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.deployFile(teamFile)
	if r := w.run("deploy").want(t, 0); strings.Contains(r.err, "last deployed") {
		t.Errorf("in the same folder:\n%s", r.err)
	}
	other := t.TempDir()
	if err := os.CopyFS(other, os.DirFS(w.dir)); err != nil {
		t.Fatal(err)
	}
	w.terminal("no").run("destroy", "-C", other).want(t, 130, "warning: stack local was last deployed from DIR,")
}
