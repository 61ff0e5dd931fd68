package ops

import (
	"context"
	"fmt"
	"strings"
	"time"

	"devctl/internal/api"
)

// DrainWorker moves the instances of a worker to other ones. It returns the services that cannot move.
func (s Stack) DrainWorker(ctx context.Context, node string, timeout time.Duration) (staying []string, err error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		left, err := s.API.Drain(limited, api.DrainRequest{Node: node})
		if err != nil || len(left.Moving) == 0 {
			return left.Staying, err
		}
		select {
		case <-limited.Done():
			err := fmt.Errorf("drain %s: instances of %s have not moved yet: %w", node, strings.Join(left.Moving, ", "), limited.Err())
			return nil, WithNext(err, "the controllers continue: %s shows what they wait for", "status")
		case <-s.After(healPoll):
		}
	}
}

// Vacate waits like WaitReplaceable, and then drains a worker. A service that does not move keeps no machine from being replaced.
func (s Stack) Vacate(ctx context.Context, node api.Identity) (api.Status, error) {
	st, err := s.WaitReplaceable(ctx, node)
	if err != nil || node.Role != api.RoleWorker || len(st.Services) == 0 || !ready(st, node.Name) {
		return st, err
	}
	if _, err := s.DrainWorker(ctx, node.Name, healTimeout); err != nil && ctx.Err() == nil {
		s.Say("%s stops with its instances: %v", node.Name, err)
	}
	return s.WaitReplaceable(ctx, node)
}
