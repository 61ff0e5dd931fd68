package servicecmd_test

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/internal/planner"
	"devctl/stacks"
)

func TestDeployServices(t *testing.T) {
	t.Parallel()
	w, store := clitest.WithServices(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("deploy").Want(t, 0)
	sent := w.Cluster.Deploys[len(w.Cluster.Deploys)-1]
	if len(sent.Deployment.Services) != 2 || len(store.Provided) != 2 || len(store.Pulled) != 1 {
		t.Fatalf("services %+v, images %+v, pulled %v", sent.Deployment.Services, store.Provided, store.Pulled)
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
	w, store := clitest.WithServices(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) {
		out := clitest.Outputs()
		if store.Provided != nil {
			out.Secrets[api.SecretRedisApp] = "rotated"
		}
		return clitest.EngineOutputs(out), nil
	}
	w.Run("deploy").Want(t, 1, "somebody has replaced its passwords in the meantime")
	if len(w.Cluster.Deploys) > 0 {
		t.Errorf("deployed: %+v", w.Cluster.Deploys)
	}
}

func TestWatcherWithoutAProgram(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Write("stacks/team.yaml", clitest.TeamFile+"  alert: {build: ./web, x-devctl: {watch: [web]}}\n")
	w.Run("deploy").Want(t, 1, "deploy service alert: it watches others, but has no program", "next: give the service a command")
	if len(w.Cluster.Deploys) > 0 {
		t.Errorf("deployed: %+v", w.Cluster.Deploys)
	}
}

// TestServicesOnClouds checks that workers find the images in the bucket, and that clients reach the ports.
func TestServicesOnClouds(t *testing.T) {
	memory := s3mem.New(s3mem.WithTimeSource(gofakes3.FixedTimeSource(time.Now().AddDate(0, -1, 0))))
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	awstest.Use(t, server.URL, "")
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "AKIATEST", "AWS_SECRET_ACCESS_KEY": "secret"} {
		t.Setenv(name, value)
	}
	for _, provider := range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
		t.Run(provider, func(t *testing.T) {
			w, store := clitest.WithServices(t)
			text, err := os.ReadFile("../../../stacks/Pulumi." + provider + ".yaml")
			if err != nil {
				t.Fatal(err)
			}
			w.Write("stacks/Pulumi.local.yaml", string(text)+"  devctl:services: [team.yaml]\n")
			spec, err := stacks.Parse("Pulumi.local.yaml", text, "local")
			if err != nil {
				t.Fatal(err)
			}
			region, bucket := spec.Bucket()
			if err := memory.CreateBucket(bucket); err != nil {
				t.Fatal(err)
			}
			w.Fake.Buckets = func(ctx context.Context, cloud api.Platform, in string) (bundle.Client, error) {
				if string(cloud) != provider || in != region {
					t.Errorf("the bucket is looked for on %s in %s", cloud, in)
				}
				return clouds.Buckets(ctx, facts.AWS, region, nil) // it is in memory
			}
			w.Cluster.Statuses = []api.Status{clitest.Status()}

			w.Run("deploy").Want(t, 1, "deploy service web: the firewall does not let clients use its port 8080 yet", "devctl up opens it")
			w.Env.Outputs["published"] = engine.Output{Value: []any{8080.0}}
			if provider == stacks.ProviderDigitalOcean {
				w.Run("deploy").Want(t, 1, "deploy services: the stack has no access key for their images yet", "devctl up creates it")
				w.Env.Outputs["reader"] = engine.Output{Value: map[string]any{"id": "READER", "secret": "geheim"}, Secret: true}
			}
			if len(store.Saved) > 0 || len(w.Cluster.Deploys) > 0 {
				t.Errorf("refused, and saved %v", store.Saved)
			}
			w.Env.Outputs["closed"] = engine.Output{Value: []any{"8080"}}
			w.Run("deploy").Want(t, 0)
			if d := cmp.Diff([]string{"8080"}, w.Cluster.Deploys[0].ClosedPorts); d != "" {
				t.Errorf("the controllers get other closed ports: %s", d)
			}
			w.Run("deploy").Want(t, 0)
			sent := w.Cluster.Deploys[1]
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
				if index, err := layers.ReadIndex(open(key)); err != nil || index == nil || index.Names[0] != s.Image {
					t.Errorf("the index of %s is %+v: %v", s.Name, index, err)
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
			if len(sent.Deployment.Services) != 2 || len(store.Saved) != 2 {
				t.Errorf("%d services, and the saved images are %v", len(sent.Deployment.Services), store.Saved)
			}

			// A deleted image is uploaded again.
			for _, s := range sent.Deployment.Services {
				w.Cluster.Assigned = append(w.Cluster.Assigned, api.Assignment{Node: "worker", Unit: s.Name, Text: "podman run " + s.Image})
			}
			key := "services/" + api.ImageArchive(sent.Deployment.Services[0].Image)
			if _, err := memory.DeleteObject(bucket, key); err != nil {
				t.Fatal(err)
			}
			w.Run("deploy").Want(t, 0)
			if index, err := layers.ReadIndex(open(key)); err != nil || index == nil {
				t.Errorf("the index is %+v: %v", index, err)
			}

			// All objects are a month old. One deployment marks an unused image, and the next one deletes it.
			w.Cluster.Desired = &sent.Deployment
			if _, err := memory.PutObject(bucket, "services/old-1.tar.gz", nil, strings.NewReader("x"), 1, nil); err != nil {
				t.Fatal(err)
			}
			w.Cluster.OnDeploy = func() {
				if len(store.Leased) != 2 {
					t.Errorf("until the controllers know the images, only %v have a lease", store.Leased)
				}
			}
			w.Run("deploy").Want(t, 0)
			w.Run("deploy").Want(t, 0, "Deleted 1 old image from the bucket.")

			// An operator without rights in the bucket can only use the images that run.
			w.Fake.Buckets = func(context.Context, api.Platform, string) (bundle.Client, error) {
				return aws.Client{}, errors.New("no credentials")
			}
			operator := accessFor(t, api.Operator)
			w.Cluster.Desired = &sent.Deployment
			w.Run("--access", operator, "deploy").Want(t, 0)
			w.Write("stacks/team.yaml", clitest.TeamFile+"  other: {image: \"other:1\"}\n")
			w.Run("--access", operator, "deploy").Want(t, 1, "the workers cannot get a new image: ", "next: an admin can deploy this image")
			w.Write("stacks/team.yaml", strings.ReplaceAll(clitest.TeamFile, "8080", "8081"))
			w.Run("--access", operator, "deploy").Want(t, 1, "publishes the new port 8081: an admin must run `devctl up`")
			if len(w.Cluster.Own) != 1 || len(store.Saved) != 3 {
				t.Errorf("%d deployments, and the saved images are %v", len(w.Cluster.Own), store.Saved)
			}
		})
	}
}

// accessFor returns a file from "access grant".
func accessFor(t *testing.T, role api.AccessRole) string {
	file := filepath.Join(t.TempDir(), "bob.json")
	clitest.NewWorld(t).Run("access", "grant", "bob", "--role", string(role), "--file", file).Want(t, 0)
	return file
}

// TestOperatorDeploys deploys the services without the stack's state.
func TestOperatorDeploys(t *testing.T) {
	t.Parallel()
	w, store := clitest.WithServices(t)
	operator := accessFor(t, api.Operator)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("deploy").Want(t, 0)
	before := w.Cluster.Deploys[0]
	w.Cluster.Desired = &before.Deployment
	w.Cluster.Assigned = nil
	for _, op := range planner.Assignments(api.Target{Deployment: before.Deployment}, nil) {
		w.Cluster.Assigned = append(w.Cluster.Assigned, op.Assignment)
	}
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) {
		return nil, errors.New("the state was read")
	}
	w.Fake.Hold = func(string, string) (func(), error) { return nil, errors.New("the state was locked") }
	w.Run("deploy").Want(t, 1, "the state was locked") // before it is read

	store.Provided = nil
	w.Run("--access", operator, "deploy").Want(t, 0)
	if len(w.Cluster.Deploys) != 1 || len(w.Cluster.Own) != 1 || len(store.Provided) != 2 {
		t.Fatalf("%d whole deployments, those of services are %+v, and the images %+v", len(w.Cluster.Deploys), w.Cluster.Own, store.Provided)
	}
	sent := w.Cluster.Own[0]
	if len(sent.Services) != 2 || len(sent.Secrets) != 1 || sent.Base != "rev1" {
		t.Errorf("the request is %+v", sent)
	}

	w.Write("stacks/team.yaml", clitest.TeamFile+"  other: {image: \"other:1\"}\n")
	r := w.Run("--access", operator, "deploy", "--preview", "--verbose").Want(t, 0)
	if !strings.Contains(r.Out, "app-other-1") || strings.Contains(r.Out, "redis-") {
		t.Errorf("the preview is\n%s", r.Out)
	}
	w.Write("stacks/team.yaml", clitest.TeamFile+"  other: {image: \"other:1\", cap_add: [SYS_ADMIN]}\n")
	w.Run("--access", operator, "deploy", "--preview").Want(t, 1, "needs the capability SYS_ADMIN")
	w.Run("--access", operator, "deploy").Want(t, 1, "needs the capability SYS_ADMIN")
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec)
	w.Run("--access", operator, "deploy").Want(t, 1, "names no Compose files", "next: add devctl:services to the spec")
	if len(w.Cluster.Own) != 1 {
		t.Errorf("it deployed %+v", w.Cluster.Own)
	}
}

