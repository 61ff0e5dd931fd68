package provision

import (
	"strings"
	"testing"

	"devctl/internal/ops/deploy"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/opstest"
	"devctl/stacks"
)

func TestNoServerGoesUnchecked(t *testing.T) {
	t.Parallel()
	losses := []guard.Loss{{Name: "main-2"}}
	for _, test := range []struct {
		provider, unknown string
		losses            []guard.Loss
		refused           bool
	}{
		{stacks.ProviderServers, "no answer", losses, true},
		{stacks.ProviderServers, "no answer", nil, false},
		{stacks.ProviderServers, "", losses, false},
		{stacks.ProviderAWS, "no answer", losses, false},
	} {
		err := checkCompared(deploy.Redeployment{Unknown: test.unknown}, &stacks.Spec{Provider: test.provider}, test.losses)
		if (err != nil) != test.refused {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestAdviceForUnreachableControllers(t *testing.T) {
	t.Parallel()
	const hoster, ranges = "open TCP port 9443 in the firewall of your hosting company", "add this machine's public address to devctl:apiCidrs"
	servers, office := stacks.Servers{"main-1": {}}, []string{"192.0.2.0/24"}
	for want, spec := range map[string]*stacks.Spec{
		hoster:                 {Servers: servers},
		hoster + ", " + ranges: {Servers: servers, AdminCIDRs: office},
		ranges:                 {AdminCIDRs: office},
		"check that your network lets you connect to TCP port 9443": {APICIDRs: []string{"0.0.0.0/0"}},
	} {
		if got := opstest.Explained(unreachable(spec)); !strings.Contains(got, "next: "+want+", or wait") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
