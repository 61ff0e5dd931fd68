package controller

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/web/balancer"
)

// drained returns the workers that instances should leave. The next machine of the same name takes instances again.
func (s state) drained() []string {
	out := slices.DeleteFunc(slices.Sorted(maps.Keys(s.drains)), func(name string) bool { return s.gone(name, s.drains[name]) })
	if idle := s.scaling.Progress.Leaving; idle != "" && !slices.Contains(out, idle) {
		out = append(out, idle)
	}
	return out
}

// putDrain starts or ends the drain of a worker.
func (c *controller) putDrain(w http.ResponseWriter, r *http.Request) error {
	var req api.DrainRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	n, live := s.node(req.Node)
	if !live || n.Role != api.RoleWorker || s.deployment == nil {
		return &api.Error{Status: http.StatusNotFound, Message: "no running worker has this name", Hint: "`devctl status` shows the workers."}
	}
	if req.Undo {
		n.ID = ""
	}
	if s.drains[n.Name] != n.ID {
		if err := c.drain(r.Context(), &s, n); err != nil {
			return err
		}
		c.record(r, "drain of %s %s", n.Name, map[bool]string{false: "started", true: "ended"}[req.Undo])
	}
	httpbody.WriteJSON(w, http.StatusOK, s.left(n.Name))
	return nil
}

// drain stores which machine of a node is drained, or none if the ID is empty. It updates s.
func (c *controller) drain(ctx context.Context, s *state, n api.NodeRecord) error {
	err := update(ctx, c.etcd, discovery.DrainedKey, func(stored *map[string]string) error {
		s.drains = map[string]string{}
		maps.Copy(s.drains, *stored)
		s.drains[n.Name] = n.ID
		maps.DeleteFunc(s.drains, func(name, id string) bool { return id == "" || !s.expects(name) })
		*stored = s.drains
		return nil
	})
	if err != nil {
		return c.unavailable(ctx, err)
	}
	return nil
}

// left returns the services that are still on a node, also those that are stopping.
func (s state) left(node string) (out api.DrainResponse) {
	ops := s.operations()
	for _, a := range s.assignments {
		ends := func(op plan.Operation) bool {
			return op.Kind == plan.Delete && op.Assignment.Node == node && op.Assignment.Unit == a.Unit
		}
		switch {
		case a.Node == node && balancer.Runs(a) && slices.ContainsFunc(ops, ends):
			out.Moving = append(out.Moving, "the load balancer")
		case a.Node != node || a.Instance == nil || a.Once():
		case slices.ContainsFunc(ops, ends):
			out.Moving = append(out.Moving, a.Service)
		default:
			out.Staying = append(out.Staying, a.Service)
		}
	}
	if n, live := s.node(node); live && len(out.Moving) == 0 && s.stopping(n) {
		out.Moving = []string{"services that are stopping"}
	}
	out.Moving, out.Staying = slices.Compact(out.Moving), slices.Compact(out.Staying)
	return out
}

// stopping reports whether a node still has an instance that is no longer assigned to it.
func (s state) stopping(n api.NodeRecord) bool {
	return n.Instances.Lingers(s.units[n.Name]) || slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool {
		return api.IsInstance(u.Name) && !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Node == n.Name && a.Unit == u.Name })
	})
}

// vacate drains the machines that are about to end. While instances move, it returns an error after which clients try again.
func (c *controller) vacate(ctx context.Context, s state, machines []string) error {
	for _, n := range s.nodes {
		if !slices.Contains(machines, n.ID) || !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Instance != nil }) {
			continue
		}
		if err := c.drain(ctx, &s, n); err != nil {
			return err
		}
	}
	return s.checkVacated(machines)
}

// checkVacated returns a temporary error while instances still move away from the machines.
func (s state) checkVacated(machines []string) error {
	var moving []string
	for _, n := range s.nodes {
		if slices.Contains(machines, n.ID) {
			moving = append(moving, s.left(n.Name).Moving...)
		}
	}
	if len(moving) > 0 {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: fmt.Sprintf("instances of %s have not moved to other workers yet", strings.Join(moving, ", ")),
			Hint: "`devctl status` shows why."}
	}
	return nil
}
