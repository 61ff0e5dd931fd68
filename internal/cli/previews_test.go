package cli

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/upcmd"
	"devctl/internal/clouds/program"
	"devctl/internal/engine"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
	"devctl/test/size"
)

// These tests run the real Pulumi engine (bin/pulumi) with stand-ins for the providers. They create a simulated stack
// once and preview each change with a copy of its state. You can read the results in testdata/previews.

// change is a typical change of a stack.
type change struct {
	name string
	// spec is a text in the spec and its replacement.
	spec [2]string
	// images changes the images of the nodes.
	images func(*images.Set)
	// packages are the new versions of packages in the images.
	packages images.Packages
	// secret is an imported password for the Redis user app.
	secret string
	// replaces are the names for --allow-replace.
	replaces []string
	// first is set if the stack does not exist yet.
	first bool
	// on are the providers that support the change. Nil means all.
	on []string
}

var onClouds = []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean}

// changes are the same for all providers. All of their specs contain the replaced texts.
var changes = []change{
	{name: "first", first: true},
	{name: "nothing"},
	{name: "more-data-nodes", spec: [2]string{"data: {count: 4", "data: {count: 5"}},
	{name: "fewer-data-nodes", spec: [2]string{"data: {count: 4", "data: {count: 3"}},
	{name: "disks", spec: [2]string{"data: {count: 4", "data: {disk: 20GiB, count: 4"}, on: onClouds},
	{name: "ssh-key", spec: [2]string{"example1 ada@example.com", "example2 grace@example.com"}},
	{name: "etcd-image", images: newEtcd},
	{name: "etcd-image-on-main-2", images: newEtcd, replaces: []string{"main-2"}, on: []string{stacks.ProviderDigitalOcean}},
	{name: "redis-image", images: func(set *images.Set) { set.Services[3].Ref = "localhost/devctl/redis:ba9876543210" }, on: onClouds},
	{name: "packages", packages: images.Packages{
		{Image: images.Common, Name: "redis", Old: "5:7.0.15-1~deb12u7", New: "5:7.0.15-1~deb12u10"},
		{Image: "trixie:all", Name: "glibc", Old: "2.41-12", New: "2.41-12+deb13u1"},
		{Image: "trixie:all", Name: "openssl", Old: "3.5.1-1", New: "3.5.4-1~deb13u1"},
		{Image: "trixie:all", Name: "zlib", New: "1:1.3.dfsg+really1.3.1-1"},
		{Image: "trixie:haproxy", Name: "haproxy", Old: "3.0.11-1", New: "3.0.11-1+deb13u1"},
	}},
	{name: "network", spec: [2]string{"cidr: 10.10.0.0/20", "cidr: 10.11.0.0/20"}},
	{name: "redis-password", secret: "Imported-correct-horse-battery"},
	{name: "daemon", images: func(set *images.Set) { set.Daemon.Data = []byte("another daemon") }, on: onClouds},
	{name: "machine-type", spec: [2]string{"main: {count: 3, machineType: c", "main: {count: 3, machineType: m"}, on: onClouds},
	{name: "coreos", spec: [2]string{"44.20260802.3.1", "44.20260901.3.0"}, on: onClouds},
	{name: "admins", spec: [2]string{"adminCidrs: [192.0.2.0/24]", "adminCidrs: [192.0.2.0/24, 198.51.100.7/32]"}, on: onClouds},
	{name: "more-workers", spec: [2]string{"max: 6", "max: 9"}, on: []string{stacks.ProviderAWS}},
	{name: "more-workers", spec: [2]string{"min: 2", "min: 3"}, on: []string{stacks.ProviderDigitalOcean}},
}

// repeats reports whether another provider previews the change with this index. The providers take turns, except for
// a new stack.
func (c change) repeats(index int, provider string) bool {
	providers := c.on
	if providers == nil {
		providers = slices.Sorted(maps.Keys(clitest.ExampleSpecs))
	}
	return !c.first && provider != providers[index%len(providers)]
}

func newEtcd(set *images.Set) { set.Services[0].Ref = "localhost/devctl/etcd:ba9876543210" }

func TestPreviewsOfTypicalChanges(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	for provider, spec := range clitest.ExampleSpecs {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			home := upOnPaper(t, provider, spec)
			for i, c := range changes {
				if c.on != nil && !slices.Contains(c.on, provider) {
					continue
				}
				t.Run(c.name, func(t *testing.T) {
					if c.repeats(i, provider) && !*clitest.Update {
						size.Repeat(t, "another provider previews this change")
					}
					t.Parallel()
					previewGolden(t, provider, spec, home, c)
				})
			}
		})
	}
}

// paperWorld returns devctl with a project of one stack, and a data folder.
func paperWorld(t *testing.T, provider, spec, home string) *clitest.World {
	t.Helper()
	w := newWorld(t)
	w.Write("stacks/Pulumi."+provider+".yaml", spec)
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	w.Fake.Images = func() (*images.Set, error) { return clitest.PaperImages(), nil }
	w.Environ["DEVCTL_BIN_DIR"], w.Environ["DEVCTL_HOME"] = bin, home
	w.Session.Global.Dir, w.Session.Global.Stack = w.Dir, provider
	return w
}

