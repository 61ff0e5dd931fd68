package provision

import (
	"testing"

	"devctl/internal/ops/deploy"
	"devctl/internal/ops/guard"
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
