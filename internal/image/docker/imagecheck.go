package docker

import (
	"context"
	"slices"

	"devctl/api"
)

// ImageCheck returns the HEALTHCHECK of an image on this machine, or nil. What the image does not set is zero.
func (e *Engine) ImageCheck(ctx context.Context, ref string) (*api.HealthCheck, error) {
	found, err := e.inspect(ctx, ref)
	if found.Config == nil || found.Config.Healthcheck == nil || len(found.Config.Healthcheck.Test) < 2 {
		return nil, err
	}
	h := found.Config.Healthcheck
	check := &api.HealthCheck{
		Command:       h.Test[1:],
		Interval:      h.Interval,
		Timeout:       h.Timeout,
		Retries:       h.Retries,
		StartPeriod:   h.StartPeriod,
		StartInterval: h.StartInterval,
	}
	if h.Test[0] == "CMD-SHELL" {
		check.Command = slices.Concat([]string{"/bin/sh", "-c"}, check.Command) // Docker ignores the image's SHELL here
	}
	return check, err
}
