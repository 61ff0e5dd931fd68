package cli

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/internal/image/registry"
	"devctl/internal/kinds/plan"
	"devctl/internal/ops"
	"devctl/stacks"
)

const teamFile = `services:
  web:
    build: ./web
    environment: {TOKEN: "${TOKEN}"}
    ports: ["8080:80"]
  store: {image: "store:1"}
`

// withServices returns a world whose stack has its own services, and the images of its machine.
func withServices(t *testing.T) (*world, *fakeImages) {
	w := newWorld(t)
	w.write("stacks/Pulumi.local.yaml", localSpec+"  devctl:services: [team.yaml]\n")
	w.write("stacks/team.yaml", teamFile)
	w.write("stacks/web/Dockerfile", "FROM scratch\n")
	w.deps.environ = func() []string { return []string{"TOKEN=geheim"} }
	store := &fakeImages{ids: map[string]string{}}
	w.deps.imageStore = func(string) (ops.ImageStore, error) { return store, nil }
	return w, store
}

// fakeImages has the images in ids, and can pull all others.
type fakeImages struct {
	ids      map[string]string
	exposed  []int // by all images
	pulled   []string
	provided []images.Service
	saved    []string
	built    []string
	packages map[string]string // dpkg's lists, by image
}

func (f *fakeImages) ImageID(_ context.Context, ref string) (string, error) { return f.ids[ref], nil }
func (f *fakeImages) Close() error                                          { return nil }

func (f *fakeImages) Pull(_ context.Context, ref, _ string) error {
	f.pulled, f.ids[ref] = append(f.pulled, ref), "sha256:0123456789abcdef"
	return nil
}

func (f *fakeImages) StoredImage(_ context.Context, name string) (images.Stored, error) {
	return images.Stored{ID: f.ids[name], Digest: f.ids[name], Ports: f.exposed}, nil
}

// Resolve only asks the registries of tests.
func (*fakeImages) Resolve(ctx context.Context, image, login, architecture string) (api.Pin, error) {
	if !strings.HasPrefix(image, "127.0.0.1:") {
		return api.Pin{}, errors.New("only Docker reaches the registry")
	}
	return new(registry.Client).Resolve(ctx, image, login, architecture)
}

func (*fakeImages) ImageEntrypoint(context.Context, string) ([]string, error) { return nil, nil }

func (f *fakeImages) ImagePorts(context.Context, string) ([]int, error) { return f.exposed, nil }

func (f *fakeImages) MakeImage(_ context.Context, image images.Service, _ func(string)) error {
	f.built, f.ids[image.Ref] = append(f.built, image.Ref), "sha256:fedcba9876543210"
	return nil
}

func (f *fakeImages) BuildImages(_ context.Context, base images.Image, others []images.Image, _ func(string)) error {
	for _, image := range append([]images.Image{base}, others...) {
		f.built = append(f.built, image.Name)
	}
	return nil
}

func (f *fakeImages) PackageList(_ context.Context, _, ref string) ([]byte, error) {
	return []byte(f.packages[ref]), nil
}

func (f *fakeImages) SaveImage(_ context.Context, image images.Service, w io.Writer, _ func(string)) error {
	f.saved = append(f.saved, image.Ref)
	config := []byte(`{"rootfs": {"diff_ids": []}}`)
	return layers.Join(w, []layers.Image{{Names: []string{image.Ref}, Config: config}}, nil, nil)
}

func (f *fakeImages) ProvideServices(_ context.Context, _ string, _ *images.Set, wanted []images.Service, _ func() ([]string, error), _ func(string)) error {
	f.provided = wanted
	return nil
}

