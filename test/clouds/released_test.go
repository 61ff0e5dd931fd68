package clouds

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/test/size"
)

// released has a spec for each cloud, and the state that release f13d7ef7 exported after `up` with it. The release ran
// newReleasedStack from this file. Never write these states again with newer code.
const released = "testdata/f13d7ef7"

const releasedImage = "fedora-coreos-44.20260802.3.1-x86_64"

// fixedConfig is a cloud whose machines get the same Ignition config in all releases. A new config must change machines.
type fixedConfig struct{ components.Cloud }

func (c fixedConfig) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	args.Config = `{"ignition":{"version":"3.3.0"}}`
	return c.Cloud.NodeGroup(ctx, args)
}

// Network leaves out the rules that an upgrade adds: for the tunnel between instances, for volume backups, and for the ports that
// Redis members announce.
func (c fixedConfig) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	added := []int{api.TunnelPort, api.VolumeBackupsPort, api.RedisMemberPorts(1).First}
	isNew := func(r components.Rule) bool { return slices.Contains(added, r.First) }
	args.Rules = slices.DeleteFunc(slices.Clone(args.Rules), isNew)
	return c.Cloud.Network(ctx, args)
}

// newReleasedStack returns a stack without a state, and a setting that uses every type of resource.
func newReleasedStack(t *testing.T, pkg string) (*stack, setting) {
	t.Helper()
	cloud := digitalOcean
	if pkg == stacks.ProviderAWS {
		cloud = amazon
	}
	s := newStack(t, pkg, map[string]string{releasedImage: ami}, func(t *testing.T, spec *stacks.Spec, images []string) components.Cloud {
		return fixedConfig{cloud(t, spec, images)}
	})
	spec, err := os.ReadFile(filepath.Join(released, pkg+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	v := publishing(shipped(t, pkg))
	v.spec = string(spec)
	return s, v
}

// TestReleasedState checks that the program changes no resource of a released stack, except for three settings and a policy on AWS.
func TestReleasedState(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	for _, pkg := range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
		t.Run(pkg, func(t *testing.T) {
			t.Parallel()
			s, v := newReleasedStack(t, pkg)
			s.options.SecretsProvider = ""
			check(t, os.WriteFile(filepath.Join(s.options.Home, "passphrase"), []byte("only for tests\n"), 0o600))
			before := unzip(t, filepath.Join(released, pkg+".json.gz"))
			if err := s.open(v).Import(t.Context(), before, false); err != nil {
				t.Fatal(err)
			}
			check(t, stackstate.CheckOwn(t.Context(), pkg, s.open(v)))
			if pkg == stacks.ProviderAWS {
				s.plans("the released group of workers", v, "update Group worker: instanceRefresh maxSize suspendedProcesses", "update RolePolicy main: policy")
				before = withUpdatedMachines(t, withImageRights(before), s.spec(v))
				if err := s.open(v).Import(t.Context(), before, false); err != nil {
					t.Fatal(err)
				}
			}
			var added []string
			if pkg == stacks.ProviderDigitalOcean {
				added = []string{"create SpacesBucketObject main-addresses"}
			}
			s.plans("the released stack", v, added...)
			s.does("up of the released stack", up, v, added...)

			// A preview does not show providers, options, dependencies, or which values are secret.
			after, err := s.open(v).Export(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			checkParents(t, after)
			check(t, stackstate.CheckOwn(t.Context(), pkg, s.open(v)))
			varying := cmpopts.IgnoreMapEntries(func(key string, _ any) bool {
				return strings.HasSuffix(key, "::main-addresses") ||
					key == "__pulumi-go-provider-version" || // the test binary that wrote the state did not know it
					slices.Contains([]string{"ciphertext", "path"}, key) // of a secret, and of the daemon's file
			})
			unordered := cmpopts.SortSlices(func(a, b string) bool { return a < b })
			if diff := cmp.Diff(savedResources(t, withRuleNames(t, before, after)), savedResources(t, withoutComponents(t, after)), varying, unordered, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("state (-released +now):\n%s", diff)
			}
		})
	}
}

// withRuleNames returns a state whose rules have the names of those with the same IDs in a newer one.
func withRuleNames(t *testing.T, exported, newer []byte) []byte {
	t.Helper()
	urns := map[string]string{}
	for urn, r := range savedResources(t, withoutComponents(t, newer)) {
		urns[r.ID] = urn
	}
	for urn, r := range savedResources(t, exported) {
		if strings.Contains(urn, awsRule) {
			exported = bytes.ReplaceAll(exported, []byte(urn+`"`), []byte(urns[r.ID]+`"`))
		}
	}
	return exported
}

// withImageRights returns a state in which the main nodes may pass on the images of operators.
func withImageRights(exported []byte) []byte {
	const bucket, next = "arn:aws:s3:::devctl-aws-aws-example-com", `{"Sid":"ScaleWorkers"`
	const rights = `{"Sid":"RelayImages","Effect":"Allow","Action":["s3:GetObject","s3:PutObject"],` +
		`"Resource":["` + bucket + `/services/*"]},` +
		`{"Sid":"FindImages","Effect":"Allow","Action":["s3:ListBucket"],"Resource":["` + bucket + `"],` +
		`"Condition":{"StringLike":{"s3:prefix":["services/*"]}}},`
	escape := strings.NewReplacer(`"`, `\"`).Replace // a policy is a string in the state
	return []byte(strings.ReplaceAll(string(exported), escape(next), escape(rights+next)))
}

// withUpdatedMachines returns a state after the update of the groups and their disks, which are not in the test's world.
func withUpdatedMachines(t *testing.T, exported []byte, spec *stacks.Spec) []byte {
	t.Helper()
	type object = map[string]any
	var state object
	if err := json.Unmarshal(exported, &state); err != nil {
		t.Fatal(err)
	}
	resources, triggers := state["deployment"].(object)["resources"].([]any), object{}
	for _, r := range resources {
		r := r.(object)
		if prefix, found := strings.CutSuffix(r["urn"].(string), awsGroup+"::worker"); found {
			r["replaceWith"], r["replacementTrigger"] = []string{prefix + "aws:ec2/vpc:Vpc::network"}, spec.Network.CIDR
			delete(r["propertyDependencies"].(object), "instanceRefresh")
			r["propertyDependencies"].(object)["suspendedProcesses"] = []string{}
			for _, properties := range []object{r["inputs"].(object), r["outputs"].(object)} {
				delete(properties, "instanceRefresh")
				properties["maxSize"] = spec.Nodes.Worker.Max + 1
				properties["suspendedProcesses"] = []string{"AZRebalance"}
			}
		} else if r["type"] == awsGroup { // only new groups get this setting
			const setting = "ignoreFailedScalingActivities"
			ignored, _ := r["ignoreChanges"].([]any)
			r["ignoreChanges"] = append(ignored, setting)
			r["propertyDependencies"].(object)[setting] = []string{}
			name := resource.URN(r["urn"].(string)).Name()
			triggers[api.DiskPrefix+name] = r["replacementTrigger"]
		}
	}
	for _, r := range resources { // a disk gets the trigger of its node's group
		if r := r.(object); r["type"] == awsVolume {
			r["replacementTrigger"] = triggers[resource.URN(r["urn"].(string)).Name()]
		}
	}
	updated, err := json.Marshal(state)
	if err != nil {
		t.Fatal(err)
	}
	return updated
}

// savedResource is the part of a resource's state that decides what later runs do with it.
type savedResource struct {
	URN, ID, Parent, Provider                                  string
	Custom, Protect, RetainOnDelete                            bool
	Inputs, Outputs, CustomTimeouts                            map[string]any
	Dependencies, IgnoreChanges, ReplaceOnChanges, ReplaceWith []string
	PropertyDependencies                                       map[string][]string
	ReplacementTrigger                                         any
}

// savedResources returns the providers and their resources in an exported state, by URN.
func savedResources(t *testing.T, exported []byte) map[string]savedResource {
	t.Helper()
	var state struct {
		Deployment struct{ Resources []savedResource }
	}
	if err := json.Unmarshal(exported, &state); err != nil {
		t.Fatal(err)
	}
	all := map[string]savedResource{}
	for _, r := range state.Deployment.Resources {
		if r.Custom {
			all[r.URN] = r
		}
	}
	if len(all) == 0 {
		t.Fatal("the state has no resources")
	}
	return all
}

func unzip(t *testing.T, path string) []byte {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