// upOnPaper creates a simulated stack and returns the data folder with its state.
func upOnPaper(t *testing.T, provider, text string) (home string) {
	t.Helper()
	home = t.TempDir()
	w := paperWorld(t, provider, text, home)
	s, err := upcmd.OpenOffline(t.Context(), w.Session, w.Spec(provider), w.Spec(provider), "itself", nil,
		deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	copyTree(t, s.Home, home)
	return home
}

// previewGolden previews a change in all formats.
func previewGolden(t *testing.T, provider, text, base string, c change) {
	t.Helper()
	if c.spec[0] != "" {
		if !strings.Contains(text, c.spec[0]) {
			t.Fatalf("the spec has no %q", c.spec[0])
		}
		text = strings.Replace(text, c.spec[0], c.spec[1], 1)
	}
	home := t.TempDir()
	if !c.first {
		copyTree(t, base, home)
	}
	w := paperWorld(t, provider, text, home)
	set := clitest.PaperImages()
	if c.images != nil {
		c.images(set)
	}
	if c.packages != nil {
		w.Write("stacks/Pulumi."+provider+".packages", c.packages.String())
		etcd := set.Etcd()                      // does not depend on packages
		set.Services[3].Suite = images.Bookworm // Redis
		set = set.With(c.packages)
		set.Services[0].Ref = etcd
	}
	w.Fake.Images = func() (*images.Set, error) { return set, nil }
	if c.secret != "" {
		s, err := w.Session.Engine(t.Context(), engine.Options{Stack: provider})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.SetSecret(t.Context(), stacks.SecretNamespace+":redis-app", c.secret, clitest.Time); err != nil {
			t.Fatal(err)
		}
	}
	spec := w.Spec(provider)
	s, err := upcmd.OpenOffline(t.Context(), w.Session, spec, nil, "", c.replaces, deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	previewer, err := apply.Previewer(w.Session, spec, s, deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	found, err := s.Compare(t.Context(), previewer)
	if err != nil {
		t.Fatal(err)
	}
	plan := apply.PlanOf(upcmd.OfflineInput(spec, s), found)
	compareFormats(t, filepath.Join("previews", provider, c.name), plan)
	if plan.Empty() != (c.name == "nothing") {
		t.Errorf("empty is %v", plan.Empty())
	}
	data := fmt.Sprint(plan)
	values, err := s.SecretValues(t.Context())
	if err != nil || !c.first && len(values) == 0 {
		t.Fatalf("the stack has %d secrets, %v", len(values), err)
	}
	for _, value := range append(values, c.secret) {
		// Check every line of a secret configuration, except the header and footer lines of PEM.
		for line := range strings.FieldsSeq(value) {
			if len(line) > 20 && !strings.HasPrefix(line, "{") && strings.Contains(data, line) {
				t.Errorf("the plan has a secret in it: %q", line)
			}
		}
	}
}

// compareFormats compares a plan as text, Markdown and JSON with golden files.
func compareFormats(t *testing.T, name string, plan planview.Plan) {
	t.Helper()
	clitest.Golden(t, name+".txt", strings.Join(plan.Lines(output.Style{}), "\n")+"\n")
	clitest.Golden(t, name+".md", plan.Markdown("devctl preview -s "+plan.Stack))
	var b bytes.Buffer
	if err := output.Write(&b, output.JSON, plan, func(io.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	clitest.Golden(t, name+".json", stackID.ReplaceAllString(b.String(), "${1}STACK-ID$2"))
}

// stackID matches the random ID of a stack in tags and descriptions.
var stackID = regexp.MustCompile(`(of devctl, )[0-9a-f]{12}|[0-9a-f]{12}(/)`)

func copyTree(t *testing.T, from, to string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, relative)
		if entry.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, data, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestPreviewAgainst compares two versions of a spec on the command line, on an otherwise empty machine.
func TestPreviewAgainst(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	text, home := clitest.ExampleSpecs[stacks.ProviderAWS], t.TempDir()
	base := paperWorld(t, "prod", text, home)
	w := paperWorld(t, "prod", strings.Replace(text, "data: {count: 4", "data: {count: 5", 1), home)
	for _, name := range []string{"HOME", "DOCKER_HOST", "AWS_ACCESS_KEY_ID"} {
		w.Environ[name] = "/nonexistent"
	}
	r := w.Run("-s", "prod", "preview", "--against", base.Dir, "--detailed-exitcode").Want(t, 2)
	for _, line := range []string{"  + data-5 is created\n", "Compared with the spec in " + base.Dir + ".\n", "Stack prod: 3 to create, "} {
		if !strings.Contains(r.Out, line) {
			t.Errorf("the preview does not say %q:\n%s", line, r.Out)
		}
	}
	base.Run("-s", "prod", "preview", "--against", base.Dir, "--detailed-exitcode").Want(t, 0)
	w.Run("-s", "prod", "preview", "--against", "HEAD").Want(t, 1, "--against needs a folder")
	w.Run("-s", "prod", "preview", "--against", base.Dir, "--allow-replace", "data-12").Want(t, 2, `--allow-replace does not take "data-12": stack "prod" has no such node`)
	w.Run("-s", "prod", "preview", "--offline", "--save-plan", filepath.Join(w.Dir, "nowhere", "plan.json")).Want(t, 1, "write plan ", "next: use a file in a folder that you can write to")
	moved := paperWorld(t, "prod", strings.Replace(text, "clientCidrs:", "port: 7011, clientCidrs:", 1), home)
	r = moved.Run("-s", "prod", "preview", "--against", base.Dir).Want(t, 0)
	said := strings.Join(strings.Fields(r.Out), " ")
	for _, words := range []string{
		"users notice an outage: clients need the endpoint's new port 7011: the old port 7010 closes, with all its connections ~ on 2 of the workers",
		"- bind :7010 ssl crt /etc/devctl/services/haproxy.service/endpoint.pem + bind :7011 ssl crt ",
	} {
		if !strings.Contains(said, words) {
			t.Errorf("the preview of another port does not say %q:\n%s", words, r.Out)
		}
	}

	broken := paperWorld(t, "prod", text+"  devctl:services: [team.yaml]\n", home)
	broken.Write("stacks/team.yaml", "services: {web: {image: web, nmae: x}}")
	broken.Run("-s", "prod", "preview", "--against", base.Dir).Want(t, 2, "team.yaml:1", "nmae")

	empty := newWorld(t)
	r = w.Run("-s", "prod", "preview", "--against", empty.Dir).Want(t, 0)
	said = strings.Join(strings.Fields(r.Out), " ")
	if want := "- What exists: there is no stack prod in " + empty.Dir + ", so everything looks new."; !strings.Contains(said, want) {
		t.Errorf("the preview does not say %q:\n%s", want, r.Out)
	}
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("it left %v in the data folder, %v", left, err)
	}
}

// TestPreviewThatFails checks that the log named in the error is kept.
func TestPreviewThatFails(t *testing.T) {
	t.Parallel()
	w := paperWorld(t, "prod", clitest.ExampleSpecs[stacks.ProviderDigitalOcean], t.TempDir())
	w.Fake.Images = func() (*images.Set, error) {
		set := clitest.PaperImages()
		set.Services[0].Ref = "" // the program does not run without etcd
		return set, nil
	}
	r := w.Run("-s", "prod", "preview", "--offline").Want(t, 1, "preview failed:", "the log is in")
	_, dir, _ := strings.Cut(r.Err, "the log is in ")
	dir, _, _ = strings.Cut(strings.TrimSpace(dir), "\n")
	if _, err := os.Stat(dir); err != nil {
		t.Errorf("there is no log in %q: %v", dir, err)
	}
	if i := strings.Index(dir, "/runs/"); i > 0 {
		if err := os.RemoveAll(dir[:i]); err != nil {
			t.Error(err)
		}
	}
}

// TestPreviewWithDisks checks what a preview says about the disks and their services.
func TestPreviewWithDisks(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	text := strings.Replace(clitest.ExampleSpecs[stacks.ProviderDigitalOcean], "data: {", "data: {disk: 20GiB, ", 1)
	home := upOnPaper(t, stacks.ProviderDigitalOcean, text)
	for edit, want := range map[[2]string]string{
		{"count: 4", "count: 3"}:       "a disk is deleted with everything on it.*--allow-replace data-4,disk-data-4",
		{"s-2vcpu-4gb", "s-4vcpu-8gb"}: "services with volumes stop until their node is back",
	} {
		w := paperWorld(t, stacks.ProviderDigitalOcean, strings.Replace(text, edit[0], edit[1], 1), home)
		out := w.Run("-s", stacks.ProviderDigitalOcean, "preview", "--offline").Want(t, 0).Out
		if !regexp.MustCompile(want).MatchString(strings.Join(strings.Fields(out), " ")) {
			t.Errorf("the preview does not say %q:\n%s", want, out)
		}
	}
}

func TestPreviewNamesAddressesForEgress(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	text := strings.Replace(clitest.ExampleSpecs[stacks.ProviderAWS], "data: {", "data: {disk: 20GiB, ", 1)
	w := paperWorld(t, stacks.ProviderAWS, text+"  devctl:egress: {}\n", upOnPaper(t, stacks.ProviderAWS, text))
	out := w.Run("-s", stacks.ProviderAWS, "preview", "--offline").Want(t, 0).Out
	clitest.WantWords(t, out, "create 4 addresses", "each data node gets a public address, which costs money", "rule of data nodes: tcp 443 to 0.0.0.0/0")
}

// newWorld returns devctl with the real programs of the clouds.
func newWorld(t *testing.T) *clitest.World {
	t.Helper()
	w := clitest.NewWorld(t)
	w.Fake.Cloud = program.Cloud
	return w
}
