package awssim

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"devctl/test/rehearsal/firewall"
	"devctl/test/rehearsal/network"
)

// allocate returns the public address of an Elastic IP or an instance.
func (c *Cloud) allocate(owner string) string {
	if c.public[owner] == "" {
		c.public[owner] = fmt.Sprint("198.51.100.", len(c.public)+1)
	}
	return c.public[owner]
}

// associate gives the address of an owner to an interface, which loses the one that it had. AWS would give the previous holder a new
// address after some minutes.
func (c *Cloud) associate(owner, nic string) {
	if old := c.publicAddress(nic); old != "" {
		c.holders[old] = ""
	}
	c.holders[c.allocate(owner)] = nic
}

func (c *Cloud) publicAddress(nic string) string {
	for address, holder := range c.holders {
		if holder == nic {
			return address
		}
	}
	return ""
}

// dynamicAddress returns the n-th address of a subnet that is not reserved.
func (all resources) dynamicAddress(subnet resource, n int) string {
	address := netip.MustParsePrefix(subnet.text("cidrBlock")).Addr()
	reserved := []netip.Prefix{netip.PrefixFrom(address, 30)}
	for _, r := range all.where("SubnetCidrReservation", "subnetId", subnet.id) {
		reserved = append(reserved, netip.MustParsePrefix(r.text("cidrBlock")))
	}
	for n >= 0 {
		address = address.Next()
		if !slices.ContainsFunc(reserved, func(p netip.Prefix) bool { return p.Contains(address) }) {
			n--
		}
	}
	return address.String()
}

// wire gives the router the current routes, security groups and public addresses.
func (c *Cloud) wire() error {
	all := c.resources()
	builtIn := firewall.Rule{Peers: []string{network.Gateway, network.Metadata}} // security groups do not apply to these
	rules := "table ip routes\nflush table ip routes\nadd chain ip routes out { type filter hook prerouting priority -160; }\n"
	for _, i := range c.instances {
		link := network.Link(i.id)
		rules += firewall.Nftables(link, c.allowed(all, i.nic.groups, "ingress"), append(c.allowed(all, i.nic.groups, "egress"), builtIn))
		if c.reachesInternet(all, i.nic) {
			continue
		}
		routed := append([]string{all.get(i.nic.subnet.text("vpcId")).text("cidrBlock")}, builtIn.Peers...)
		if all.gatewayToS3(i.nic).id != "" {
			routed = append(routed, network.Storage)
		}
		rules += fmt.Sprintf("add rule ip routes out iifname %q ip daddr != { %s } counter drop\n", link, strings.Join(routed, ", "))
	}
	// The user's computer is not in the network, so it only reaches public addresses and its own LAN.
	rules += "add chain ip routes in { type filter hook output priority 0; }\n" +
		"add rule ip routes in ct status dnat accept\n" +
		"add rule ip routes in oifname != lo oifname != lan ct state new counter drop\n"
	for public, holder := range c.holders {
		var private string
		if i := c.find(func(i *instance) bool { return i.nic.id == holder }); i != nil {
			private = i.nic.address
		}
		if err := c.lab.Net.Forward(public, private); err != nil {
			return err
		}
	}
	if rules == c.rules {
		return nil
	}
	c.rules = rules
	return network.Load(rules)
}

func (all resources) routeTable(n nic) string {
	return all.where("RouteTableAssociation", "subnetId", n.subnet.id).first().text("routeTableId")
}

func (all resources) gatewayToS3(n nic) resource {
	return all.where("VpcEndpoint", "routeTableIds", all.routeTable(n)).where("VpcEndpoint", "vpcEndpointType", "Gateway").first()
}

func (c *Cloud) reachesInternet(all resources, n nic) bool {
	route := all.where("Route", "routeTableId", all.routeTable(n)).where("Route", "destinationCidrBlock", "0.0.0.0/0").first()
	return route.text("gatewayId") != "" && c.publicAddress(n.id) != ""
}

// allowed returns the rules of security groups for "ingress" or "egress".
func (c *Cloud) allowed(all resources, groups []string, direction string) (rules []firewall.Rule) {
	for _, r := range all.where("SecurityGroupRule", "type", direction) {
		own, other := r.text("securityGroupId"), r.text("sourceSecurityGroupId")
		if !slices.Contains(groups, own) {
			continue
		}
		if r.flag("self") {
			other = own
		}
		peers := r.texts("cidrBlocks")
		if len(r.texts("prefixListIds")) > 0 {
			peers = append(peers, network.Storage)
		}
		for _, i := range c.instances {
			if slices.Contains(i.nic.groups, other) {
				peers = append(peers, i.nic.address)
			}
		}
		rules = append(rules, firewall.Rule{
			Protocol: strings.TrimPrefix(r.text("protocol"), "-1"), First: r.number("fromPort"), Last: r.number("toPort"), Peers: peers,
		})
	}
	return rules
}

// servePrivately lets the name of a service lead to a VPC endpoint, which only answers the machines that its security groups name.
func (c *Cloud) servePrivately(endpoint resource) error {
	if endpoint.text("vpcEndpointType") != "Interface" || !endpoint.flag("privateDnsEnabled") {
		return nil
	}
	admits := func(caller string) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.at(caller) == nil || slices.ContainsFunc(c.allowed(c.resources(), endpoint.texts("securityGroupIds"), "ingress"), func(r firewall.Rule) bool {
			return r.First <= 443 && 443 <= r.Last && slices.Contains(r.Peers, caller)
		})
	}
	serve := func(w http.ResponseWriter, r *http.Request) {
		if !admits(network.Caller(r)) {
			panic(http.ErrAbortHandler)
		}
		c.serveAPI(w, r)
	}
	all, name := c.resources(), strings.Split(endpoint.text("serviceName"), ".")
	slices.Reverse(name)
	return c.lab.Net.Serve(all.dynamicAddress(all.get(endpoint.texts("subnetIds")[0]), 0), http.HandlerFunc(serve), strings.Join(name, "."))
}

// at returns the instance with a private address, or nil.
func (c *Cloud) at(address string) *instance {
	return c.find(func(i *instance) bool { return i.nic.address == address })
}
