package aws

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/route53"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// Endpoint reserves an Elastic IP, and a DNS name if there is a hosted zone. The program does not assign the address to
// a load balancer. The load balancers do that themselves, and the next run must not undo it.
func (c *Cloud) Endpoint(ctx *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	if err := c.parts.AddEndpoint(); err != nil {
		return components.Endpoint{}, err
	}

	ip, err := ec2.NewEip(ctx, "endpoint", &ec2.EipArgs{
		Domain: pulumi.String("vpc"),
		Tags:   c.tags("Eip", "endpoint", components.NewTags(args.Stack, "endpoint")),
	}, c.child(ctx), pulumi.IgnoreChanges([]string{"instance", "networkInterface", "associateWithPrivateIp"}))
	if err != nil {
		return components.Endpoint{}, fmt.Errorf("register the Elastic IP: %w", err)
	}

	if c.options.HostedZone != "" {
		if err := c.Record(ctx, "endpoint", args.Domain, ip.PublicIp); err != nil {
			return components.Endpoint{}, err
		}
	}
	return components.Endpoint{Address: ip.PublicIp, ID: ip.AllocationId}, nil
}

// Record implements components.Namer. Route 53 refuses it if the name has an A record.
func (c *Cloud) Record(ctx *pulumi.Context, resource, name string, address pulumi.StringInput) error {
	_, err := route53.NewRecord(ctx, resource, &route53.RecordArgs{
		ZoneId:  pulumi.String(c.options.HostedZone),
		Name:    pulumi.String(name),
		Type:    pulumi.String("A"),
		Ttl:     pulumi.Int(components.NameTTL),
		Records: pulumi.StringArray{address},
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the DNS record of %s: %w", name, err)
	}
	return nil
}
