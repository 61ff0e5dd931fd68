package components

import (
	"fmt"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// Register registers a resource by its type token, such as devctl:pki:Password. devctl's own provider has no SDK.
func Register(ctx *pulumi.Context, token, name string, inputs pulumi.Map, r pulumi.CustomResource, opts ...pulumi.ResourceOption) error {
	if err := ctx.RegisterResource(token, name, inputs, r, opts...); err != nil {
		return fmt.Errorf("register %s %s: %w", token, name, err)
	}
	return nil
}
