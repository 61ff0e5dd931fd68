package rehearsal

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/base/lists"
	"devctl/internal/engine/fakeprovider"
	"devctl/test/clouds/account"
	"devctl/test/clouds/example"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
)

const (
	exampleSpec = "Pulumi." + lab.Stack + ".yaml"
	ownHost     = "shop." + account.Zone
)

// ownProgram is a copy of examples/pulumi with the README's app.
type ownProgram struct {
	*scenario
	language string // address for Pulumi's --client
}

// TestOwnProgram follows docs/guides/pulumi.md.
func TestOwnProgram(t *testing.T) {
	lab.Run(t, "aws", func(l *lab.Lab) {
		p := &ownProgram{scenario: &scenario{Lab: l, provider: amazon(l), size: smallSize}}
		p.copyExample()
		p.build()

		p.share = []string{"refusals", "release", "destroy"}
		p.runAll(func(*scenario) { p.up() }, []step{
			{"refusals", func(*scenario) { p.refusals() }},
			{"release", func(*scenario) { p.release() }},
			{"recover", func(*scenario) { p.recoverStack() }},
			{"destroy", func(*scenario) { p.destroy() }},
		})
	})
}

// replace changes a file of the project. Each old text must be in it.
func (p *ownProgram) replace(file string, oldnew ...string) {
	text, err := os.ReadFile(filepath.Join(p.Dir, file))
	p.Check(err)
	for i := 0; i < len(oldnew); i += 2 {
		if !strings.Contains(string(text), oldnew[i]) {
			p.T.Fatalf("%s has no %q:\n%s", file, oldnew[i], text)
		}
	}
	p.Write(file, strings.NewReplacer(oldnew...).Replace(string(text)))
}

func (p *ownProgram) copyExample() {
	clone, err := filepath.Abs("../..")
	p.Check(err)
	p.Check(os.Remove(filepath.Join(p.Dir, "Pulumi.yaml")))
	p.Check(os.CopyFS(p.Dir, os.DirFS(filepath.Join(clone, "examples/pulumi"))))
	p.replace("go.mod", "../..", clone)
	p.replace("Pulumi.yaml", "../..", clone)

	copyShop(p.Lab, filepath.Join(p.Dir, "app"))
	p.replace("compose.yaml", "image: docker.io/library/nginx:1.27", "build: ./app", "[80]", "[8080]", "shop.example.com", ownHost)

	backend := "file://" + p.T.TempDir()
	p.Check(os.Rename(filepath.Join(p.Dir, "Pulumi.aws.yaml"), filepath.Join(p.Dir, exampleSpec)))
	p.replace(exampleSpec,
		"config:\n", "config:\n  devctl:acme: {directory: none}\n  devctl:backups: {bucket: "+backups+"}\n",
		"shop.example.com", ownHost,
		"s3://example-state?region=eu-central-1", backend,
		"    coreos:", "    hostedZone: Z0123456789\n    coreos:",
		"20GiB", "1GiB",
		"192.0.2.0/24", network.Admin+"/32",
		"- ssh-ed25519", "- "+p.SSHKey+" #",
	)
	p.Env = append(p.Env, "PULUMI_BACKEND_URL="+backend, "PULUMI_CONFIG_PASSPHRASE=shared", "DEVCTL_PASSPHRASE=shared",
		"PULUMI_HOME="+filepath.Join(p.Home, "pulumi"), "PULUMI_SKIP_UPDATE_CHECK=true",
		"PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true")
}

// build compiles the plugin and the program.
func (p *ownProgram) build() {
	plugin := filepath.Join(program.Built(p.T, "."), "pulumi-resource-devctl")
	program.Build(p.T, plugin, "../../cmd/pulumi-resource-devctl")

	shop := filepath.Join(p.T.TempDir(), "shop")
	program.Must(p.T, "env", "CGO_ENABLED=0", "go", "build", "-C", p.Dir, "-ldflags=-s -w", "-o", shop, ".")
	p.language = example.ServeLanguage(p.T, p.Env, shop)
}

