package deploycmd_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

// withMaintenance is a cluster that notes the last request for maintenance mode.
type withMaintenance struct {
	session.Cluster
	last *api.MaintenanceModeRequest
}

func (c withMaintenance) SetMaintenanceMode(ctx context.Context, req api.MaintenanceModeRequest) (api.MaintenanceMode, error) {
	*c.last = req
	return c.Cluster.SetMaintenanceMode(ctx, req)
}

func TestMaintenanceOnlySendsTheHashOfItsKey(t *testing.T) {
	t.Parallel()
	var sent api.MaintenanceModeRequest
	w := clitest.NewWorld(t)
	dial := w.Fake.Dial
	w.Fake.Dial = func(out *stacks.Outputs) (session.Cluster, error) {
		c, err := dial(out)
		return withMaintenance{c, &sent}, err
	}

	out := w.Run("maintenance", "on", "Shop.test", "--message", "Back soon").Want(t, 0).Out
	link := regexp.MustCompile(`https://shop\.test/\.devctl-maintenance\?(\w{26})\n`).FindStringSubmatch(out)
	if link == nil || !sent.On || sent.Message != "Back soon" || sent.KeyHash != fmt.Sprintf("%x", sha256.Sum256([]byte(link[1]))) {
		t.Errorf("it has sent %+v, and printed:\n%s", sent, out)
	}
	if out := w.Run("maintenance", "off").Want(t, 0).Out; sent.On || !strings.Contains(out, "Maintenance mode is off.") {
		t.Errorf("it has sent %+v, and printed:\n%s", sent, out)
	}
}
