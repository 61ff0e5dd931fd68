package clouds

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/api"
	"devctl/components"
	"devctl/stacks"
	"devctl/test/size"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkParents checks that all resources are in the cluster, and that each kind of component has some.
func checkParents(t *testing.T, exported []byte) {
	t.Helper()
	var parents []string
	for urn, r := range savedResources(t, exported) {
		if parent := resource.URN(r.Parent); !strings.Contains(urn, "::pulumi:providers:") {
			parents = append(parents, strings.ReplaceAll(string(parent.QualifiedType()), components.TypePrefix, "")+" "+parent.Name())
		}
	}
	slices.Sort(parents)
	want := []string{"Cluster cluster", "Cluster$Endpoint endpoint", "Cluster$Network network",
		"Cluster$NodeGroup data-nodes", "Cluster$NodeGroup main-nodes", "Cluster$NodeGroup worker-nodes"}
	if diff := cmp.Diff(want, slices.Compact(parents)); diff != "" {
		t.Errorf("parents (-want +got):\n%s", diff)
	}
}

// withoutComponents returns a state as the releases wrote it: the stack is the only parent.
func withoutComponents(t *testing.T, exported []byte) []byte {
	t.Helper()
	var state map[string]any
	check(t, json.Unmarshal(regexp.MustCompile(components.TypePrefix+`\w+\$`).ReplaceAll(exported, nil), &state))
	deployment := state["deployment"].(map[string]any)
	var stack any
	deployment["resources"] = slices.DeleteFunc(deployment["resources"].([]any), func(one any) bool {
		r := one.(map[string]any)
		if r["type"] == string(resource.RootStackType) {
			stack = r["urn"]
		} else if r["parent"] != nil {
			r["parent"] = stack
		}
		return strings.HasPrefix(r["type"].(string), components.TypePrefix)
	})
	data, err := json.Marshal(state)
	check(t, err)
	return data
}

// TestChangesWhileMoving changes resources in the same runs that move them into components.
func TestChangesWhileMoving(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	for _, pkg := range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
		t.Run(pkg, func(t *testing.T) {
			if pkg == stacks.ProviderAWS {
				size.Repeat(t, "the same test runs on DigitalOcean")
			}
			t.Parallel()
			s, v := newReleasedStack(t, pkg)
			_, _, err := s.run(up, v)
			check(t, err)
			things, moved := s.counts(), v.edit(t, "cidr: 10.", "cidr: 10.1")
			want, _, err := s.run(preview, moved)
			check(t, err)
			state, err := s.open(v).Export(t.Context())
			check(t, err)
			check(t, s.open(v).Import(t.Context(), withoutComponents(t, state), false))

			check(t, s.open(v).SetSecret(t.Context(), stacks.SecretNamespace+":"+api.SecretRedisApp, "a-password-of-my-own", time.Now()))
			s.options.Only = "**devctl:pki:Password::*"
			s.does("up of the passwords alone", up, v, "update Password "+api.SecretRedisApp+": value")
			s.options.Only = ""

			s.plans("another network", moved, want...)
			_, _, err = s.run(up, moved)
			check(t, err)
			if diff := cmp.Diff(things, s.counts()); diff != "" {
				t.Errorf("resources (-before +after):\n%s", diff)
			}
			s.plans("the moved stack", moved)
		})
	}
}
