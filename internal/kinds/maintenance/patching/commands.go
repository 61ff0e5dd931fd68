package patching

import (
	"context"
	"fmt"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/units"
)

var commands = []kind.Command{
	{Use: "check-updates", Help: "count the security updates that this server lacks", Run: thisServer.checkUpdates},
	{Use: "install-updates ID", Help: "install them with unattended-upgrades", Run: thisServer.installUpdates},
	{Use: "schedule-updates WHO", Help: "let the window or the server start updates", Run: thisServer.setSchedule},
	{Use: "hand-over", Help: "let other servers take over before this one shuts down", Run: thisServer.handOver},
}

// handOver tells the agent of a shutdown, and sends the visitors of a load balancer away. It then waits until the leader
// lets it continue. It does nothing if only its unit stops.
func (s server) handOver(ctx context.Context, c kind.Call) error {
	stopping, err := c.ShutsDown(ctx)
	if !stopping {
		return err
	}
	unannounced := s.mark(stoppingFile)
	if err := externalbalancer.Leave(ctx, c); err != nil {
		c.Log.Warn("visitors of the load balancer may notice the shutdown", "error", err)
	}
	if unannounced != nil {
		return fmt.Errorf("announce the shutdown: %w", unannounced)
	}
	if _, err := c.Output(ctx, "systemctl", "is-active", units.AgentName); err != nil {
		return nil // no leader would learn of it
	}
	ctx, cancel := context.WithTimeout(ctx, units.HandoverTime)
	defer cancel()
	for range backoff.Ticks(ctx, 100*time.Millisecond) {
		if !s.modified(releasedFile).IsZero() {
			return nil
		}
	}
	c.Log.Warn("other servers have not taken over everything, shutting down anyway")
	return nil
}
