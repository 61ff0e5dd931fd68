package digitalocean

import (
	"fmt"
	"slices"
	"testing"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"

	"devctl/api"
	"devctl/stacks"
)

func TestUDPRules(t *testing.T) {
	t.Parallel()
	spec := stacks.Spec{Endpoint: stacks.Endpoint{ClientCIDRs: []string{"198.51.100.0/24"}}}
	both := []api.ServicePort{{Target: 514, Published: 5140}}
	spec.Publish([]api.Service{{Ports: both, UDP: both}})
	var got []string
	for _, input := range inbound("prod", api.RoleWorker, spec.Firewall()) {
		rule := input.(do.FirewallInboundRuleArgs)
		got = append(got, fmt.Sprintf("%s %s from %v", rule.Protocol, rule.PortRange, rule.SourceAddresses))
	}
	for _, input := range outbound("10.20.0.0/20", spec.Firewall()) {
		rule := input.(do.FirewallOutboundRuleArgs)
		got = append(got, fmt.Sprintf("%s %s to %v", rule.Protocol, rule.PortRange, rule.DestinationAddresses))
	}
	for _, want := range []string{"tcp 5140 from [198.51.100.0/24]", "udp 5140 from [198.51.100.0/24]", "udp 20000-29999 from <nil>", "udp 1-65535 to [10.20.0.0/20]"} {
		if !slices.Contains(got, want) {
			t.Errorf("%q is not among the rules %q", want, got)
		}
	}
}
