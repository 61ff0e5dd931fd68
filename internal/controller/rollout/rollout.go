// Package rollout judges new versions of services, and returns to the last ones that worked if they keep failing.
package rollout

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
	"devctl/units"
)

// Judge watches the new versions of one owner's services during one term.
type Judge struct {
	*store.Term
	// Since when their instances have failed at times, have not been healthy, and have run without a check.
	failing, starting, running timers
	crashes                    map[unitVersion]planner.CrashCount
}

// without returns the services to run after one has failed. One that has waited for a lost node returns to its fallback.
func without(w state.Worked, failed string) state.Worked {
	is := func(s api.Service) bool { return s.Name == failed }
	out := state.Worked{Services: slices.Clone(w.Services), Fallbacks: slices.DeleteFunc(slices.Clone(w.Fallbacks), is)}
	if at := slices.IndexFunc(out.Services, is); at >= 0 {
		out.Services[at] = w.Proven()[failed]
		out.Services[at].DependsOn = w.Services[at].DependsOn // those of a fallback may be gone
	}
	return out
}

// Pass remembers the services once all of them work. If a new version of one keeps failing, it deploys the
// remembered ones again. These are all services of the state's app, because some may only work together.
func (j *Judge) Pass(ctx context.Context, s *state.State) ([]api.Event, error) {
	own, worked := s.Own(s.Deployment.Services), s.OwnWorked()
	if worked != nil && len(worked.Fallbacks) == 0 && reflect.DeepEqual(worked.Services, own) {
		j.failing, j.starting, j.crashes = nil, nil, nil
		return nil, nil
	}
	ops := s.Operations()
	now, awaited := j.Observed(*s), s.Awaited(ops)
	switch {
	case s.Worked == nil && !slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }):
		return nil, j.remember(ctx, s, state.Worked{}) // the stack has none yet
	case works(*s, ops, now):
		return nil, j.remember(ctx, s, working(*s, ops, now))
	}
	for _, service := range own {
		if last, failed := s.FailedRun(service); failed && slices.Contains(now.Changed, service.Name) {
			unit := units.RunName(service.Name, strconv.FormatInt(last.Number, 10))
			return j.rollBack(ctx, s, service.Name, api.Rollback{Deployed: s.Base(), Unit: unit, Node: last.Node, Log: last.Error})
		}
	}
	if u, a, failed := j.failed(*s, ops, now); failed {
		return j.rollBack(ctx, s, a.Service, api.Rollback{Deployed: s.Base(), Unit: u.Name, Node: a.Node, Log: u.Message})
	}
	return nil, nil
}

// works reports whether the services of the deployment run. An unchanged one need not, and nothing that waits for a lost
// node, because that may take days. But a new one must run somewhere.
func works(s state.State, ops []planner.Operation, now planner.Observed) bool {
	possible, _ := planner.Split(ops, s.Assignments, now)
	awaited, proven := s.Awaited(possible), cmp.Or(s.Worked, &state.Worked{}).Proven()
	counts := func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }
	unproven := func(a api.Assignment) bool {
		return counts(a) && !now.Done(a) && !now.OnLost(a) && (s.Worked == nil || slices.Contains(now.Changed, a.Service))
	}
	unfinished := func(service api.Service) bool {
		if service.Trigger.Once() {
			return !slices.Contains(now.Ended, service.Name)
		}
		_, known := proven[service.Name]
		return !known && untried(s, service.Name, ops, now)
	}
	return !slices.ContainsFunc(s.Assignments, unproven) && !slices.ContainsFunc(s.Own(s.Deployment.Services), unfinished) &&
		!slices.ContainsFunc(possible, func(op planner.Operation) bool { return counts(op.Assignment) })
}

// untried reports whether lost nodes keep all instances of a service from running in its current version.
func untried(s state.State, service string, ops []planner.Operation, now planner.Observed) bool {
	if len(now.Lost) == 0 {
		return false
	}
	wanted := false
	for _, a := range planner.Apply(s.Assignments, ops) {
		if a.Service != service || a.Once() {
			continue
		}
		if now.Done(a) {
			return false
		}
		wanted = true
	}
	return wanted
}

// working returns what to remember about a deployment that works.
func working(s state.State, ops []planner.Operation, now planner.Observed) state.Worked {
	out, worked := state.Worked{Services: s.Own(s.Deployment.Services)}, s.OwnWorked()
	if worked == nil {
		return out
	}
	if reflect.DeepEqual(worked.Services, out.Services) {
		out.Undone = worked.Undone
	}
	proven := worked.Proven()
	for _, name := range now.Changed {
		if untried(s, name, ops, now) {
			out.Fallbacks = append(out.Fallbacks, proven[name])
		}
	}
	return out
}

// remember stores which services worked.
func (j *Judge) remember(ctx context.Context, s *state.State, own state.Worked) error {
	w := s.WithOwnWorked(own)
	if s.Worked != nil && state.Encode(w) == state.Encode(s.Worked) {
		return nil
	}
	if err := history.Add(ctx, j.Term, *s, own.Services); err != nil {
		return err
	}
	if err := j.Write(ctx, clientv3.OpPut(discovery.ServicesKey, state.Encode(w))); err != nil {
		return fmt.Errorf("store the services that worked: %w", err)
	}
	s.Worked = &w
	return nil
}

// rollBack deploys the services that worked last, with everything else as it is now. It does nothing if there is a newer
// deployment.
func (j *Judge) rollBack(ctx context.Context, s *state.State, failed string, why api.Rollback) ([]api.Event, error) {
	back, own := *s.Deployment, without(*s.OwnWorked(), failed)
	own.Services = planner.OnEachWorker(kinds.RollBack(own.Services, s.Own(back.Services)), back.Nodes) // the workers stay as they are
	why.Service, own.Undone = failed, &why
	back.Services = s.WithOwn(own.Services, back.Services)
	w := s.WithOwnWorked(own)
	done, err := j.Commit(ctx, []clientv3.Cmp{store.SameDeployment(*s)},
		clientv3.OpPut(discovery.DeploymentKey, state.Encode(back)), clientv3.OpPut(discovery.ServicesKey, state.Encode(w)))
	if !done {
		return nil, err
	}
	*s = s.After(back)
	s.Worked = &w
	return []api.Event{{Level: kind.Error, Node: why.Node, Unit: why.Unit, Message: status.Undone(s.App(), why)}}, nil
}
