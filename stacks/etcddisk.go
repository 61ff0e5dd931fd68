package stacks

import (
	"fmt"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
)

// EtcdDisk is the name of the disk of a main node that is, or once was, the only one.
const EtcdDisk = api.DiskPrefix + "main-1"

// FindEtcdDisk sets KeepEtcdDisk from the state of the program's stack. A program that Pulumi runs must call it before
// NewCluster, and export the cluster's outputs. Otherwise, a stack that grows from one main node loses etcd's disk.
func (s *Spec) FindEtcdDisk(ctx *pulumi.Context) error {
	args := struct {
		Name  string `pulumi:"name"`
		Stack string `pulumi:"stackName"`
	}{ctx.Stack(), ctx.Stack()}
	// Pulumi crashes if it is asked for the resources of a stack that has no state yet, so the outputs come first.
	var found struct {
		Outputs map[string]any `pulumi:"outputs"`
	}
	for _, function := range []string{"readStackOutputs", "readStackResourceOutputs"} {
		if _, err := ctx.InvokePackageRaw("pulumi:pulumi:"+function, args, &found, ""); err != nil { // Invoke refuses secrets
			return fmt.Errorf("read the state of stack %q: %w", ctx.Stack(), err)
		}
		if len(found.Outputs) == 0 {
			return nil
		}
	}
	for urn := range found.Outputs {
		if strings.HasSuffix(urn, "::"+EtcdDisk) {
			s.KeepEtcdDisk = true
		}
	}
	return nil
}

// HasEtcdDisk reports whether the first main node of a cloud stack keeps etcd's data on a disk that outlives its machine.
func (s *Spec) HasEtcdDisk() bool {
	return s.Facts().Disks && (s.Nodes.Main.Count == 1 || s.KeepEtcdDisk)
}