func TestDeployServices(t *testing.T) {
	t.Parallel()
	w, store := withServices(t)
	w.cluster.statuses = []api.Status{testStatus()}
	w.run("deploy").want(t, 0)
	sent := w.cluster.deploys[len(w.cluster.deploys)-1]
	if len(sent.Deployment.Services) != 2 || len(store.provided) != 2 || len(store.pulled) != 1 {
		t.Fatalf("services %+v, images %+v, pulled %v", sent.Deployment.Services, store.provided, store.pulled)
	}
	if got := sent.Deployment.Services[0].Image; got != "localhost/devctl-services/store:0123456789ab" {
		t.Errorf("store runs the image %s", got)
	}
	placeholder := sent.Deployment.Services[1].Environment["TOKEN"]
	name := strings.TrimSuffix(strings.TrimPrefix(placeholder, "${secret:"), "}")
	if sent.Secrets[name] != "geheim" {
		t.Errorf("the token is %q, and the secrets are %v", placeholder, sent.Secrets)
	}
}

// TestPasswordsChangeDuringADeploy checks that a deploy does not undo a rotation on another machine.
func TestPasswordsChangeDuringADeploy(t *testing.T) {
	t.Parallel()
	w, store := withServices(t)
	w.cluster.statuses = []api.Status{testStatus()}
	w.deps.read = func(context.Context, string) (map[string]engine.Output, error) {
		out := testOutputs()
		if store.provided != nil {
			out.Secrets[api.SecretRedisApp] = "rotated"
		}
		return engineOutputs(out), nil
	}
	w.run("deploy").want(t, 1, "somebody has replaced its passwords in the meantime")
	if len(w.cluster.deploys) > 0 {
		t.Errorf("deployed: %+v", w.cluster.deploys)
	}
}

func TestWatcherWithoutAProgram(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.cluster.statuses = []api.Status{testStatus()}
	w.write("stacks/team.yaml", teamFile+"  alert: {build: ./web, x-devctl: {watch: [web]}}\n")
	w.run("deploy").want(t, 1, "deploy service alert: it watches others, but has no program", "next: give the service a command")
	if len(w.cluster.deploys) > 0 {
		t.Errorf("deployed: %+v", w.cluster.deploys)
	}
}

