// Package rollout judges new versions of services, and returns to the last ones that worked if they keep failing.
package rollout

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/databases"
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
	// Since when their instances have failed at times, have not been healthy, have answered with errors, and have
	// run without a check.
	failing, starting, erring, running timers
	crashes                            map[unitVersion]planner.CrashCount
	unanswering                        timers // since when their first answers are errors, by their own fault
	suspects                           map[unitVersion]suspicion
	failedBefore                       []string // the services that kept crashing before the deployment on trial
}

// without returns the services to run after one has failed. One that has waited for a lost node returns to its fallback.
func without(worked state.Worked, failed string) state.Worked {
	isFailed := func(service api.Service) bool { return service.Name == failed }
	out := state.Worked{
		Services:  slices.Clone(worked.Services),
		Fallbacks: slices.DeleteFunc(slices.Clone(worked.Fallbacks), isFailed),
	}

	if at := slices.IndexFunc(out.Services, isFailed); at >= 0 {
		out.Services[at] = worked.Proven()[failed]
		out.Services[at].DependsOn = worked.Services[at].DependsOn // those of a fallback may be gone
	}
	return out
}

// Pass remembers the services once all of them work. If a new version of one keeps failing, it deploys the
// remembered ones again. These are all services of the state's app, because some may only work together.
func (j *Judge) Pass(ctx context.Context, cluster *state.State) ([]api.Event, error) {
	own := cluster.Own(cluster.Deployment.Services)
	worked := cluster.OwnWorked()
	suspended := cluster.Suspended()
	isSuspended := func(name string) bool { return slices.Contains(suspended, name) }
	closed := cluster.Closed() || slices.ContainsFunc(cluster.Changed(), isSuspended) // without instances, they would seem to work
	hasWorked := worked != nil && reflect.DeepEqual(worked.Services, own)
	if hasWorked {
		j.failedBefore = failingBefore(*cluster)
	}
	if closed || !hasWorked {
		j.suspects = nil
	} else if why := j.failedLate(*cluster, worked.Watches, j.Now()); why != nil {
		return j.takeBack(ctx, cluster, *why)
	}

	if closed || hasWorked && len(worked.Fallbacks) == 0 {
		j.failing = nil
		j.starting = nil
		j.erring = nil
		j.crashes = nil
		return nil, nil
	}

	ops := cluster.Operations()
	observed := j.Observed(*cluster)
	observed.Changed = j.decisive(*cluster, observed.Changed)
	awaited := cluster.Awaited(ops)
	awaitedInstance := func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }
	switch {
	case cluster.Worked == nil && !slices.ContainsFunc(cluster.Assignments, awaitedInstance):
		return j.remember(ctx, cluster, state.Worked{}) // the stack has none yet
	case works(*cluster, ops, observed):
		return j.remember(ctx, cluster, working(*cluster, ops, observed))
	}

	for _, service := range own {
		if last, failed := cluster.FailedRun(service); failed && slices.Contains(observed.Changed, service.Name) {
			unit := units.RunName(service.Name, strconv.FormatInt(last.Number, 10))
			why := api.Rollback{Deployed: cluster.Base(), Unit: unit, Node: last.Node, Log: last.Error}
			return j.rollBack(ctx, cluster, service.Name, why)
		}
	}

	if why, held := heldBack(*cluster, observed.Changed); held {
		why.Deployed = cluster.Base()
		return j.rollBack(ctx, cluster, why.Service, why)
	}

	if unit, a, failed := j.failed(*cluster, ops, observed); failed {
		why := api.Rollback{Deployed: cluster.Base(), Unit: unit.Name, Node: a.Node, Log: unit.Message}
		return j.rollBack(ctx, cluster, a.Service, why)
	}
	return nil, nil
}

// decisive returns the changed services whose trial decides about their deployment. A worker that crashed before does not,
// unless nothing else has changed. Visitors need a public service, and a database must not lose its guards.
func (j *Judge) decisive(cluster state.State, changed []string) []string {
	others := lists.Filter(changed, func(name string) bool {
		service := *cluster.Service(name)
		return !slices.Contains(j.failedBefore, name) || service.IsPublic() || len(cluster.DatabasesOf(name)) > 0
	})
	if !slices.ContainsFunc(others, func(name string) bool { return cluster.Service(name).Trigger == nil }) {
		return changed
	}
	return others
}

// works reports whether the services of the deployment run. An unchanged one need not, and nothing that waits for a lost
// node, because that may take days. But a new one must run somewhere.
func works(cluster state.State, ops []planner.Operation, observed planner.Observed) bool {
	possible, _ := planner.Split(ops, cluster.Assignments, observed)
	awaited := cluster.Awaited(possible)
	proven := cmp.Or(cluster.Worked, &state.Worked{}).Proven()

	counts := func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }
	unproven := func(a api.Assignment) bool {
		onTrial := cluster.Worked == nil || slices.Contains(observed.Changed, a.Service)
		return onTrial && counts(a) && !observed.Done(a) && !observed.OnLost(a)
	}
	unfinished := func(service api.Service) bool {
		if service.Trigger.Once() {
			return !slices.Contains(observed.Ended, service.Name)
		}
		_, known := proven[service.Name]
		return !known && untried(cluster, service.Name, ops, observed)
	}

	return !slices.ContainsFunc(cluster.Assignments, unproven) &&
		!slices.ContainsFunc(cluster.Own(cluster.Deployment.Services), unfinished) &&
		!slices.ContainsFunc(possible, func(op planner.Operation) bool { return counts(op.Assignment) })
}

