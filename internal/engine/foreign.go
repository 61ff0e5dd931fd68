package engine

import (
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/components"
	"devctl/internal/base/version"
)

const (
	ownPackage  = "devctl:"
	clusterName = "cluster" // stacks.ClusterName
)

// foreignIn returns what tells the resources of another program from those of devctl's program in a state.
//
// devctl's program has one Cluster with everything in it, and exports the format of the state. Only adopted
// resources are outside it, and those of releases without components.
func foreignIn(state []stateResource) func(stateResource) bool {
	has := func(prefix string) bool {
		return slices.ContainsFunc(state, func(r stateResource) bool { return strings.HasPrefix(r.Type, prefix) })
	}
	if has(ownPackage) && !has(components.TypePrefix) { // from before components
		return func(stateResource) bool { return false }
	}

	outside := func(r stateResource) bool {
		inCluster := strings.HasPrefix(string(resource.URN(r.URN).QualifiedType()), components.ClusterType+resource.URNTypeDelimiter)
		return !inCluster && r.SourcePosition != "" && !structural(r.Type) && !strings.HasPrefix(r.Type, ownPackage)
	}
	if slices.ContainsFunc(state, outside) {
		return outside
	}

	outputs := root(state).Outputs // none until an update is complete
	otherOutputs := len(outputs) > 0 && outputs[version.StateOutput] == nil
	otherCluster := slices.ContainsFunc(state, func(r stateResource) bool {
		return r.Type == components.ClusterType && (urnName(r.URN) != clusterName || r.URN != flat(r.URN))
	})
	all := otherCluster || otherOutputs && has(components.TypePrefix)
	return func(stateResource) bool { return all }
}