// TestServicesOnClouds checks that workers find the images in the bucket, and that clients reach the ports.
func TestServicesOnClouds(t *testing.T) {
	memory := s3mem.New()
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	awstest.Use(t, server.URL, "")
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "AKIATEST", "AWS_SECRET_ACCESS_KEY": "secret"} {
		t.Setenv(name, value)
	}
	for _, provider := range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
		t.Run(provider, func(t *testing.T) {
			w, store := withServices(t)
			text, err := os.ReadFile("../../stacks/Pulumi." + provider + ".yaml")
			if err != nil {
				t.Fatal(err)
			}
			w.write("stacks/Pulumi.local.yaml", string(text)+"  devctl:services: [team.yaml]\n")
			spec, err := stacks.Parse("Pulumi.local.yaml", text, "local")
			if err != nil {
				t.Fatal(err)
			}
			region, bucket := spec.Bucket()
			if err := memory.CreateBucket(bucket); err != nil {
				t.Fatal(err)
			}
			w.deps.buckets = func(ctx context.Context, cloud api.Platform, in string) (bundle.Client, error) {
				if string(cloud) != provider || in != region {
					t.Errorf("the bucket is looked for on %s in %s", cloud, in)
				}
				return clouds.Buckets(ctx, facts.AWS, region, nil) // it is in memory
			}
			w.cluster.statuses = []api.Status{testStatus()}

			w.run("deploy").want(t, 1, "deploy service web: the firewall does not let clients use its port 8080 yet", "devctl up opens it")
			w.env.outputs["published"] = engine.Output{Value: []any{8080.0}}
			if provider == stacks.ProviderDigitalOcean {
				w.run("deploy").want(t, 1, "deploy services: the stack has no access key for their images yet", "devctl up creates it")
				w.env.outputs["reader"] = engine.Output{Value: map[string]any{"id": "READER", "secret": "geheim"}, Secret: true}
			}
			if len(store.saved) > 0 || len(w.cluster.deploys) > 0 {
				t.Errorf("refused, and saved %v", store.saved)
			}
			w.run("deploy").want(t, 0)
			w.run("deploy").want(t, 0)
			sent := w.cluster.deploys[1]
			open := func(key string) io.Reader {
				object, err := memory.GetObject(bucket, key, nil)
				if err != nil {
					t.Fatal(err)
				}
				unpacked, err := gzip.NewReader(object.Contents)
				if err != nil {
					t.Fatal(err)
				}
				return unpacked
			}
			for _, s := range sent.Deployment.Services {
				key := "services/" + api.ImageArchive(s.Image)
				if text, err := io.ReadAll(open(key)); !strings.Contains(string(text), `"RepoTags":["`+s.Image) {
					t.Errorf("the archive of %s contains %q, %v", s.Name, text, err)
				}
				signed := sent.Secrets[strings.TrimSuffix(strings.TrimPrefix(s.Archive, "${secret:"), "}")]
				want := spec.BucketURL() + "/" + key + "?AWSAccessKeyId=READER&"
				if provider == stacks.ProviderDigitalOcean && !strings.HasPrefix(signed, want) {
					t.Errorf("workers get the image of %s from %q (%s), want %s…", s.Name, signed, s.Archive, want)
				}
				if provider == stacks.ProviderAWS && s.Archive != "" {
					t.Errorf("workers have permissions, and still get the URL %s", s.Archive)
				}
			}
			if len(sent.Deployment.Services) != 2 || len(store.saved) != 2 {
				t.Errorf("%d services, and the saved images are %v", len(sent.Deployment.Services), store.saved)
			}

			// A deleted image is uploaded again. The bucket only gets an index if no node needs a whole archive.
			for _, s := range sent.Deployment.Services {
				w.cluster.assigned = append(w.cluster.assigned, api.Assignment{Node: "worker", Unit: s.Name, Text: "podman run " + s.Image})
			}
			for _, older := range []int{1, 0} {
				st := testStatus()
				for i := range st.Nodes {
					st.Nodes[i].Layers = i < len(st.Nodes)-older
				}
				w.cluster.statuses = []api.Status{st}
				key := "services/" + api.ImageArchive(sent.Deployment.Services[0].Image)
				if _, err := memory.DeleteObject(bucket, key); err != nil {
					t.Fatal(err)
				}
				w.run("deploy").want(t, 0)
				if index, err := layers.ReadIndex(open(key)); err != nil || (index == nil) != (older > 0) {
					t.Errorf("with %d older nodes, the index is %+v: %v", older, index, err)
				}
			}

			// An operator without rights in the bucket can only use the images that run.
			w.deps.buckets = func(context.Context, api.Platform, string) (bundle.Client, error) {
				return aws.Client{}, errors.New("no credentials")
			}
			operator := accessFor(t, api.Operator)
			w.cluster.desired = &sent.Deployment
			w.run("--access", operator, "deploy").want(t, 0)
			w.write("stacks/team.yaml", teamFile+"  other: {image: \"other:1\"}\n")
			w.run("--access", operator, "deploy").want(t, 1, "the workers cannot get a new image: ", "next: an admin can deploy this image")
			w.write("stacks/team.yaml", strings.ReplaceAll(teamFile, "8080", "8081"))
			w.run("--access", operator, "deploy").want(t, 1, "publishes the new port 8081: an admin must run `devctl up`")
			if len(w.cluster.own) != 1 || len(store.saved) != 4 {
				t.Errorf("%d deployments, and the saved images are %v", len(w.cluster.own), store.saved)
			}
		})
	}
}

func (c *fakeCluster) Services(ctx context.Context) (api.Assigned, error) {
	if c.viewer {
		return api.Assigned{}, &api.Error{Status: http.StatusForbidden}
	}
	now, err := c.Assignments(ctx)
	now.Assignments = slices.DeleteFunc(slices.Clone(now.Assignments), func(a api.Assignment) bool { return a.Shard > 0 })
	return now, err
}

