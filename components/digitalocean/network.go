package digitalocean

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/base/lists"
)

// Description returns how the descriptions of a stack's project, VPC and image start. The stack's ID follows.
func Description(stack string) string { return facts.StackDescription(stack) }

// Network creates the VPC, the project, and a firewall for each role. A firewall applies to all machines with the
// role's tag. This includes machines that a pool creates later, and traffic inside the VPC.
func (c *Cloud) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	c.parts.AddNetwork()
	c.id = args.ID
	c.description = pulumi.Sprintf("%s, %s", Description(args.Stack), args.ID)

	var err error
	c.project, err = do.NewProject(ctx, "project", &do.ProjectArgs{
		Name:        pulumi.String(c.options.Project),
		Description: c.description,
		Purpose:     pulumi.String("Service or API"),
	}, components.Child(ctx))
	if err != nil {
		return components.Network{}, fmt.Errorf("register the project: %w", err)
	}

	// The range is part of the name, because names are unique. A VPC with a new range must exist before the old one can
	// be deleted. By default, the provider first deletes resources with a fixed name.
	vpc, err := do.NewVpc(ctx, "network", &do.VpcArgs{
		Name:        pulumi.String(api.ResourceName(args.Stack, components.Hyphens(args.CIDR))),
		Description: c.description,
		IpRange:     pulumi.String(args.CIDR),
		Region:      pulumi.String(c.options.Region),
	}, components.Child(ctx), components.HoldsData(ctx), pulumi.DeleteBeforeReplace(false))
	if err != nil {
		return components.Network{}, fmt.Errorf("register the VPC: %w", err)
	}

	if err := c.firewalls(ctx, args, vpc); err != nil {
		return components.Network{}, err
	}
	return components.Network{ID: vpc.ID().ToStringOutput()}, nil
}

// firewalls registers the tag and the firewall of each role.
func (c *Cloud) firewalls(ctx *pulumi.Context, args components.NetworkArgs, vpc pulumi.Resource) error {
	made := []pulumi.Resource{vpc} // its range shows whose firewalls they are, if they are in no state
	for _, role := range api.Roles() {
		// Deleting a tag would take the firewall from another stack's droplets with this tag. `devctl destroy` checks that first.
		tag, err := do.NewTag(ctx, string(role), &do.TagArgs{Name: pulumi.String(roleTag(args.Stack, role))},
			components.Child(ctx), pulumi.RetainOnDelete(true))
		if err != nil {
			return fmt.Errorf("register the tag of the %s nodes: %w", role, err)
		}
		made = append(made, tag) // a rule can only name existing tags
	}

	for _, role := range api.Roles() {
		in := inbound(args.Stack, role, args.Rules)
		out := append(outbound(args.CIDR, args.Rules), egress(args, role)...)
		if over := len(in) + len(out) - maxRules; over > 0 {
			return fmt.Errorf("the firewall of the %s nodes needs %d rules, but DigitalOcean allows %d: "+
				"publish %d fewer ports, or list fewer in devctl:egress", role, maxRules+over, maxRules, over)
		}

		firewall, err := do.NewFirewall(ctx, string(role), &do.FirewallArgs{
			Name:          pulumi.String(api.ResourceName(args.Stack, string(role))),
			Tags:          pulumi.ToStringArray([]string{roleTag(args.Stack, role)}),
			InboundRules:  in,
			OutboundRules: out,
		}, components.Child(ctx), pulumi.DependsOn(made))
		if err != nil {
			return fmt.Errorf("register the firewall of the %s nodes: %w", role, err)
		}
		c.ready = append(c.ready, firewall)
	}
	return nil
}

// maxRules is how many rules DigitalOcean allows for a firewall, in both directions together.
const maxRules = 50

// inbound returns the incoming rules of a role, one for each port or range of ports.
//
// VRRP is not included, because the firewall only supports TCP, UDP and ICMP. On DigitalOcean, VRRP does not decide
// which node has the endpoint's address.
func inbound(stack string, role api.Role, rules []components.Rule) do.FirewallInboundRuleArray {
	type ports struct {
		first, last int
		protocol    components.Protocol
	}
	type from struct{ tags, cidrs []string }

	opened := map[ports]from{}
	for _, r := range rules {
		if r.Role != role || r.Protocol == components.VRRP {
			continue
		}
		key := ports{r.First, r.Last, r.Protocol}
		who := opened[key]
		if r.From != "" {
			who.tags = append(who.tags, roleTag(stack, r.From))
		}
		who.cidrs = append(who.cidrs, r.CIDRs...)
		opened[key] = who
	}

	order := slices.SortedFunc(maps.Keys(opened), func(a, b ports) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.last, b.last), cmp.Compare(a.protocol, b.protocol))
	})

	var out do.FirewallInboundRuleArray
	for _, key := range order {
		rule := do.FirewallInboundRuleArgs{
			Protocol:  pulumi.String(key.protocol),
			PortRange: pulumi.String(portRange(key.first, key.last)),
		}
		who := opened[key]
		if len(who.tags) > 0 {
			rule.SourceTags = sorted(who.tags)
		}
		if len(who.cidrs) > 0 {
			rule.SourceAddresses = sorted(who.cidrs)
		}
		out = append(out, rule)
	}
	return out
}

// outbound returns the outgoing rules of all machines. They can reach the others in the VPC, and
// the necessary services outside. A firewall blocks everything without a rule, including DHCP. Without DHCP, a droplet
// with a custom image loses its address.
func outbound(cidr string, incoming []components.Rule) do.FirewallOutboundRuleArray {
	const metadata = "169.254.169.254/32"
	anywhere := []string{"0.0.0.0/0"}
	rule := func(protocol, ports string, to []string) do.FirewallOutboundRuleArgs {
		return do.FirewallOutboundRuleArgs{
			Protocol: pulumi.String(protocol), PortRange: pulumi.String(ports), DestinationAddresses: pulumi.ToStringArray(to),
		}
	}

	out := do.FirewallOutboundRuleArray{
		rule("tcp", "1-65535", []string{cidr}),
		rule("tcp", "80", []string{metadata}), // user data and the machine's identity
		rule("tcp", "443", anywhere),          // Spaces and DigitalOcean's API
		rule("udp", "67", anywhere),           // DHCP
		rule("tcp", "53", anywhere),
		rule("udp", "53", anywhere),
		rule("udp", "123", anywhere), // NTP: certificates and leases need the correct time
	}
	if slices.ContainsFunc(incoming, func(r components.Rule) bool { return r.Protocol == components.UDP }) {
		out = append(out, rule("udp", "1-65535", []string{cidr}))
	}
	return out
}

// egress returns the outgoing rules that a role needs for its containers, in addition to outbound.
func egress(args components.NetworkArgs, role api.Role) (out do.FirewallOutboundRuleArray) {
	port := func(n int, udp bool) api.PortRange { return api.PortRange{First: n, Last: n, UDP: udp} }
	for _, d := range args.EgressOf(role, port(443, false), port(53, false), port(53, true), port(67, true), port(123, true)) {
		out = append(out, do.FirewallOutboundRuleArgs{
			Protocol: pulumi.String(d.Ports.Protocol()), PortRange: pulumi.String(d.Ports.Numbers()), DestinationAddresses: sorted(d.CIDRs()),
		})
	}
	return out
}

func portRange(first, last int) string {
	if first == last {
		return strconv.Itoa(first)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

func sorted(values []string) pulumi.StringArray {
	return pulumi.ToStringArray(lists.Union(values))
}
