package rehearsal

import (
	"archive/tar"
	"bufio"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/images"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
)

const (
	deployTurns = 3
	lightHost   = "light.example.test"
	weighedBase = "localhost/devctl-test/weighed"
)

// weighedApps has the colour of the heavy app. Both apps are one file on a base.
const weighedApps = `services:
  light:
    build: light
    expose: [8080]
    healthcheck: {test: [CMD, /app, check]}
    x-devctl: {host: ` + lightHost + `}
  web:
    build: heavy
    expose: [8080]
    environment: {COLOUR: %s}
    healthcheck: {test: [CMD, /app, check]}
    x-devctl: {host: shop.localhost}
`

// workerAndMigration follow the heavy app, and come from its build.
const workerAndMigration = `    depends_on: {migrate: {condition: service_completed_successfully}}
  worker:
    build: heavy
    healthcheck: {test: [CMD, /app, check]}
  migrate:
    build: heavy
    command: [/app, migrate]
`

// lap is one deployment.
type lap struct {
	Answers, Returns time.Duration
	Layers           int // that have travelled
}

// deploys measures small changes to a large image.
type deploys struct {
	*shop
	light   *customer
	builder string           // a docker with BuildKit
	laps    map[string][]lap // by their kind
}

// TestDeployFigures measures for the part "deploys" of test/bench, because only a test can run a lab.
func TestDeployFigures(t *testing.T) {
	if *figuresFile == "" {
		t.Skip("it only measures: run `make bench PARTS=deploys`")
	}
	buildRelease(t, latestRelease)
	lab.RunServers(t, func(l *lab.Servers) {
		d := &deploys{shop: newShop(l), laps: map[string][]lap{}}
		d.light = newCustomerOf(lightHost, d.issuer.Roots)
		l.RunSteps(pickSteps(t, "install", []lab.Step{
			d.step("install", d.install),
			d.step("files", func() { d.repeat(d.changeFiles) }),
			d.step("layers", func() { d.changeLayers("layer") }),
			d.step("settings", func() { d.repeat(d.changeAndRollBack) }),
			d.step("shared", d.shareBuild),
			d.step("three", d.onThreeServers),
		}))

		figures, err := json.Marshal(d.laps)
		d.Check(err)
		d.Check(os.WriteFile(*figuresFile, figures, 0o600))
	})
}

// install measures the last release, and then upgrades its stack.
func (d *deploys) install() {
	d.buildBases()
	for _, app := range []string{"light", "heavy", "floor"} {
		base := strings.Replace(app, "floor", "heavy", 1)
		d.writeApp(app, base, "")
		d.Write(app+"/version", "first")
	}

	upgrade := d.useRelease(latestRelease)
	server := firstServer
	server.System = thirdServer.System
	d.initStack(server, "")
	d.Net.Resolve(lightHost, d.nodes["main-1"].IPv4)
	d.Write("compose.yaml", fmt.Sprintf(weighedApps, "red"))
	d.must("up")
	d.waitHealthy()
	d.repeat(func() { d.change("heavy before", "heavy", d.customer) })
	d.changeLayers("layer before")

	upgrade()
	d.must("up")
	d.waitHealthy()
}

func (d *deploys) writeApp(app, base, steps string) {
	d.Write(app+"/Dockerfile", "FROM "+weighedBase+":"+base+"\n"+steps+"COPY version /\nCMD [\"/app\"]\n")
}

// changeLayers times deployments with a new layer of 100 MB, as after a change of dependencies.
func (d *deploys) changeLayers(kind string) {
	libraries := filepath.Join(d.Dir, "heavy", "libraries.tar")
	d.writeApp("heavy", "heavy", "ADD libraries.tar /srv\n")
	d.repeat(func() {
		d.Check(writeLibraries(libraries, 3_333, 30_000, rand.Text()))
		d.change(kind, "heavy", d.customer)
	})

	d.writeApp("heavy", "heavy", "")
	d.Check(os.Remove(libraries))
}

// buildBases builds a base of 100 MB, and one that adds 900 MB in 30,000 files.
func (d *deploys) buildBases() {
	dir := d.T.TempDir()
	program.Build(d.T, filepath.Join(dir, "app"), "./testdata/versioned")
	d.Check(writeLibraries(filepath.Join(dir, "libraries.tar"), 30_000, 30_000, ""))
	set, err := images.Load(nil, nil)
	d.Check(err)
	text := "FROM " + set.Base.Ref + " AS light\nCOPY app /\nFROM light AS heavy\nADD libraries.tar /opt\n"
	d.Check(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(text), 0o644))

	for _, base := range []string{"light", "heavy"} {
		d.dockerBuild("--target="+base, "--tag="+weighedBase+":"+base, dir)
	}
	d.Whole.Cleanup(func() { _, _ = program.Output("docker", "rmi", weighedBase+":light", weighedBase+":heavy") })
}