func (c *fakeCluster) DeployServices(_ context.Context, req api.ServicesRequest) (api.DeployResponse, error) {
	c.own = append(c.own, req)
	return api.DeployResponse{Revision: "rev1", Changed: c.changed, Seq: 7}, c.refuse
}

func (c *fakeCluster) Hash(_ context.Context, text string) (string, error) {
	return api.ServiceHash([]byte("key"), text), nil
}

// accessFor returns a file from "access grant".
func accessFor(t *testing.T, role api.AccessRole) string {
	file := filepath.Join(t.TempDir(), "bob.json")
	newWorld(t).run("access", "grant", "bob", "--role", string(role), "--file", file).want(t, 0)
	return file
}

// TestOperatorDeploys deploys the services without the stack's state.
func TestOperatorDeploys(t *testing.T) {
	t.Parallel()
	w, store := withServices(t)
	operator := accessFor(t, api.Operator)
	w.cluster.statuses = []api.Status{testStatus()}
	w.run("deploy").want(t, 0)
	before := w.cluster.deploys[0]
	w.cluster.desired = &before.Deployment
	w.cluster.assigned = nil
	for _, op := range plan.Assignments(before.Deployment, nil) {
		w.cluster.assigned = append(w.cluster.assigned, op.Assignment)
	}
	w.deps.read = func(context.Context, string) (map[string]engine.Output, error) {
		return nil, errors.New("the state was read")
	}
	w.deps.hold = func(string, string) (func(), error) { return nil, errors.New("the state was locked") }
	w.run("deploy").want(t, 1, "the state was locked") // before it is read

	store.provided = nil
	w.run("--access", operator, "deploy").want(t, 0)
	if len(w.cluster.deploys) != 1 || len(w.cluster.own) != 1 || len(store.provided) != 2 {
		t.Fatalf("%d whole deployments, those of services are %+v, and the images %+v", len(w.cluster.deploys), w.cluster.own, store.provided)
	}
	sent := w.cluster.own[0]
	if len(sent.Services) != 2 || len(sent.Secrets) != 1 || sent.Base != "rev1" {
		t.Errorf("the request is %+v", sent)
	}

	w.write("stacks/team.yaml", teamFile+"  other: {image: \"other:1\"}\n")
	r := w.run("--access", operator, "deploy", "--preview").want(t, 0)
	if !strings.Contains(r.out, "app-other-1") || strings.Contains(r.out, "redis-") {
		t.Errorf("the preview is\n%s", r.out)
	}
	w.write("stacks/team.yaml", teamFile+"  other: {image: \"other:1\", cap_add: [SYS_ADMIN]}\n")
	w.run("--access", operator, "deploy", "--preview").want(t, 1, "needs the capability SYS_ADMIN")
	w.run("--access", operator, "deploy").want(t, 1, "needs the capability SYS_ADMIN")
	w.write("stacks/Pulumi.local.yaml", localSpec)
	w.run("--access", operator, "deploy").want(t, 1, "names no Compose files", "next: add devctl:services to the spec")
	if len(w.cluster.own) != 1 {
		t.Errorf("it deployed %+v", w.cluster.own)
	}
}

func TestRenderServices(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	r := w.run("render", "units", "--node", "worker-1").want(t, 0)
	for _, part := range []string{"app-store-1.service", "store:1", "services-proxy.service", "bind :8080"} {
		if !strings.Contains(r.out, part) {
			t.Errorf("%q is missing:\n%s", part, r.out)
		}
	}
	if strings.Contains(r.out, "geheim") {
		t.Error("a secret is printed")
	}
}

