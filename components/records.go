package components

import "github.com/pulumi/pulumi/sdk/v3/go/pulumi"

// Namer is a Cloud that has a DNS zone.
type Namer interface {
	// Record creates an A record for a name in the zone. resource is its name in the program.
	Record(ctx *pulumi.Context, resource, name string, address pulumi.StringInput) error
}