// writeLibraries writes an archive whose files shrink to a third, as those of real images do.
func writeLibraries(file string, count, size int, seed string) error {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer out.Close()

	archive := tar.NewWriter(out)
	random := mathrand.NewChaCha8(sha256.Sum256([]byte(seed)))
	content := make([]byte, size)
	for n := range count {
		_, _ = random.Read(content[:size/3]) // it cannot fail
		if err := archive.WriteHeader(&tar.Header{Name: fmt.Sprintf("%d/%d", n/100, n), Mode: 0o644, Size: int64(size)}); err != nil {
			return err
		}
		if _, err := archive.Write(content); err != nil {
			return err
		}
	}
	return archive.Close()
}

// dockerBuild uses BuildKit, as devctl does. The first docker on the PATH may lack it.
func (d *deploys) dockerBuild(args ...string) {
	program.Must(d.T, "env", append([]string{"DOCKER_BUILDKIT=1", d.dockerWithBuildKit(), "build"}, args...)...)
}

func (d *deploys) dockerWithBuildKit() string {
	if d.builder != "" {
		return d.builder
	}
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		docker := filepath.Join(folder, "docker")
		if _, err := program.Output("env", "DOCKER_BUILDKIT=1", docker, "build", "--help"); err == nil {
			d.builder = docker
			return docker
		}
	}
	d.T.Fatal("no docker on the PATH has BuildKit: install buildx")
	return ""
}

func (d *deploys) repeat(turn func()) {
	for range deployTurns {
		turn()
	}
}

func (d *deploys) changeFiles() {
	d.change("heavy", "heavy", d.customer)
	d.timeFloor()
	d.change("light", "light", d.light)
}

// change times the deployment of a changed file in an app.
func (d *deploys) change(kind, app string, visitor *customer) {
	version := rand.Text()
	d.Write(app+"/version", version)
	d.time(kind, visitor, version, "deploy")
}

func (d *deploys) changeAndRollBack() {
	before, err := d.page(d.customer)
	d.Check(err)
	colour := "C" + rand.Text()
	d.Write("compose.yaml", fmt.Sprintf(weighedApps, colour))
	d.time("variable", d.customer, colour, "deploy")
	d.time("rollback", d.customer, before, "rollback")
}

func (d *deploys) shareBuild() {
	d.Write("compose.yaml", fmt.Sprintf(weighedApps, "red")+workerAndMigration)
	d.must("deploy")
	d.repeat(func() { d.change("shared", "heavy", d.customer) })
}

func (d *deploys) onThreeServers() {
	d.Write("compose.yaml", fmt.Sprintf(weighedApps, "red"))
	d.listThree()
	d.must("up")
	d.waitFor("three healthy servers", func(st api.Status) bool { return st.Healthy && st.Etcd.Healthy == 3 })
	d.repeat(func() { d.change("three", "heavy", d.customer) })
}

func (d *deploys) page(visitor *customer) (string, error) {
	return visitor.request(d.T.Context(), http.MethodGet, "https://"+d.nodes["main-1"].IPv4+"/")
}

// time runs a command on a stack at rest, while a visitor waits for a text. No request may fail.
func (d *deploys) time(kind string, visitor *customer, text string, command string) {
	d.Until("the end of the last release", func() error {
		_, err := d.nodes["main-1"].Sh(`test -z "$(podman ps --format '{{.Names}}' | grep ^app- | cut -d- -f2 | sort | uniq -d)"`)
		return err
	})
	d.waitFor("a settled stack", func(st api.Status) bool { return st.Settled })

	var measured lap
	begun := time.Now()
	var visiting errgroup.Group
	visiting.Go(func() error {
		for tick := time.Tick(25 * time.Millisecond); time.Since(begun) < poll.Limit; <-tick {
			if page, err := d.page(visitor); err != nil || strings.Contains(page, text) {
				measured.Answers = time.Since(begun)
				return err
			}
		}
		return fmt.Errorf("no page has %q", text)
	})

	said := d.must(command)
	measured.Returns = time.Since(begun)
	d.Check(visiting.Wait())
	if _, rest, found := strings.Cut(said, "new layers: "); found {
		_, err := fmt.Sscanf(rest, "%d", &measured.Layers)
		d.Check(err)
	}
	d.laps[kind] = append(d.laps[kind], measured)
}

// timeFloor builds a changed file into the heavy app, and runs that until it listens.
func (d *deploys) timeFloor() {
	const ref = weighedBase + ":floor"
	d.Write("floor/version", rand.Text())
	begun := time.Now()
	d.dockerBuild("--tag="+ref, filepath.Join(d.Dir, "floor"))

	name := "devctl-floor-" + rand.Text()
	run := exec.Command("docker", "run", "--name="+name, "--publish=127.0.0.1::8080", ref)
	output, err := run.StdoutPipe()
	d.Check(err)
	d.Check(run.Start())
	_, err = bufio.NewReader(output).ReadString('\n')
	took := time.Since(begun)

	program.Must(d.T, "docker", "rm", "--force", name)
	_ = run.Wait() // it was killed
	program.Must(d.T, "docker", "rmi", ref)
	d.Check(err)
	d.laps["floor"] = append(d.laps["floor"], lap{Answers: took, Returns: took})
}
