package machines

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/ops"
)

// Downtime says what the reboots of some servers, or of all, would interrupt. It has a line for each reason.
func Downtime(ctx context.Context, s ops.Stack, servers []string) (lines []string, _ error) {
	plan, err := ops.Ask(ctx, s.API.PlanMaintenance)
	for _, name := range slices.Sorted(maps.Keys(plan.Downtime)) {
		for _, reason := range plan.Downtime[name] {
			if len(servers) == 0 || slices.Contains(servers, name) {
				lines = append(lines, name+": "+reason)
			}
		}
	}
	return lines, err
}

// Reboot starts a maintenance, and follows it to its end. patience is how long the controllers may be silent: the only
// server has the only one.
func Reboot(ctx context.Context, s ops.Stack, req api.MaintenanceRequest, patience time.Duration) error {
	req.ID = rand.Text()
	m, err := ops.Ask(ctx, func(ctx context.Context) (api.Maintenance, error) { return s.API.StartMaintenance(ctx, req) })
	if err != nil {
		return err
	}
	progress, answered := rebootProgress{Stack: s}, time.Now()
	for progress.show(m); m.Ended.IsZero(); progress.show(m) {
		if !s.Pause(ctx, ops.HealPoll) {
			return ops.WithNext(ctx.Err(), "the controllers continue: %s shows their progress, and %s stops them", "status", "reboot --cancel")
		}
		switch st, err := ops.Ask(ctx, s.API.Status); {
		case err != nil && time.Since(answered) > patience:
			return ops.WithNext(fmt.Errorf("stack %q has not answered for %s since %s: %w", s.Name, patience, patching.Describe(m), err),
				"look at that server in the console of your hosting company; %s continues once it is back", "status")
		case err != nil:
		case st.Maintenance == nil || st.Maintenance.ID != req.ID:
			return ops.WithNext(errors.New("another maintenance has replaced this one"), "%s shows its progress", "status")
		default:
			m, answered = *st.Maintenance, time.Now()
		}
	}
	if len(m.Queue) == 0 && len(m.Unpatched) > 0 {
		return ops.WithNext(errors.New(m.Problem), "%s names the sources; once they respond, run the command again", "status")
	}
	if m.Problem != "" {
		return ops.WithNext(fmt.Errorf("the maintenance has stopped, and touches no other server: %s", m.Problem),
			"%s shows what is wrong; after the repair, run the command again", "status")
	}
	return nil
}

// rebootProgress shows each step and each result once.
type rebootProgress struct {
	ops.Stack
	server, step string
	done         int
}

func (p *rebootProgress) show(m api.Maintenance) {
	for _, result := range m.Done[p.done:] {
		p.Show.Done(result)
	}
	p.done = len(m.Done)
	if m.Server() == "" {
		return
	}
	if m.Server() != p.server {
		p.server = m.Server()
		p.Show.Start("Maintenance of " + p.server)
	}
	if step := patching.Describe(m); step != p.step {
		p.step = step
		p.Say("%s", step)
	}
	if m.Waits != "" {
		p.Show.Wait(m.Server() + ": " + m.Waits)
	}
}
