package aws

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// Endpoint reserves an Elastic IP, and a DNS name if there is a hosted zone. The program does not assign the address to
// a load balancer. The load balancers do that themselves, and the next run must not undo it.
func (c *Cloud) Endpoint(ctx *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	ip, err := c.register(ctx, "aws:ec2/eip:Eip", "endpoint", pulumi.Map{
		"domain": pulumi.String("vpc"),
		"tags":   tags(components.NewTags(args.Stack, "endpoint")),
	}, pulumi.IgnoreChanges([]string{"instance", "networkInterface", "associateWithPrivateIp"}))
	if err != nil {
		return components.Endpoint{}, err
	}
	if c.options.HostedZone != "" {
		_, err := c.register(ctx, "aws:route53/record:Record", "endpoint", pulumi.Map{
			"zoneId":  pulumi.String(c.options.HostedZone),
			"name":    pulumi.String(args.Domain),
			"type":    pulumi.String("A"),
			"ttl":     pulumi.Int(components.NameTTL),
			"records": pulumi.Array{ip.PublicIP},
		})
		if err != nil {
			return components.Endpoint{}, err
		}
	}
	return components.Endpoint{Address: ip.PublicIP, ID: ip.AllocationID}, nil
}
