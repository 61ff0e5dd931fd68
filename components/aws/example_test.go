package aws_test

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/components/aws"
	"devctl/components/componentstest"
)

// A VPC with a security group for each role, and an address for clients.
func ExampleNew() {
	program := func(ctx *pulumi.Context) error {
		cloud := aws.New(aws.Options{Region: "eu-central-1", CIDR: "10.10.0.0/16", Bucket: "shop-prod"})
		network, err := components.NewNetwork(ctx, "network", cloud, components.NetworkArgs{
			Stack: "prod",
			CIDR:  "10.10.0.0/16",
			Zones: []components.Zone{{Name: "eu-central-1a", CIDR: "10.10.0.0/19", Slots: "10.10.0.0/20"}},
		})
		if err != nil {
			return err
		}
		ctx.Export("workers", network.SecurityGroupIDs["worker"])

		_, err = components.NewEndpoint(ctx, "endpoint", cloud, components.EndpointArgs{Stack: "prod"})
		return err
	}

	componentstest.Print(program, "Vpc", "Subnet", "Eip") // your main function calls pulumi.Run(program)
	// Output:
	// Eip endpoint
	// Subnet eu-central-1a
	// Vpc network
}
