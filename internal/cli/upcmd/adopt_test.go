package upcmd_test

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/components"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// fakeAccount has resources that are in no state.
type fakeAccount struct {
	t     *testing.T
	found []driver.Resource
	err   error
}

func (f fakeAccount) Unsaved(_ context.Context, _ *stacks.Spec, id string, saved []driver.Resource) ([]driver.Resource, error) {
	if want := []driver.Resource{{Type: "devctl:pki:Authority", Name: "authority", ID: "aws", Properties: map[string]any{"id": "aws", "caCert": "PEM"}}}; id != components.StackID("PEM") || !cmp.Equal(want, saved) {
		f.t.Errorf("asked for %s with %v in the state", id, saved)
	}
	return f.found, f.err
}

func (fakeAccount) Unmarked(context.Context, *stacks.Spec, []driver.Resource, bool) ([]driver.Unmarked, error) {
	return []driver.Unmarked{{Name: "the empty bucket b", Remedy: "delete it in the cloud's console"}}, nil
}

// TestAdopt checks what up and destroy do with resources that an interrupted update has created but not saved.
func TestAdopt(t *testing.T) {
	t.Parallel()
	group := driver.Resource{Type: "aws:autoscaling/group:Group", Name: "data-1", ID: "devctl-aws-data-1"}
	second := driver.Resource{Type: "aws:ec2/vpc:Vpc", Name: "network", ID: "vpc-1", Extra: true}
	both := []engine.Existing{{Type: group.Type, Name: group.Name, ID: group.ID}, {Type: second.Type, Name: "network@vpc-1", ID: second.ID}}
	for name, tc := range map[string]struct {
		command string
		found   []driver.Resource
		err     error
		code    int
		says    []string
		adopted []engine.Existing
	}{
		"nothing":    {"up", nil, nil, 0, []string{"may have left behind the empty bucket b. ", "delete it in the cloud's console"}, nil},
		"what stays": {"destroy", nil, nil, 0, []string{"If nothing else needs it, delete it in the cloud's console.", "stay, because their owner is not known: the empty bucket b."}, nil},
		"up":         {"up", []driver.Resource{group, second}, nil, 0, []string{"Found what an interrupted update or a change by hand has left behind: "}, both},
		"destroy":    {"destroy", []driver.Resource{group, second}, nil, 0, nil, both},
		"no answer":  {"up", nil, errors.New("timeout"), 1, []string{"nothing was changed: timeout"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
			w.Environ["DEVCTL_STACK"] = "aws"
			for _, secret := range w.Spec("aws").Secrets() {
				w.State.KnownSecrets[secret.Config] = clitest.Time
			}
			w.Fake.Account = func(context.Context, *stacks.Spec, string) (driver.Account, error) {
				return fakeAccount{t, tc.found, tc.err}, nil
			}
			w.Env.StateBasis = engine.Basis{Resources: []engine.BasisResource{{
				Type: "devctl:pki:Authority", Name: "authority", Properties: map[string]engine.Output{"id": {Value: "aws"}, "caCert": {Value: "PEM"}},
			}}}
			w.Env.UpEvents, w.Env.DestroyEvents = clitest.Creation(), clitest.Creation()
			w.Cluster.Statuses = []api.Status{clitest.Status()}
			w.Run(tc.command, "--yes").Want(t, tc.code, tc.says...)
			if d := cmp.Diff(tc.adopted, w.Env.Adopted); d != "" {
				t.Errorf("adopted (-want +got):\n%s", d)
			}
		})
	}
}