// tryPulumi runs Pulumi's CLI. An error includes its output.
func (p *ownProgram) tryPulumi(args ...string) error {
	args = append(args, "--non-interactive", "--stack", lab.Stack)
	if args[0] == "up" {
		args = append(args, "--client", p.language)
	}

	cmd := exec.CommandContext(p.T.Context(), program.Built(p.T, "pulumi"), args...)
	cmd.Dir = p.Dir
	cmd.Env = p.Env
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("pulumi %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

func (p *ownProgram) wantRefusal(err error, text string) {
	p.T.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		p.T.Errorf("the error is %v, want %q in it", err, text)
	}
}

func (p *ownProgram) up() {
	p.Check(p.tryPulumi("stack", "init"))
	p.Check(p.tryPulumi("up", "--yes"))
	p.Devctl("deploy", "--timeout", "20m")
	p.waitHealthy()
	p.checkDatabase()

	p.Until("an order", func() error { return p.wantOrder(http.MethodPost) })
	p.checks = map[string]func() error{"the order": func() error { return p.wantOrder(http.MethodGet) }}
}

// wantOrder sends a request to the shop, whose answer lists all orders.
func (p *ownProgram) wantOrder(method string) error {
	answer, _, err := readOutputs(p.Lab).browse(method, "https://"+ownHost+"/?item=tea", "tea")
	if err == nil && !strings.Contains(answer, "Orders: tea") {
		return fmt.Errorf("the shop answers %q", answer)
	}
	return err
}

// checkDatabase checks that the program's own firewall admits the group that `devctl outputs` names for the workers.
func (p *ownProgram) checkDatabase() {
	ids, err := ask[struct{ SecurityGroupIDs map[string]string }](p.Lab, "outputs")
	p.Check(err)
	rule, found := lists.Find(p.World.Things(), func(t fakeprovider.Thing) bool {
		return t.Name == "orders" && strings.HasSuffix(t.Type, ":SecurityGroupRule")
	})
	if !found || rule.Inputs.Get("sourceSecurityGroupId").AsString() != ids.SecurityGroupIDs["worker"] {
		p.T.Errorf("the rule of the database is %v, and the groups are %v", rule.Inputs, ids.SecurityGroupIDs)
	}
}

// refusals tries what would lose data.
func (p *ownProgram) refusals() {
	p.World.Calls() // forgets the earlier ones
	p.wantRefusal(p.tryPulumi("destroy", "--yes"), "protected")
	for _, command := range []string{"up", "destroy"} {
		_, err := p.Try(command)
		p.wantRefusal(err, "another Pulumi program")
	}

	for _, edit := range [][2]string{{"10.10.0.0/16", "10.20.0.0/16"}, {"hostedZone:", "bucket: other\n    hostedZone:"}} {
		p.replace(exampleSpec, edit[0], edit[1])
		p.wantRefusal(p.tryPulumi("up", "--yes"), "marked for protection")
		p.replace(exampleSpec, edit[1], edit[0])
	}

	if made := p.World.Calls(); len(made) > 0 {
		p.T.Errorf("the refused commands have called %q", made)
	}
}

// release installs another Fedora CoreOS, with a setting that needs both tools.
func (p *ownProgram) release() {
	before := p.waitHealthy()
	p.replace(exampleSpec, "45.20261201.3.2", "45.20261215.3.0", "config:\n", "config:\n  devctl:egress: {}\n")
	_, err := p.Try("deploy")
	p.wantRefusal(err, "next: pulumi up")

	p.Check(p.tryPulumi("up", "--yes"))
	p.Devctl("deploy", "--timeout", "20m")
	p.Devctl("roll")
	for _, n := range p.waitHealthy().Nodes {
		if hasMachine(before, n.ID) || n.Outdated {
			p.T.Errorf("%s has the old system", n.Name)
		}
	}
}

// recoverStack lets devctl create the cluster with its data, and gives it back to the program.
func (p *ownProgram) recoverStack() {
	checks := p.checks
	p.destroy()
	p.Devctl("recover")
	before := p.waitHealthy()

	p.Check(p.tryPulumi("up", "--yes"))
	p.Devctl("deploy")
	for _, n := range p.waitHealthy().Nodes {
		if !hasMachine(before, n.ID) || n.Outdated {
			p.T.Errorf("the program has changed %s", n.Name)
		}
	}
	p.checks = checks
}

func (p *ownProgram) destroy() {
	p.Devctl("destroy", "--unprotect")
	p.Check(p.tryPulumi("destroy", "--yes"))
	p.checks = nil

	for _, left := range p.World.Things() {
		p.T.Errorf("destroy has left %s %s", left.Type, left.Name)
	}
	kept, err := ask[[]struct{ Name string }](p.Lab, "backup", "list")
	if days := p.Store.ExpiryDays(backups, lab.Stack+"/"); err != nil || len(kept) == 0 || days > 0 {
		p.T.Errorf("the backups are %v, and expire after %d days: %v", kept, days, err)
	}
}