func TestExecInAService(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	nodes := &clitest.FakeNodes{}
	w.Local.Exec = nodes.Exec
	w.Run("run", "web", "ls").Want(t, 1, `stack "local" runs no services of its own`, "devctl:services")
	w.Cluster.Desired = &api.Deployment{Services: []api.Service{{Name: "web", Image: "web:1", Entrypoint: []string{"/app"}}}}
	for i, node := range []string{"worker-2", "worker-1"} {
		w.Cluster.Assigned = append(w.Cluster.Assigned, api.Assignment{
			Node: node, Unit: fmt.Sprintf("app-web-%d.service", i+1), Service: "web", Instance: &api.Instance{Number: i + 1},
		})
	}
	w.Run("exec", "web", "--", "ls", "-l").Want(t, 0)
	w.Run("exec", "web-2", "ls").Want(t, 0)
	w.Run("exec", "main-1", "ls").Want(t, 0)
	w.Run("run", "web", "--", "ls", "-l").Want(t, 0)
	want := []string{
		"local/worker-2: podman exec --interactive app-web-1 ls -l", "local/worker-1: podman exec --interactive app-web-2 ls", "local/main-1: ls",
		"local/worker-2: /usr/bin/podman run --rm --interactive --pull=never --cgroups=disabled --log-driver=none --hostname=web-run --oom-score-adj=500 --name=app-web-1_once-N " +
			"--entrypoint=[\"/app\"] --env-file=/etc/devctl/services/app-web-1.service/environment --security-opt=label=disable " +
			"--ulimit=host --volume=/etc/devctl/services/services-proxy.service/hosts:/etc/hosts:ro --no-healthcheck web:1 ls -l",
	}
	nodes.Calls[3] = regexp.MustCompile(`_once-\d+`).ReplaceAllString(nodes.Calls[3], "_once-N")
	if d := cmp.Diff(want, nodes.Calls); d != "" {
		t.Error(d)
	}
	w.Cluster.Live = []api.Identity{{Name: "worker-1"}}
	if w.Run("exec", "web", "ls").Want(t, 0); !strings.Contains(nodes.Calls[4], "app-web-2") {
		t.Errorf("while the node of the first instance is silent: %s", nodes.Calls[4])
	}
	for _, command := range []string{"exec", "run"} {
		w.Run(command, "wbe", "ls").Want(t, 2, `stack "local" has no "wbe"; did you mean "web"?`)
	}
}

