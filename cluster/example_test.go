package cluster_test

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/cluster"
	"devctl/components/componentstest"
)

// This runs in devctl's own project, which has the spec of the stack aws. examples/pulumi is a whole program.
func ExampleNew() {
	program := func(ctx *pulumi.Context) error {
		shop, err := cluster.New(ctx, "shop", cluster.Args{})
		if err != nil {
			return err
		}
		ctx.Export("workers", shop.Network.SecurityGroupIDs["worker"])
		return nil
	}

	componentstest.Print(program, "Cluster", "NodeGroup") // your main function calls pulumi.Run(program)
	// Output:
	// Cluster shop
	// NodeGroup data-nodes
	// NodeGroup main-nodes
	// NodeGroup worker-nodes
}
