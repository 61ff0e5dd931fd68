package digitalocean_test

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/components/componentstest"
	"devctl/components/digitalocean"
)

// A VPC with a firewall for each role, and an address for clients.
func ExampleNew() {
	program := func(ctx *pulumi.Context) error {
		cloud := digitalocean.New(digitalocean.Options{Region: "fra1", CIDR: "10.20.0.0/20", Project: "shop"})
		_, err := components.NewNetwork(ctx, "network", cloud, components.NetworkArgs{Stack: "prod", CIDR: "10.20.0.0/20"})
		if err != nil {
			return err
		}

		_, err = components.NewEndpoint(ctx, "endpoint", cloud, components.EndpointArgs{Stack: "prod"})
		return err
	}

	componentstest.Print(program, "Vpc", "Firewall", "ReservedIp") // your main function calls pulumi.Run(program)
	// Output:
	// Firewall data
	// Firewall main
	// Firewall worker
	// ReservedIp endpoint
	// Vpc network
}
