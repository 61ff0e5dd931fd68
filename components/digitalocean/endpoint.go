package digitalocean

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// Endpoint reserves an address. The program does not assign it to a load balancer. The load balancers do that
// themselves, and the next run must not undo it. The address is not in the stack's project: DigitalOcean lists it there
// under another name than its own, so each run would add it again.
func (c *Cloud) Endpoint(ctx *pulumi.Context, _ components.EndpointArgs) (components.Endpoint, error) {
	ip, err := register(ctx, "digitalocean:index/reservedIp:ReservedIp", "endpoint", pulumi.Map{
		"region": pulumi.String(c.options.Region),
	}, pulumi.IgnoreChanges([]string{"dropletId"}), c.afterID())
	if err != nil {
		return components.Endpoint{}, err
	}
	return components.Endpoint{Address: ip.IP, ID: ip.IP}, nil
}