// untried reports whether lost nodes keep all instances of a service from running in its current version.
func untried(cluster state.State, service string, ops []planner.Operation, observed planner.Observed) bool {
	if len(observed.Lost) == 0 {
		return false
	}

	wanted := false
	for _, a := range planner.Apply(cluster.Assignments, ops) {
		if a.Service != service || a.Once() {
			continue
		}
		if observed.Done(a) {
			return false
		}
		wanted = true
	}
	return wanted
}

// working returns what to remember about a deployment that works.
func working(cluster state.State, ops []planner.Operation, observed planner.Observed) state.Worked {
	out := state.Worked{Services: cluster.Own(cluster.Deployment.Services)}
	worked := cluster.OwnWorked()
	if worked == nil {
		return out
	}
	out.Watches = worked.Watches
	if reflect.DeepEqual(worked.Services, out.Services) {
		out.Undone = worked.Undone
	}

	proven := worked.Proven()
	for _, name := range observed.Changed {
		if untried(cluster, name, ops, observed) {
			out.Fallbacks = append(out.Fallbacks, proven[name])
		}
	}
	return out
}

// remember stores which services worked, and reports a new release.
func (j *Judge) remember(ctx context.Context, cluster *state.State, own state.Worked) ([]api.Event, error) {
	if cluster.Worked != nil && state.Encode(cluster.WithOwnWorked(own)) == state.Encode(cluster.Worked) {
		return nil, nil
	}

	release, events, err := history.Add(ctx, j.Term, *cluster, own.Services)
	if err != nil {
		return nil, err
	}
	if before := cluster.OwnWorked(); before != nil {
		own.Watches = watchesAfter(*before, own.Services, release, j.Now())
		maps.DeleteFunc(own.Watches, func(name string, _ state.Watch) bool { return slices.Contains(j.failedBefore, name) })
		if isLate(before.Undone) && release.Source.User == byControllers { // its alarm lasts until the next deployment
			own.Undone = before.Undone
		}
	}

	worked := cluster.WithOwnWorked(own)
	if err := j.Write(ctx, clientv3.OpPut(discovery.ServicesKey, state.Encode(worked))); err != nil {
		return events, fmt.Errorf("store the services that worked: %w", err)
	}

	cluster.Worked = &worked
	return events, nil
}

// rollBack deploys the services that worked last, with everything else as it is now. It does nothing if there is a newer
// deployment.
func (j *Judge) rollBack(ctx context.Context, cluster *state.State, failed string, why api.Rollback) ([]api.Event, error) {
	why.Service = failed
	before := *cluster.OwnWorked()
	own := without(before, failed)
	earlier, err := databases.KeepPasswords(ctx, *cluster, asRolledBack(*cluster, own.Services), j.Secret)
	if err != nil {
		return nil, fmt.Errorf("roll back %s: %w", failed, err)
	}
	services, kept := keepDatabases(*cluster, earlier, replacedBy(*cluster, earlier))
	why.Kept = strings.Join(kept, ", ")

	own.Services = services
	own.Watches = before.Watches
	own.Undone = &why
	if isLate(before.Undone) && before.Undone.Obstacle == "" { // that rollback has failed
		own.Undone = new(*before.Undone)
		own.Undone.Obstacle = fmt.Sprintf("%s of release %d has failed too", failed, own.Undone.To)
	}

	restored := withOwn(*cluster, own.Services)
	worked := cluster.WithOwnWorked(own)

	done, err := j.Commit(ctx, []clientv3.Cmp{store.SameDeployment(*cluster)},
		clientv3.OpPut(discovery.DeploymentKey, state.Encode(restored)),
		clientv3.OpPut(discovery.ServicesKey, state.Encode(worked)))
	if err != nil {
		return nil, fmt.Errorf("roll back %s: %w", failed, err)
	}
	if !done {
		return nil, nil
	}

	*cluster = cluster.After(restored)
	cluster.Worked = &worked
	return eventOf(cluster.App(), *own.Undone), nil
}

// asRolledBack returns earlier services of the state's owner, with what must stay as it is now.
func asRolledBack(cluster state.State, earlier []api.Service) []api.Service {
	earlier = kinds.RollBack(earlier, cluster.Own(cluster.Deployment.Services))
	return planner.OnEachWorker(earlier, cluster.Deployment.Nodes) // the workers stay as they are
}

// withOwn returns the deployment with other services of the state's owner.
func withOwn(cluster state.State, own []api.Service) api.Deployment {
	d := *cluster.Deployment
	d.Services = cluster.WithOwn(own, d.Services)
	return d
}

func eventOf(app string, why api.Rollback) []api.Event {
	return []api.Event{{Level: kind.Error, Node: why.Node, Unit: why.Unit, Message: status.Undone(app, why).String()}}
}
