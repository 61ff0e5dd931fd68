package engine

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/components"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
)

// stateResource is a resource as Pulumi stores it.
type stateResource struct {
	URN, Type, ID, Parent      string
	Delete, PendingReplacement bool
	Created, Modified          time.Time
	Inputs, Outputs            map[string]any
	Dependencies               []string
	SourcePosition             string // where a program has registered it; empty after Adopt
}

func decodeResources(deployment []byte) ([]stateResource, error) {
	var state struct{ Resources []stateResource }
	err := json.Unmarshal(deployment, &state)
	return state.Resources, err
}

// resources reads a stack's file. Secrets stay encrypted.
func (b files) resources(stack string) ([]stateResource, error) {
	var file struct {
		Checkpoint struct {
			Latest struct{ Resources []stateResource }
		}
	}
	err := jsonfile.Read(b.checkpoint(stack), &file)
	return file.Checkpoint.Latest.Resources, err
}

// root returns the resource of the stack itself, which has its outputs. It is zero in an empty state.
func root(resources []stateResource) stateResource {
	found, _ := lists.Find(resources, func(r stateResource) bool { return r.Type == string(resource.RootStackType) })
	return found
}

// outputsIn returns devctl's outputs. The cluster of a team's own program has them too, because that program's exports
// can replace those of the stack.
func outputsIn(resources []stateResource) map[string]any {
	for _, r := range resources {
		if r.Type == components.ClusterType && !r.Delete && len(r.Outputs) > 0 {
			return r.Outputs
		}
	}
	return root(resources).Outputs
}

const providerPrefix = "pulumi:providers:"

// structural reports whether a type only organizes the state: the stack, providers and components. Users do not see these.
func structural(token string) bool {
	return token == string(resource.RootStackType) || strings.HasPrefix(token, providerPrefix) || strings.HasPrefix(token, components.TypePrefix)
}

// flat returns a URN without its parents. Events and plans use this form, which stays when a resource moves into a component.
func flat(urn string) string {
	u := resource.URN(urn)
	if !u.IsValid() {
		return urn
	}
	return string(resource.NewURN(u.Stack(), u.Project(), "", u.Type(), u.Name()))
}

func urnName(urn string) string {
	if !resource.URN(urn).IsValid() {
		return ""
	}
	return resource.URN(urn).Name()
}

// replaced returns the URNs, with the new ones in the place of each that has moved.
func replaced(urns []string, moved map[string][]string) (all []string) {
	for _, urn := range urns {
		if now, found := moved[urn]; found {
			all = append(all, now...)
		} else {
			all = append(all, urn)
		}
	}
	return all
}

// savedResource has all fields of a stateResource, also those that devctl does not know.
type savedResource map[string]any

// rewritten returns an exported state with other resources. change gets each resource in both forms.
func rewritten(exported []byte, change func([]stateResource, []savedResource) []savedResource) ([]byte, error) {
	var file, deployment map[string]json.RawMessage
	var saved []savedResource
	err := errors.Join(
		json.Unmarshal(exported, &file),
		json.Unmarshal(file["deployment"], &deployment),
		json.Unmarshal(deployment["resources"], &saved),
	)
	if err != nil {
		return nil, err
	}
	known, err := decodeResources(file["deployment"])
	if err != nil {
		return nil, err
	}
	if deployment["resources"], err = json.Marshal(change(known, saved)); err != nil {
		return nil, err
	}
	if file["deployment"], err = json.Marshal(deployment); err != nil {
		return nil, err
	}
	return json.Marshal(file)
}
