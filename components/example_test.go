package components_test

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/components/componentstest"
	"devctl/components/local"
)

func ExampleNewNetwork() {
	program := func(ctx *pulumi.Context) error {
		cloud := local.New(nil) // or that of another folder
		network, err := components.NewNetwork(ctx, "shop", cloud, components.NetworkArgs{Stack: "prod", CIDR: "198.18.0.0/24"})
		if err != nil {
			return err
		}
		ctx.Export("network", network.ID)
		return nil
	}

	componentstest.Print(program, "Network") // your main function calls pulumi.Run(program)
	// Output:
	// Network network
	// Network shop
}