func TestRunInAStoppedService(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	nodes := &clitest.FakeNodes{}
	w.Local.Exec = nodes.Exec
	w.Cluster.Desired = &api.Deployment{Services: []api.Service{{
		Name: "web", Image: "web:1", Control: api.Control{Stopped: true},
		Volumes: []api.Volume{{Name: "data", Target: "/data", PerInstance: true}},
	}}}
	const held = "app-web_run-7.service"
	w.Cluster.Assigned = []api.Assignment{{Node: "worker-2", Unit: held, Service: "web", Instance: &api.Instance{Run: 7}}}
	w.Run("exec", "web", "ls").Want(t, 1, "it is stopped", "devctl run web -- COMMAND")
	w.Run("run", "web", "ls").Want(t, 0)
	for _, want := range []string{"local/worker-2: ", held + " flock", "--volume=" + api.InstanceVolume("data", 1) + ":"} {
		if !strings.Contains(nodes.Calls[0], want) {
			t.Errorf("the command lacks %q: %s", want, nodes.Calls[0])
		}
	}
}

// TestExecWithAmbiguousName has a service with the name of a role. A command for its container must not run as root on the node.
func TestExecWithAmbiguousName(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/team.yaml", "services: {worker: {image: jobs}}")
	nodes := &clitest.FakeNodes{}
	w.Local.Exec = nodes.Exec
	w.Cluster.Desired = &api.Deployment{Services: []api.Service{{Name: "worker"}}}
	w.Cluster.Assigned = []api.Assignment{{Node: "worker-2", Unit: "app-worker-1.service", Service: "worker", Instance: &api.Instance{Number: 1}}}
	w.Run("exec", "worker-1", "ls").Want(t, 2, "write node/worker-1 or service/worker-1")
	w.Run("exec", "node/worker-1", "ls").Want(t, 0)
	w.Run("exec", "service/worker-1", "ls").Want(t, 0)
	if d := cmp.Diff([]string{"local/worker-1: ls", "local/worker-2: podman exec --interactive app-worker-1 ls"}, nodes.Calls); d != "" {
		t.Error(d)
	}
}

