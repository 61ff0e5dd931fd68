// Command stack runs a stack's program as a normal Pulumi project, whose Pulumi.yaml names it as main. Use it if you
// prefer `pulumi preview` to `devctl preview` for cloud stacks, see docs/guides/pulumi.md. devctl does not need it, because it
// runs the same program in its own process.
package main

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/cluster"
	"devctl/internal/base/version"
	"devctl/stacks"
)

func main() { pulumi.Run(run) }

func run(ctx *pulumi.Context) error {
	if _, err := cluster.New(ctx, stacks.ClusterName, cluster.Args{}); err != nil {
		return err
	}
	ctx.Export(version.StateOutput, pulumi.Int(version.StateFormat)) // devctl only changes a state that has it
	return nil
}
