package stacks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// EtcdDisk is the name of the disk of a main node that is, or once was, the only one.
const EtcdDisk = api.DiskPrefix + "main-1"

// Saved is what the state of a program's stack says about its cluster. It is zero until an update has finished.
type Saved struct {
	Outputs   map[string]any // see DecodeOutputs
	Resources []SavedResource
}

// SavedResource is one of devctl's resources in a state.
type SavedResource struct {
	Type, Name string
	Outputs    map[string]any
}

// ReadSaved asks Pulumi for the state of the program's stack.
func ReadSaved(ctx *pulumi.Context) (saved Saved, err error) {
	// Pulumi crashes if it is asked for the resources of a stack that has no state yet, so the outputs come first.
	saved.Outputs, err = askPulumi(ctx, "readStackOutputs")
	if err != nil || len(saved.Outputs) == 0 {
		return Saved{}, err
	}
	resources, err := askPulumi(ctx, "readStackResourceOutputs")
	if err != nil {
		return Saved{}, err
	}

	hasCluster := false
	for key, value := range resources {
		urn := resource.URN(key)
		hasCluster = hasCluster || urn.Type().Package() == "devctl"
		if !strings.Contains(key, components.TypePrefix) && urn.Name() != EtcdDisk { // an adopted disk has no parent
			continue
		}
		described, _ := value.(map[string]any)
		outputs, _ := described["outputs"].(map[string]any)
		saved.Resources = append(saved.Resources, SavedResource{Type: string(urn.Type()), Name: urn.Name(), Outputs: outputs})
		if urn.Type() == components.ClusterType && len(outputs) > 0 { // see Cluster.SavedOutputs
			saved.Outputs = outputs
		}
	}

	if !hasCluster { // the outputs are those of a program that gets its cluster now
		return Saved{}, nil
	}
	return saved, nil
}

// askPulumi calls a function of Pulumi's engine for the program's stack.
func askPulumi(ctx *pulumi.Context, function string) (map[string]any, error) {
	args := struct {
		Name  string `pulumi:"name"`
		Stack string `pulumi:"stackName"`
	}{ctx.Stack(), ctx.Stack()}
	var found struct {
		Outputs map[string]any `pulumi:"outputs"`
	}

	if _, err := ctx.InvokePackageRaw("pulumi:pulumi:"+function, args, &found, ""); err != nil { // Invoke refuses secrets
		return nil, fmt.Errorf("read the state of stack %q: %w", ctx.Stack(), err)
	}
	return found.Outputs, nil
}

// FindEtcdDisk sets KeepEtcdDisk from the state of the program's stack. Call it before NewCluster, so that a stack that
// grows from one main node keeps etcd's disk.
func (s *Spec) FindEtcdDisk(ctx *pulumi.Context) error {
	saved, err := ReadSaved(ctx)
	if slices.ContainsFunc(saved.Resources, func(r SavedResource) bool { return r.Name == EtcdDisk }) {
		s.KeepEtcdDisk = true
	}
	return err
}

// HasEtcdDisk reports whether the first main node of a cloud stack keeps etcd's data on a disk that outlives its machine.
func (s *Spec) HasEtcdDisk() bool {
	return s.Facts().Disks && (s.Nodes.Main.Count == 1 || s.KeepEtcdDisk)
}
