package stackcmd_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"devctl/images"
	"devctl/internal/base/version"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

const shop = `services:
  web_app:
    image: shop
    expose: [80]
    environment: {KEY: "${STRIPE_KEY:?}", MODE: "${MODE:-none}"}
    volumes: ["files:/files"]
    x-devctl: {host: shop.test, postgres: shop}
  api:
    image: shop
    x-devctl: {host: {api.shop.test/v1: 9000}}
volumes: {files: {}}
`

// newApp returns a folder with an app and no project, and the file with its owner's SSH key.
func newApp(t *testing.T) (w *clitest.World, keyFile string) {
	w = clitest.NewWorld(t)
	w.Dir = filepath.Join(t.TempDir(), "shop")
	w.Write("compose.yaml", shop)
	w.Write("compose.override.yaml", "services: {debugger: {image: debugger}}")
	w.Write(".env", "STRIPE_KEY=laptop\nMODE=development\n")
	key, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	if err != nil {
		t.Fatal(err)
	}
	w.Write(".ssh/id_ed25519.pub", string(ssh.MarshalAuthorizedKey(key)))
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) { return nil, engine.ErrNoStack }
	w.Fake.Images = func() (*images.Set, error) {
		return w.Session.Services().ForImages(w.Spec(w.Session.Global.Stack)).Images(clitest.Images())
	}
	w.Environ["HOME"] = w.Dir
	return w, filepath.Join(w.Dir, ".ssh/id_ed25519.pub")
}

func read(w *clitest.World, file string) string {
	text, err := os.ReadFile(filepath.Join(w.Dir, file))
	if err != nil {
		w.T.Fatal(err)
	}
	return string(text)
}

func edit(w *clitest.World, file, pattern, text string) {
	w.Write(file, regexp.MustCompile(pattern).ReplaceAllString(read(w, file), text))
}

func wantHosts(w *clitest.World, stack string, want ...string) {
	w.T.Helper()
	if got := compose.WithServices(*w.Spec(stack), []string{"STRIPE_KEY=k"}).Hosts(); !slices.Equal(got, want) {
		w.T.Errorf("stack %s has the hosts %v, want %v", stack, got, want)
	}
}

func TestDerivedStack(t *testing.T) {
	t.Parallel()
	w, key := newApp(t)
	w.Run("init").Want(t, 0)
	out := w.Run("stack", "init", "staging", "--from", "aws", "--region", "us-east-2", "--domain", "staging.shop.example",
		"--ssh-key", key, "--admin-cidr", "198.51.100.7", "--backups", "shop-backups", "--state", "shop-state").Want(t, 0).Out
	edit(w, "stacks/Pulumi.staging.yaml", `devctl-staging-\w+`, "devctl-staging-random")
	clitest.Golden(t, "derived.txt", out+"\n"+read(w, "stacks/Pulumi.staging.yaml")+"\n"+read(w, "compose.staging.yaml"))
	wantHosts(w, "staging", "api.staging.shop.example", "staging.shop.example")
	w.Write(".env.staging", "STRIPE_KEY=k")
	w.Run("config", "check", "-s", "staging").Want(t, 2, "the variable MODE is in .env, but not set for stack staging")
	w.Write(".env.staging", "STRIPE_KEY=k\nMODE=none")
	if r := w.Run("config", "check", "-s", "staging").Want(t, 0); strings.Contains(r.Err, "warning") || strings.Contains(r.Err, "port 0") {
		t.Error(r.Err)
	}

	w.Run("stack", "init", "prod", "--from", "staging", "--domain", "shop.example").Want(t, 0)
	wantHosts(w, "prod", "api.shop.example", "shop.example")
	a, b := w.Spec("staging"), w.Spec("prod")
	if a.AWS.Bucket == b.AWS.Bucket || a.Network.CIDR == b.Network.CIDR || a.State != b.State || b.EnvFile != ".env.prod" {
		t.Errorf("the copy:\n%s", read(w, "stacks/Pulumi.prod.yaml"))
	}

	w.Environ["DEVCTL_HOME"] = t.TempDir() // a colleague has selected no stack
	w.Run("config", "check").Want(t, 0, "the spec of stack shop is valid")
}

func TestDerivedStackWithoutAnswers(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Write(".env", "")
	w.Run("stack", "init", "prod", "--from", "aws", "--domain", "a\nb: c", "--admin-cidr", "me").
		Want(t, 2, "devctl:domain is", "devctl:adminCidrs[0] is")
	w.Run("stack", "init", "prod", "--from", "aws", "--state", "one", "--backups", "one").Want(t, 2, "another bucket")
	out := w.Run("stack", "init", "prod", "--from", "aws").Want(t, 0).Out
	clitest.Golden(t, "derived-missing.txt", strings.ReplaceAll(out, w.Spec("prod").AWS.Bucket, "devctl-prod-random"))
	w.Environ["DEVCTL_STACK"] = "prod"
	w.Write(".env.prod", "STRIPE_KEY=k\nMODE=none")
	w.Run("config", "check").Want(t, 0, "has the example's key")
	w.Run("up", "--yes").Want(t, 2, "has the example's range", "next: replace these values")

	edit(w, "compose.prod.yaml", "!override", "")
	edit(w, "compose.yaml", "host: shop.test", "host: [shop.test]")
	edit(w, "stacks/Pulumi.prod.yaml", `.*envFile.*\n`, "")
	w.Write(".env", "STRIPE_KEY=k\nDEVCTL_DOMAIN=shop.example")
	w.Run("config", "check").Want(t, 0, "adds to the hosts in DIR/compose.yaml")

	edit(w, "compose.yaml", `.*volumes.*\n`, "")
	edit(w, "stacks/Pulumi.prod.yaml", `.*disk.*\n`, "")
	w.Run("config", "check").Want(t, 2, "devctl:nodes.data.disk", "next: change the spec")
}

