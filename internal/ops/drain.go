package ops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/plan"
	"devctl/stacks"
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
		if !s.Pause(limited, healPoll) {
			err := fmt.Errorf("drain %s: instances of %s have not moved yet: %w", node, strings.Join(left.Moving, ", "), limited.Err())
			return nil, WithNext(err, "the controllers continue: %s shows what they wait for", "status")
		}
	}
}

// Vacate waits like WaitReplaceable, and then drains a worker. A service that does not move keeps no machine from being replaced.
// If the spec no longer has a worker or a main node, the controllers forget it. Otherwise they would miss it, and other nodes could
// not be replaced.
func (s Stack) Vacate(ctx context.Context, spec *stacks.Spec, node api.Identity) (api.Status, error) {
	st, err := s.vacate(ctx, node)
	stays := slices.ContainsFunc(spec.AllNodes(), func(n api.Identity) bool { return n.Name == node.Name })
	if err != nil || stays || node.Role == api.RoleData {
		return st, err
	}
	_, err = s.deployWithout(ctx, node.Name)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Status == http.StatusConflict && s.mayHaveServers(ctx, node.Name) {
		return st, refusal // it has got data since the preview
	}
	if err != nil && ctx.Err() == nil {
		s.Say("The stack misses %s until the deployment: %v", node.Name, err)
	}
	return st, nil
}

var serverVolume = regexp.MustCompile("^" + api.CopyVolumes + "$")

// mayHaveServers reports whether a node may have data of servers on request, or of replicated folders. Both move without a change of the spec.
func (s Stack) mayHaveServers(ctx context.Context, node string) bool {
	now, err := ask(ctx, s.API.Assignments)
	for name, location := range now.Volumes {
		if on, _ := api.SplitLocation(location); on == node && (serverVolume.MatchString(name) || api.IsPostgres(name)) || now.Folders.Named(name).On(node).Complete {
			return true
		}
	}
	return err != nil
}

func (s Stack) vacate(ctx context.Context, node api.Identity) (api.Status, error) {
	st, err := s.WaitReplaceable(ctx, node)
	if err != nil || node.Role != api.RoleWorker || len(st.Services) == 0 || !ready(st, node.Name) {
		return st, err
	}
	if err := s.checkRoom(ctx, st, node); err != nil {
		return st, err
	}
	if _, err := s.DrainWorker(ctx, node.Name, healTimeout); err != nil && ctx.Err() == nil {
		s.Say("%s stops with its instances: %v", node.Name, err)
	}
	return s.WaitReplaceable(ctx, node)
}

// checkRoom refuses to stop a worker while all others are drained. Its instances could not move.
func (s Stack) checkRoom(ctx context.Context, st api.Status, node api.Identity) error {
	now, _ := ask(ctx, s.API.Assignments) // without an answer, the drain reports more
	others := namesOf(st.Nodes, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker && n.Name != node.Name })
	if len(others) == 0 || slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(now.Drained, name) }) {
		return nil
	}
	return fmt.Errorf("the services of %s cannot move, because all other workers are drained: run `devctl -s %s drain %s --undo`, then try again",
		node.Name, s.Name, others[0])
}

// deployWithout removes nodes from the current deployment. It returns the new revision, or "" if nothing was ever deployed.
func (s Stack) deployWithout(ctx context.Context, nodes ...string) (revision string, err error) {
	goes := func(n api.Identity) bool { return slices.Contains(nodes, n.Name) }
	return s.Amend(ctx, func(d *api.Deployment) bool {
		d.Nodes, d.Spares = slices.DeleteFunc(d.Nodes, goes), slices.DeleteFunc(d.Spares, goes)
		d.Services = plan.OnEachWorker(d.Services, d.Nodes)
		return true
	})
}
