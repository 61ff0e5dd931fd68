package aws

import (
	"fmt"
	"slices"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi/internals"

	"devctl/api/facts"
	"devctl/components"
)

// ProviderVersion is the version of the provider's SDK and plugin. Package internal/engine/fakeprovider has a part of
// its schema.
const ProviderVersion = "6.83.2"

// secretSettings are the provider's credentials.
var secretSettings = []string{"accessKey", "secretKey", "token"}

// openProvider chooses the caller's provider, or else registers one. All components share that, so it has no parent:
// each additional provider would cost seconds and hundreds of megabytes.
func (c *Cloud) openProvider(ctx *pulumi.Context) error {
	if given := components.Provider(ctx, facts.AWS); given != nil {
		c.provider = pulumi.Provider(given)
		return c.checkRegion(ctx, given)
	}

	settings, err := c.providerSettings(ctx)
	if err != nil {
		return err
	}
	var provider aws.Provider
	err = ctx.RegisterResource("pulumi:providers:aws", "aws", settings, &provider,
		pulumi.Version(ProviderVersion), pulumi.AdditionalSecretOutputs(secretSettings))
	if err != nil {
		return fmt.Errorf("register the provider for AWS: %w", err)
	}
	c.provider = pulumi.Provider(&provider)
	return nil
}

// providerSettings returns the region, and the aws: keys of the stack's configuration. Pulumi itself only gives these
// to its default provider. Without such keys, the provider uses the same credentials as the AWS CLI.
func (c *Cloud) providerSettings(ctx *pulumi.Context) (pulumi.Map, error) {
	if region, set := ctx.GetConfig("aws:region"); set && region != c.options.Region {
		return nil, fmt.Errorf("aws:region is %s, but devctl:aws.region is %s: use one region", region, c.options.Region)
	}

	settings := pulumi.Map{
		"region":                    pulumi.String(c.options.Region),
		"skipCredentialsValidation": pulumi.Bool(false),
		"skipRegionValidation":      pulumi.Bool(true), // the plugin does not know regions that are newer
	}
	for field := range (aws.ProviderArgs{}).ElementType().Fields() {
		name := field.Tag.Get("pulumi")
		value, set := ctx.GetConfig("aws:" + name)
		if !set {
			continue
		}
		settings[name] = pulumi.String(value) // the provider decodes JSON, as it does for the default provider
		if ctx.IsConfigSecret("aws:"+name) || slices.Contains(secretSettings, name) {
			settings[name] = pulumi.ToSecret(value)
		}
	}
	return settings, nil
}

// checkRegion refuses a provider for another region than the one in the machines' configs and policies.
func (c *Cloud) checkRegion(ctx *pulumi.Context, given pulumi.ProviderResource) error {
	provider, readable := given.(*aws.Provider)
	if !readable { // it comes from another version of the SDK
		return nil
	}
	result, err := internals.UnsafeAwaitOutput(ctx.Context(), provider.Region.Elem())
	if err != nil {
		return fmt.Errorf("read the region of the provider: %w", err)
	}

	if region, _ := result.Value.(string); region != "" && region != c.options.Region {
		return fmt.Errorf("the provider is for %s, but devctl:aws.region is %s: use one region", region, c.options.Region)
	}
	return nil
}