func TestExecInAService(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	nodes := &fakeNodes{}
	w.deps.exec = nodes.exec
	w.run("run", "web", "ls").want(t, 1, `stack "local" runs no services of its own`, "devctl:services")
	w.cluster.desired = &api.Deployment{Services: []api.Service{{Name: "web", Image: "web:1", Entrypoint: []string{"/app"}}}}
	for i, node := range []string{"worker-2", "worker-1"} {
		w.cluster.assigned = append(w.cluster.assigned, api.Assignment{
			Node: node, Unit: fmt.Sprintf("app-web-%d.service", i+1), Service: "web", Instance: &api.Instance{Number: i + 1},
		})
	}
	w.run("exec", "web", "--", "ls", "-l").want(t, 0)
	w.run("exec", "web-2", "ls").want(t, 0)
	w.run("exec", "main-1", "ls").want(t, 0)
	w.run("run", "web", "--", "ls", "-l").want(t, 0)
	want := []string{
		"local/worker-2: podman exec --interactive app-web-1 ls -l", "local/worker-1: podman exec --interactive app-web-2 ls", "local/main-1: ls",
		"local/worker-2: /usr/bin/podman run --rm --interactive --pull=never --cgroups=disabled --log-driver=none --hostname=web-run --oom-score-adj=500 --name=app-web-1_once-N " +
			"--entrypoint=[\"/app\"] --env-file=/etc/devctl/services/app-web-1.service/environment --security-opt=label=disable " +
			"--ulimit=host --volume=/etc/devctl/services/services-proxy.service/hosts:/etc/hosts:ro --no-healthcheck web:1 ls -l",
	}
	nodes.calls[3] = regexp.MustCompile(`_once-\d+`).ReplaceAllString(nodes.calls[3], "_once-N")
	if d := cmp.Diff(want, nodes.calls); d != "" {
		t.Error(d)
	}
	w.cluster.live = []api.Identity{{Name: "worker-1"}}
	if w.run("exec", "web", "ls").want(t, 0); !strings.Contains(nodes.calls[4], "app-web-2") {
		t.Errorf("while the node of the first instance is silent: %s", nodes.calls[4])
	}
	for _, command := range []string{"exec", "run"} {
		w.run(command, "wbe", "ls").want(t, 2, `stack "local" has no "wbe"; did you mean "web"?`)
	}
}

// TestExecWithAmbiguousName has a service with the name of a role. A command for its container must not run as root on the node.
func TestExecWithAmbiguousName(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.write("stacks/team.yaml", "services: {worker: {image: jobs}}")
	nodes := &fakeNodes{}
	w.deps.exec = nodes.exec
	w.cluster.desired = &api.Deployment{Services: []api.Service{{Name: "worker"}}}
	w.cluster.assigned = []api.Assignment{{Node: "worker-2", Unit: "app-worker-1.service", Service: "worker", Instance: &api.Instance{Number: 1}}}
	w.run("exec", "worker-1", "ls").want(t, 2, "write node/worker-1 or service/worker-1")
	w.run("exec", "node/worker-1", "ls").want(t, 0)
	w.run("exec", "service/worker-1", "ls").want(t, 0)
	if d := cmp.Diff([]string{"local/worker-1: ls", "local/worker-2: podman exec --interactive app-worker-1 ls"}, nodes.calls); d != "" {
		t.Error(d)
	}
}

// TestRunAService runs a service that ends by itself.
func TestRunAService(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	run := api.Run{Number: 7, Service: "clean", Node: "worker-1"}
	now := func(running *api.Run, last *api.RunResult) api.Status {
		st := testStatus()
		st.Services = []api.ServiceStatus{{Name: "clean", Trigger: &api.Trigger{}, Running: running, Last: last}}
		return st
	}
	before := api.RunResult{Run: api.Run{Number: 6}, Error: "an old error"}
	w.cluster.statuses = []api.Status{now(&run, &before), now(nil, &api.RunResult{Run: run})}
	w.run("run", "clean").want(t, 0, "Ran clean on worker-1")
	w.cluster.statuses = []api.Status{now(&run, nil), now(nil, &api.RunResult{Run: run, Error: "no disk"})}
	w.run("run", "clean").want(t, 1, "clean failed on worker-1:\nno disk", "devctl logs clean")
	w.cluster.refuse = &api.Error{Status: 404, Message: `there is no service "web" that ends by itself`}
	w.run("run", "web").want(t, 1, "there is no service", "devctl run web -- COMMAND")
}

