package controller

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/plan"
)

// Workers is the cloud's group of elastic workers. The cloud stores how many there should be, and replaces a worker
// that ends by itself.
type Workers interface {
	// Machines returns the IDs of the workers that are not terminating, and how many there should be.
	Machines(ctx context.Context) (ids []string, wanted int, err error)
	// Resize sets how many workers there should be.
	Resize(ctx context.Context, count int) error
	// End terminates a worker, and lowers the number that there should be by one.
	End(ctx context.Context, id string) error
}

// parallelEnds is how many machines are terminated at the same time.
const parallelEnds = 8

// putWorkers changes the number of elastic workers. The controller chooses which ones go, because the cloud does not
// know what they do.
func (c *controller) putWorkers(w http.ResponseWriter, r *http.Request) error {
	var req api.WorkersRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	if s.deployment != nil && s.deployment.Autoscale != nil {
		return c.putFloor(w, r, s, req.Count)
	}
	if err := c.scalable(s, req.Count); err != nil {
		return err
	}
	answer, err := c.scale(r.Context(), s, req.Count)
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	} else if err != nil {
		return &api.Error{Status: http.StatusBadGateway, Message: "the cloud refused the request: " + err.Error(), Hint: "Changes made so far are kept. Fix the cause, then try again."}
	}
	c.record(r, "number of workers changed from %d to %d", answer.Before, req.Count)
	httpbody.WriteJSON(w, http.StatusOK, answer)
	return nil
}

// scalable rejects requests that do not need an answer from the cloud.
func (c *controller) scalable(s state, count int) error {
	switch {
	case c.workers == nil || s.deployment != nil && s.deployment.Workers == nil:
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("no controller of stack %q can change the number of its workers", c.self.Stack),
			Hint: "Change nodes.worker in the spec, then `devctl up`."}
	case s.deployment == nil:
		return &api.Error{Status: http.StatusConflict, Message: "nothing is deployed yet", Hint: "Run `devctl up` first."}
	case count < s.deployment.Workers.Min:
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("%d is too few workers: the deployment needs at least %d", count, s.deployment.Workers.Min)}
	}
	return nil
}

// drainedFor returns the machines of the drained workers, if exactly count other workers run.
func (s state) drainedFor(count int) (machines []string) {
	drained, others := s.drained(), 0
	for _, n := range s.nodes {
		if slices.Contains(drained, n.Name) {
			machines = append(machines, n.ID)
		} else if n.Role == api.RoleWorker {
			others++
		}
	}
	if others != count {
		return nil
	}
	return machines
}

// scale brings the group to the given size. If it is called again, it continues.
func (c *controller) scale(ctx context.Context, s state, count int) (api.WorkersResponse, error) {
	// Clients retry several times a second while instances move, and the cloud limits the rate of requests.
	if err := s.checkVacated(s.drainedFor(count)); err != nil {
		return api.WorkersResponse{}, err
	}
	machines, wanted, err := c.workers.Machines(ctx)
	if err != nil {
		return api.WorkersResponse{}, err
	}
	surplus := plan.Surplus(machines, s.nodes, s.drained(), s.assignments, max(0, min(wanted, len(machines))-count))
	if err := c.vacate(ctx, s, surplus); err != nil {
		return api.WorkersResponse{}, err
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelEnds)
	for _, id := range surplus {
		g.Go(func() error { return c.workers.End(gctx, id) })
	}
	if err := g.Wait(); err != nil {
		return api.WorkersResponse{}, err
	}
	if wanted-len(surplus) != count {
		if err := c.workers.Resize(ctx, count); err != nil {
			return api.WorkersResponse{}, err
		}
	}
	return api.WorkersResponse{Before: wanted, Ended: append([]string{}, surplus...)}, nil
}
