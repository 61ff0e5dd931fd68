package images

import (
	"cmp"
	"time"

	"devctl/api"
)

// CheckUse is what a Compose file says about the HEALTHCHECK of an image. Zero values change nothing.
type CheckUse struct {
	Off                            bool
	Interval, Timeout, StartPeriod time.Duration
	StartInterval                  time.Duration
	Retries                        int
}

// Docker's defaults for a health check.
const (
	CheckInterval = 30 * time.Second // also its timeout
	CheckRetries  = 3
)

// Apply returns the health check of a service whose image has this one. It may be nil.
func (u CheckUse) Apply(own *api.HealthCheck) *api.HealthCheck {
	if own == nil || u.Off {
		return nil
	}
	return &api.HealthCheck{
		Command:       own.Command,
		Retries:       cmp.Or(u.Retries, own.Retries, CheckRetries),
		StartPeriod:   cmp.Or(u.StartPeriod, own.StartPeriod),
		StartInterval: cmp.Or(u.StartInterval, own.StartInterval),
		Interval:      max(time.Second, cmp.Or(u.Interval, own.Interval, CheckInterval)),
		Timeout:       max(time.Second, cmp.Or(u.Timeout, own.Timeout, CheckInterval)),
	}
}