func TestQuestions(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	answer(w, []string{"nyc1", "ams3", "shop.example", "", "0.0.0.0/0", "live"}, "")
	r := w.Run("stack", "init", "prod", "--from", "digitalocean", "--backups", "shop-backups").
		Want(t, 0, "Region [fra1]: ", "must be a region with Spaces", "[DIR/.ssh/id_ed25519.pub]")
	spec := w.Spec("prod")
	incomplete := strings.Contains(r.Out, "Fill in") || strings.Contains(r.Out, "Optional")
	if incomplete || len(spec.Endpoint.ClientCIDRs) > 0 || !strings.Contains(spec.State.Backend, "https://ams3.") {
		t.Errorf("%s\n%s", r.Out, read(w, "stacks/Pulumi.prod.yaml"))
	}
}

func TestNewProjects(t *testing.T) {
	t.Parallel()
	var names []string
	for _, command := range []string{"init", "stack init dev --from local"} {
		w, _ := newApp(t)
		w.Run(strings.Fields(command)...).Want(t, 0)
		project, err := stacks.FindProject(w.Dir)
		if err != nil || !strings.HasPrefix(project.Name, "shop-") || slices.Contains(names, project.Name) {
			t.Fatalf("%s has written %+v: %v", command, project, err)
		}
		names = append(names, project.Name)
		edit(w, "Pulumi.yaml", version.Version, "9.0.0")
		w.Run("deploy").Want(t, 1, "pins devctl 9.0.0", "`devctlVersion: "+version.Version+"`")
		w.Run("secrets", "ls").Want(t, 0)
	}
}

func TestRegionOfTheProfile(t *testing.T) {
	t.Parallel()
	w, keyFile := newApp(t)
	w.Write(".aws/config", "[default]\nregion = eu-north-1\n")
	answer(w, []string{"", ""}, "")
	w.Run("stack", "init", "prod", "--from", "aws", "--domain", "shop.example", "--ssh-key", keyFile,
		"--admin-cidr", "192.0.2.1", "--backups", "shop-backups", "--state", "shop-state").Want(t, 0, "Region [eu-north-1]: ")
	if region := w.Spec("prod").AWS.Region; region != "eu-north-1" {
		t.Errorf("the stack is in %s", region)
	}
}

func TestNewStacksGetTheNewestCoreOS(t *testing.T) {
	t.Parallel()
	const newest = "45.20991115.3.0"
	fedora := updates.CoreOS{"aws": {"": newest}, "digitalocean": {"": newest}}
	for _, args := range []string{"--from aws", "--from digitalocean", "--from aws --example"} {
		w, _ := newApp(t)
		w.Session.Newest = clitest.Releases{Fedora: fedora}
		said := w.Run(strings.Fields("stack init prod "+args)...).Want(t, 0).Err
		spec, err := os.ReadFile(filepath.Join(w.Session.Global.Dir, "stacks/Pulumi.prod.yaml"))
		if err != nil || !strings.Contains(string(spec), newest) || strings.Contains(said, "CoreOS") {
			t.Errorf("%s says %q, and writes:\n%s", args, said, spec)
		}

		w.Session.Newest = clitest.Releases{Err: errors.New("no network")}
		w.Run(strings.Fields("stack init offline "+args)...).Want(t, 0, "no network", "-s offline outdated --update")
	}
}

func TestInitWithRangeAndArchitecture(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Run("stack", "init", "prod", "--from", "aws", "--cidr", "10.60.0.1/16").Want(t, 2, "devctl:network.cidr")
	w.Run("stack", "init", "prod", "--from", "digitalocean", "--architecture", "arm64").Want(t, 2, "aws and servers only")
	w.Run("stack", "init", "prod", "--from", "aws", "--cidr", "10.60.0.0/16", "--architecture", "arm64").Want(t, 0)
	w.Run("stack", "init", "intel", "--from", "prod", "--architecture", "amd64").Want(t, 0)

	prod := w.Spec("prod")
	if prod.Network.CIDR != "10.60.0.0/16" || prod.Architecture != "arm64" || prod.Nodes.Data.MachineType != "t4g.small" {
		t.Errorf("the spec is:\n%s", read(w, "stacks/Pulumi.prod.yaml"))
	}
	if intel := w.Spec("intel"); intel.Architecture != "" || intel.Nodes.Main.MachineType != "t3.small" {
		t.Errorf("the copy is:\n%s", read(w, "stacks/Pulumi.intel.yaml"))
	}
}
