package dosim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/test/rehearsal/firewall"
	"devctl/test/rehearsal/network"
)

// rule is a rule of a firewall. It has either sources or destinations.
type rule struct {
	Protocol, PortRange                   string
	SourceAddresses, SourceTags           []string
	DestinationAddresses, DestinationTags []string
}

// privateRange is the format of the rules that keep the user's computer out of a VPC.
const privateRange = `add rule ip vpc outside ip saddr { ` + network.Admin + `, ` + network.Client + ` } ip daddr %s drop
`

// wire tells the router about the firewalls and the reserved IPs.
func (c *Cloud) wire() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for address, holder := range c.holders {
		var target string
		if i := slices.IndexFunc(c.droplets, withID(holder)); i >= 0 {
			target = c.droplets[i].public.Addr().String()
		}
		if err := c.lab.Net.Forward(address, target); err != nil {
			return err
		}
	}
	rules := "table ip vpc { chain outside { type filter hook output priority 0; }; }\nflush table ip vpc\n"
	for _, vpc := range c.all("Vpc") {
		rules += fmt.Sprintf(privateRange, vpc.IPRange)
	}
	firewalls := c.all("Firewall")
	for _, d := range c.droplets {
		var in, out []firewall.Rule
		for _, f := range firewalls {
			if d.hasAny(f.Tags) {
				in, out = append(in, c.resolve(f.InboundRules)...), append(out, c.resolve(f.OutboundRules)...)
			}
		}
		if in == nil && out == nil { // it has no firewall
			in = []firewall.Rule{{Peers: []string{"0.0.0.0/0"}}}
			out = in
		}
		rules += firewall.Nftables(network.Link(d.id), in, out)
	}
	if rules == c.rules {
		return nil
	}
	c.rules = rules
	return network.Load(rules)
}

func (d *droplet) hasAny(tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(d.Tags, tag) })
}

// resolve replaces tags with addresses. A rule for the real metadata service applies to that of the test instead.
func (c *Cloud) resolve(rules []rule) (resolved []firewall.Rule) {
	for _, r := range rules {
		one := firewall.Rule{Protocol: r.Protocol, Peers: slices.Concat(r.SourceAddresses, r.DestinationAddresses)}
		if i := slices.Index(one.Peers, "169.254.169.254/32"); i >= 0 {
			one.Peers[i] = network.Metadata
		}
		for _, d := range c.droplets {
			if d.hasAny(r.SourceTags) || d.hasAny(r.DestinationTags) {
				one.Peers = append(one.Peers, d.public.Addr().String(), d.private.Addr().String())
			}
		}
		first, last, _ := strings.Cut(r.PortRange, "-")
		one.First, _ = strconv.Atoi(first) // 0 for "all"
		one.Last, _ = strconv.Atoi(cmp.Or(last, first))
		resolved = append(resolved, one)
	}
	return resolved
}
