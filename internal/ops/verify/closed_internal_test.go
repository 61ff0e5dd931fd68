package verify

import (
	"os"
	"syscall"
	"testing"

	"devctl/stacks"
)

func TestClosedOnPurpose(t *testing.T) {
	t.Parallel()
	trial := Trial{Spec: &stacks.Spec{AdminCIDRs: []string{"192.0.2.0/24"}}}
	trial.Spec.Endpoint.PortCIDRs = stacks.PortCIDRs{
		"443": {"0.0.0.0/0"}, "444": {"192.0.2.0/24"}, "445": {"192.0.2.0/25"}, "9000-9100": {"198.51.100.0/24"}, "25": {}, "53/udp": {}, "redis": {},
	}
	for port, want := range map[int]bool{443: false, 444: false, 445: true, 9000: true, 9100: true, 9101: false, 25: true, 53: false} {
		key := trial.Spec.Endpoint.PortCIDRs.KeyOfTCP(port)
		if got := trial.closed(key, os.ErrDeadlineExceeded); got != want {
			t.Errorf("silent port %d is closed on purpose: %t", port, got)
		}
		if trial.closed(key, syscall.ECONNREFUSED) || trial.closed(key, nil) {
			t.Errorf("port %d answers, but counts as closed", port)
		}
	}
}