// TestRunAService runs a service that ends by itself.
func TestRunAService(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	run := api.Run{Number: 7, Service: "clean", Node: "worker-1"}
	now := func(running *api.Run, last *api.RunResult) api.Status {
		st := clitest.Status()
		st.Services = []api.ServiceStatus{{Name: "clean", Trigger: &api.Trigger{}, Running: running, Last: last}}
		return st
	}
	before := api.RunResult{Number: 6, Error: "an old error"}
	w.Cluster.Statuses = []api.Status{now(&run, &before), now(nil, &api.RunResult{Run: run})}
	w.Run("run", "clean").Want(t, 0, "Ran clean on worker-1")
	w.Cluster.Statuses = []api.Status{now(&run, nil), now(nil, &api.RunResult{Run: run, Error: "no disk"})}
	w.Run("run", "clean").Want(t, 1, "clean failed on worker-1:\nno disk", "devctl logs clean")
	stopped := now(nil, &before)
	stopped.Services[0].Stopped = true
	w.Cluster.Statuses = []api.Status{now(&run, &before), stopped}
	w.Run("run", "clean").Want(t, 1, "clean was stopped during its run", "devctl service start clean")
	w.Cluster.Refuse = &api.Error{Status: 404, Message: `there is no service "web" that ends by itself`}
	w.Run("run", "web").Want(t, 1, "there is no service", "devctl run web -- COMMAND")
}

// TestServiceMistakes checks that commands that need the services refuse a bad Compose file, and that others still work.
func TestServiceMistakes(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/team.yaml", clitest.TeamFile+"  other: {privileged: true, image: x}\n")
	const message = "team.yaml:7:11: services.other.privileged: is not supported: it gives the service control of its node: name only the capabilities that it needs, for example cap_add: [NET_ADMIN]"
	w.Run("config", "check").Want(t, 2, message)
	w.Run("deploy").Want(t, 2, message)
	w.Run("render", "units").Want(t, 2, message)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("status").Want(t, 0)
}

func TestServiceCommands(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	st := clitest.Status()
	w.Cluster.Statuses = []api.Status{st}
	prints := func(parts []string, command ...string) {
		t.Helper()
		r := w.Run(command...).Want(t, 0)
		for _, part := range parts {
			if !strings.Contains(r.Out, part) {
				t.Errorf("%v does not print %q:\n%s", command, part, r.Out)
			}
		}
	}
	prints([]string{"has no services of its own"}, "service", "list")
	st.Services = []api.ServiceStatus{
		{Name: "clean", Trigger: &api.Trigger{Schedule: "0 3 * * *"}, Last: &api.RunResult{Node: "worker-2", Ended: w.Session.Now().Add(-time.Hour), Error: "no disk"}},
		{Name: "web", Instances: 2, Ready: 1, Ports: []api.ServicePort{{Target: 80, Published: 8080}}},
	}
	st.Nodes[0].Units = append(st.Nodes[0].Units, api.UnitStatus{Name: "app-web-1.service", Active: "active"})
	w.Cluster.Statuses = []api.Status{st}
	w.Cluster.Assigned = []api.Assignment{
		{Node: st.Nodes[0].Name, Unit: "app-web-1.service", Service: "web", Instance: &api.Instance{Number: 1}},
		{Node: st.Nodes[1].Name, Unit: "app-web-2.service", Service: "web", Instance: &api.Instance{Number: 2}},
	}
	prints([]string{"web      1/2", "failed 1h0m ago"}, "service", "list")
	prints([]string{"1 of 2 instances are ready", "198.18.0.10:8080", "web:80", "web-1     " + st.Nodes[0].Name + "  active", "unknown"}, "service", "show", "web")
	prints([]string{"0 3 * * * (UTC)", "The last run failed on worker-2:\nno disk"}, "service", "show", "clean")
	w.Cluster.Viewer = true
	prints([]string{"web-1", "web-2"}, "service", "show", "web")
	w.Run("service", "show", "wbe").Want(t, 1, `stack "local" has no service "wbe"; did you mean "web"?`, "devctl service list")
	w.Run("service", "mark", "web", "off").Want(t, 2, `"off" is not a state`)
	w.Run("service", "mark", "web", "down").Want(t, 0, "Service web is marked down.")
	if d := cmp.Diff([]api.MarkRequest{{Service: "web", State: "down"}}, w.Cluster.Marked); d != "" {
		t.Error(d)
	}
}

// TestImages checks that the command builds the same images as up.
func TestImages(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	var built []string
	w.Session.Host.Artifacts = func(_ context.Context, set *images.Set, log func(string)) error {
		built = set.Refs()
		log("image store: filled")
		return nil
	}
	w.Run("images").Want(t, 0, "image store: filled")
	if d := cmp.Diff(clitest.Images().Refs(), built); d != "" {
		t.Errorf("images (-want +got):\n%s", d)
	}
}
