package units_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/proxy/haproxy"
	"devctl/internal/proxy/keepalived"
	"devctl/internal/redis/cluster"
	"devctl/units"
)

func TestDeprecatedUnitsAreTheDeployedOnes(t *testing.T) {
	t.Parallel()
	want := []units.Unit{cluster.MemberUnit(2, "image"), haproxy.Unit("image"), keepalived.Unit("image")}
	got := []units.Unit{units.Redis(2, "image"), units.HAProxy("image"), units.Keepalived("image")}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("change deprecated.go too (-deployed +deprecated):\n%s", d)
	}
}