// TestServiceMistakes checks that commands that need the services refuse a bad Compose file, and that others still work.
func TestServiceMistakes(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	w.write("stacks/team.yaml", teamFile+"  other: {privileged: true, image: x}\n")
	const message = "team.yaml:7:11: services.other.privileged: is not supported: name the capabilities that the service needs, as cap_add"
	w.run("config", "check").want(t, 2, message)
	w.run("deploy").want(t, 2, message)
	w.run("render", "units").want(t, 2, message)
	w.cluster.statuses = []api.Status{testStatus()}
	w.run("status").want(t, 0)
}

func TestServiceCommands(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	st := testStatus()
	w.cluster.statuses = []api.Status{st}
	prints := func(parts []string, command ...string) {
		t.Helper()
		r := w.run(command...).want(t, 0)
		for _, part := range parts {
			if !strings.Contains(r.out, part) {
				t.Errorf("%v does not print %q:\n%s", command, part, r.out)
			}
		}
	}
	prints([]string{"has no services of its own"}, "service", "list")
	st.Services = []api.ServiceStatus{
		{Name: "clean", Trigger: &api.Trigger{Schedule: "0 3 * * *"}, Last: &api.RunResult{Run: api.Run{Node: "worker-2"}, Ended: w.deps.now().Add(-time.Hour), Error: "no disk"}},
		{Name: "web", Instances: 2, Ready: 1, Ports: []api.ServicePort{{Target: 80, Published: 8080}}},
	}
	st.Nodes[0].Units = append(st.Nodes[0].Units, api.UnitStatus{Name: "app-web-1.service", Active: "active"})
	w.cluster.statuses = []api.Status{st}
	w.cluster.assigned = []api.Assignment{
		{Node: st.Nodes[0].Name, Unit: "app-web-1.service", Service: "web", Instance: &api.Instance{Number: 1}},
		{Node: st.Nodes[1].Name, Unit: "app-web-2.service", Service: "web", Instance: &api.Instance{Number: 2}},
	}
	prints([]string{"web      1/2", "failed 1h0m ago"}, "service", "list")
	prints([]string{"1 of 2 instances are ready", "198.18.0.10:8080", "web:80", "web-1     " + st.Nodes[0].Name + "  active", "unknown"}, "service", "show", "web")
	prints([]string{"0 3 * * * (UTC)", "The last run failed on worker-2:\nno disk"}, "service", "show", "clean")
	w.cluster.viewer = true
	w.run("service", "show", "web").want(t, 0, "Only operators and admins see the instances.")
	w.run("service", "show", "wbe").want(t, 1, `stack "local" has no service "wbe"; did you mean "web"?`, "devctl service list")
	w.run("service", "mark", "web", "off").want(t, 2, `"off" is not a state`)
	w.run("service", "mark", "web", "down").want(t, 0, "Service web is marked down.")
	if d := cmp.Diff([]api.MarkRequest{{Service: "web", State: "down"}}, w.cluster.marked); d != "" {
		t.Error(d)
	}
}

// TestImages checks that the command builds the same images as up.
func TestImages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var built []string
	w.deps.artifacts = func(_ context.Context, set *images.Set, log func(string)) error {
		built = set.Refs()
		log("image store: filled")
		return nil
	}
	w.run("images").want(t, 0, "image store: filled")
	if d := cmp.Diff(testImages().Refs(), built); d != "" {
		t.Errorf("images (-want +got):\n%s", d)
	}
}
