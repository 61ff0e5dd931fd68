package clouds

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/clouds/example"
	"devctl/test/program"
	"devctl/test/size"
)

// TestPulumiProjects runs `pulumi preview` in this repository and in the example, which is another module.
func TestPulumiProjects(t *testing.T) {
	size.Long(t, "it links programs with the providers' SDKs")
	t.Parallel()
	for _, tc := range []struct{ name, dir, spec, inVPC string }{
		{"repository", "../..", "stacks/Pulumi.aws.yaml", "$aws:ec2/securityGroup:SecurityGroup::main"},
		{"example", "../../examples/pulumi", "Pulumi.aws.yaml", "::aws:ec2/securityGroup:SecurityGroup::orders"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := newStack(t, "aws", map[string]string{awsImage: ami}, nil)
			home, ports := s.options.Home, s.options.Providers
			run := func(dir string, args ...string) []byte {
				cmd := exec.CommandContext(t.Context(), program.Built(t, "pulumi"), append(args, "--non-interactive", "--stack=aws")...)
				cmd.Dir, cmd.Stderr = dir, t.Output()
				cmd.Env = append(cmd.Environ(), "PULUMI_HOME="+home, "PULUMI_BACKEND_URL=file://"+home, "PULUMI_CONFIG_PASSPHRASE=test",
					"PULUMI_SKIP_UPDATE_CHECK=true", "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true",
					fmt.Sprintf("PULUMI_DEBUG_PROVIDERS=aws:%d,devctl:%d", ports["aws"], ports["devctl"]))
				out, err := cmd.Output()
				if err != nil {
					t.Fatalf("pulumi %s: %v\n%s", args, err, out)
				}
				return out
			}
			// Pulumi writes to the stack's file, so it gets a copy.
			copied := t.TempDir()
			check(t, os.Mkdir(filepath.Join(copied, "stacks"), 0o755))
			for _, file := range []string{"Pulumi.yaml", tc.spec} {
				text, err := os.ReadFile(filepath.Join(tc.dir, file))
				check(t, err)
				withoutPlugins, _, _ := strings.Cut(string(text), "\nplugins:") // their paths are relative
				check(t, os.WriteFile(filepath.Join(copied, file), []byte(withoutPlugins), 0o600))
			}
			run(copied, "stack", "init")
			args := []string{"preview", "--json", "--config-file", filepath.Join(copied, tc.spec)}
			if _, err := exec.LookPath("pulumi-language-go"); err != nil {
				t.Log("pulumi-language-go is not installed, so the test starts the program")
				args = append(args, "--client", example.ServeLanguage(t, os.Environ(), "go", "run", "."))
			}
			var plan struct {
				Steps []struct{ NewState savedResource }
			}
			check(t, json.Unmarshal(run(tc.dir, args...), &plan))
			planned := func(suffix string) savedResource {
				for _, step := range plan.Steps {
					if strings.HasSuffix(step.NewState.URN, suffix) {
						return step.NewState
					}
				}
				t.Fatalf("none of the %d steps is for %s", len(plan.Steps), suffix)
				return savedResource{}
			}
			planned("::devctl:index:Cluster$devctl:index:NodeGroup$aws:autoscaling/group:Group::data-1")
			planned("::devctl:index:Cluster$devctl:index:Endpoint$aws:ec2/eip:Eip::endpoint")
			vpc := planned("::devctl:index:Cluster$devctl:index:Network$aws:ec2/vpc:Vpc::network")
			if from := planned(tc.inVPC).PropertyDependencies["vpcId"]; !slices.Equal(from, []string{vpc.URN}) {
				t.Errorf("the VPC of %s comes from %q, want %s", tc.inVPC, from, vpc.URN)
			}
		})
	}
}
