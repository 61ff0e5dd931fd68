package digitalocean

import (
	"fmt"
	"strings"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// Endpoint reserves an address, and a DNS name if there is a hosted zone. The program does not assign the address to
// a load balancer. The load balancers do that themselves, and the next run must not undo it.
//
// The address is not in the stack's project: DigitalOcean lists it there under another name than its own, so each run
// would add it again.
func (c *Cloud) Endpoint(ctx *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	if err := c.parts.AddEndpoint(); err != nil {
		return components.Endpoint{}, err
	}

	ip, err := do.NewReservedIp(ctx, "endpoint", &do.ReservedIpArgs{
		Region: pulumi.String(c.options.Region),
	}, components.Child(ctx), pulumi.IgnoreChanges([]string{"dropletId"}), c.afterID())
	if err != nil {
		return components.Endpoint{}, fmt.Errorf("register the reserved IP: %w", err)
	}

	if c.options.HostedZone != "" {
		if err := c.Record(ctx, "endpoint", args.Domain, ip.IpAddress); err != nil {
			return components.Endpoint{}, err
		}
	}
	return components.Endpoint{Address: ip.IpAddress, ID: ip.IpAddress}, nil
}

// Record implements components.Namer. If the name has an A record, DigitalOcean keeps both.
func (c *Cloud) Record(ctx *pulumi.Context, resource, name string, address pulumi.StringInput) error {
	relative, below := strings.CutSuffix(name, "."+c.options.HostedZone)
	if !below {
		relative = "@" // the zone itself
	}

	_, err := do.NewDnsRecord(ctx, resource, &do.DnsRecordArgs{
		Domain: pulumi.String(c.options.HostedZone),
		Name:   pulumi.String(relative),
		Type:   pulumi.String("A"),
		Ttl:    pulumi.Int(components.NameTTL),
		Value:  address,
	}, components.Child(ctx))
	if err != nil {
		return fmt.Errorf("register the DNS record of %s: %w", name, err)
	}
	return nil
}
