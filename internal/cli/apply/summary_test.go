package apply_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/stacks"
)

func TestRenewal(t *testing.T) {
	t.Parallel()
	d := clitest.NewWorld(t).Session
	st := clitest.OutdatedStatus()
	ops.MarkOutdated(&st, clitest.Configs)
	for provider, want := range map[string][]string{
		stacks.ProviderLocal: {"devctl up replaces them one by one"},
		stacks.ProviderAWS: {
			"worker-2: devctl up replaces them, new ones first",
			"main-2, data-2: devctl roll replaces them one by one; AWS never does by itself",
		},
		stacks.ProviderDigitalOcean: {
			"worker-2: devctl up replaces them, new ones first",
			"main-2, data-2: devctl roll replaces them one by one; DigitalOcean never does by itself",
		},
	} {
		if diff := cmp.Diff(want, apply.Renewal(d, provider, st.Nodes)); diff != "" {
			t.Errorf("%s: %s", provider, diff)
		}
		none := slices.Clone(st.Nodes)
		for i := range none {
			none[i].Outdated = false
		}
		if got := apply.Renewal(d, provider, none); got != nil {
			t.Errorf("%s: nothing is outdated: %q", provider, got)
		}
	}
	if got := view.NodeState(api.NodeStatus{State: "degraded", Outdated: true}, output.Style{}); got != "degraded, outdated" {
		t.Errorf("state is %q", got)
	}
}

func TestDeploymentTimeLimits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		given    time.Duration
		provider string
		want     time.Duration
	}{{0, stacks.ProviderLocal, 5 * time.Minute}, {0, stacks.ProviderDigitalOcean, 15 * time.Minute}, {time.Minute, stacks.ProviderDigitalOcean, time.Minute}} {
		if got := (apply.Options{Timeout: tc.given}).Limit(tc.provider); got != tc.want {
			t.Errorf("--timeout %s on %s is %s, want %s", tc.given, tc.provider, got, tc.want)
		}
	}
}
