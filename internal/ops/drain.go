package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/internal/api"
)

// Drain moves Redis data away from the data nodes that are about to be deleted. The controllers get the current deployment
// without these nodes, and no other change of the spec.
func (s Stack) Drain(ctx context.Context, losses []Loss) error {
	nodes := deleted(losses, api.RoleData)
	if len(nodes) == 0 || networkGoes(losses) { // then there is nowhere to move the data
		return nil
	}
	what := strings.Join(nodes, ", ")
	fail := func(err error) error {
		return WithNext(fmt.Errorf("move the Redis data of %s to other nodes, no machine was changed: %w", what, err), "%s shows what is missing", "status")
	}
	now, err := s.API.Assignments(ctx)
	if err != nil {
		return fail(err)
	}
	if now.Deployment == nil { // nothing was ever deployed
		return nil
	}
	staying := *now.Deployment
	goes := func(n api.Identity) bool { return slices.Contains(nodes, n.Name) }
	staying.Nodes, staying.Spares = slices.DeleteFunc(slices.Clone(staying.Nodes), goes), slices.DeleteFunc(slices.Clone(staying.Spares), goes)
	deployed, err := s.API.Deploy(ctx, api.DeployRequest{Deployment: staying})
	if err != nil {
		return fail(err)
	}
	s.Show.Start("Moving the Redis data of " + what + " to other nodes")
	_, err = s.wait(ctx, wait{who: what, until: "it has moved", timeout: healTimeout, fits: func(st api.Status) bool {
		return st.Deployed == deployed.Revision && st.Settled && st.Healthy
	}})
	if err != nil {
		return fail(err)
	}
	s.Show.Done("Moved the Redis data of " + what + " to other nodes")
	return nil
}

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
