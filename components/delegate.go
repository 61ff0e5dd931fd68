package components

import "github.com/pulumi/pulumi/sdk/v3/go/pulumi"

// Delegator is a Cloud that can leave the care of machines to the stack's controllers, see NodeGroupArgs.Delegated.
type Delegator interface {
	// Delegate stores how the machines of all groups are created, so call it last. It returns the value of facts.FleetSecret.
	Delegate(ctx *pulumi.Context, stack string) (pulumi.StringOutput, error)
}
