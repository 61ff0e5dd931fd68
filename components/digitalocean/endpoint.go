package digitalocean

import (
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// Endpoint reserves an address, and a DNS name if there is a hosted zone. The program does not assign the address to
// a load balancer. The load balancers do that themselves, and the next run must not undo it.
//
// The address is not in the stack's project: DigitalOcean lists it there under another name than its own, so each run
// would add it again.
func (c *Cloud) Endpoint(ctx *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	ip, err := register(ctx, "digitalocean:index/reservedIp:ReservedIp", "endpoint", pulumi.Map{
		"region": pulumi.String(c.options.Region),
	}, pulumi.IgnoreChanges([]string{"dropletId"}), c.afterID())
	if err != nil {
		return components.Endpoint{}, err
	}
	if zone := c.options.HostedZone; zone != "" {
		name, below := strings.CutSuffix(args.Domain, "."+zone)
		if !below {
			name = "@" // the zone itself
		}
		_, err := register(ctx, "digitalocean:index/dnsRecord:DnsRecord", "endpoint", pulumi.Map{
			"domain": pulumi.String(zone),
			"name":   pulumi.String(name),
			"type":   pulumi.String("A"),
			"ttl":    pulumi.Int(components.NameTTL),
			"value":  ip.IP,
		})
		if err != nil {
			return components.Endpoint{}, err
		}
	}
	return components.Endpoint{Address: ip.IP, ID: ip.IP}, nil
}
