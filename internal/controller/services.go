package controller

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/plan"
	"devctl/units"
)

// probation is how long a service without a health check must run until it counts as working.
const probation = 5 * time.Second

// firstHealth is how long an instance may at least take to open its port, or to pass its first health check after its start period.
const firstHealth = 2 * time.Minute

// worked are the services from Compose files that worked last.
type worked struct {
	Services []api.Service `json:"services"`
	Undone   *api.Rollback `json:"undone,omitempty"` // why they run again
	// Fallbacks are earlier versions of those that have not run yet, because they wait for a lost node.
	Fallbacks []api.Service `json:"fallbacks,omitempty"`
}

// proven returns the last version of each service that has really run, by name.
func (w worked) proven() map[string]api.Service {
	out := make(map[string]api.Service, len(w.Services))
	for _, service := range slices.Concat(w.Services, w.Fallbacks) {
		out[service.Name] = service
	}
	return out
}

// without returns the services to run after one has failed. One that has waited for a lost node returns to its fallback.
func (w worked) without(failed string) worked {
	is := func(s api.Service) bool { return s.Name == failed }
	out := worked{Services: slices.Clone(w.Services), Fallbacks: slices.DeleteFunc(slices.Clone(w.Fallbacks), is)}
	if at := slices.IndexFunc(out.Services, is); at >= 0 {
		out.Services[at] = w.proven()[failed]
		out.Services[at].DependsOn = w.Services[at].DependsOn // those of a fallback may be gone
	}
	return out
}

// changed returns the services that are new or different since all of them worked. It returns none if it does not know
// which ones worked.
func (s state) changed() []string {
	if s.worked == nil {
		return nil
	}
	worked := s.worked.proven()
	var out []string
	for _, now := range s.deployment.OwnServices() {
		if !reflect.DeepEqual(itself(worked[now.Name]), itself(now)) {
			out = append(out, now.Name)
		}
	}
	return out
}

// fails reports whether the current version of a unit has failed, and has not worked since.
func (s state) fails(a api.Assignment) bool {
	return s.told.Units[a.Node+"/"+a.Unit] == toldUnit{Hash: a.Hash}
}

// awaited returns a function that reports whether a deployment waits for a unit. It does not wait for runs, for Redis servers on
// request, for environments, or for a service that fails although the deployment does not change it. ops are what is left to do.
func (s state) awaited(ops []plan.Operation) func(api.Assignment) bool {
	changed, broken := s.changed(), map[string]bool{}
	for _, a := range s.assignments {
		if a.Instance != nil && s.worked != nil && s.fails(a) && !slices.Contains(changed, a.Service) {
			broken[a.Service] = true
		}
	}
	for _, op := range ops { // after a rollback, for example
		broken[op.Assignment.Service] = false
	}
	return func(a api.Assignment) bool {
		return !a.Once() && !kinds.Independent(a.Service) && !broken[a.Service] && !s.environments().Has(a.Service)
	}
}

// judgeServices remembers the services once all of them work. If a new version of one keeps failing, it deploys the
// remembered ones again. These are all services, because some may only work together.
func (l *leader) judgeServices(ctx context.Context, s *state) ([]api.Event, error) {
	if s.worked != nil && len(s.worked.Fallbacks) == 0 && reflect.DeepEqual(s.worked.Services, s.deployment.Services) {
		l.failing, l.starting = nil, nil
		return nil, nil
	}
	ops := s.operations()
	now, awaited := l.observed(*s), s.awaited(ops)
	switch {
	case s.worked == nil && !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }):
		return nil, l.remember(ctx, s, worked{}) // the stack has none yet
	case s.works(ops, now):
		return nil, l.remember(ctx, s, s.working(ops, now))
	}
	for _, service := range s.deployment.Services {
		last := s.runs.Last[service.Name]
		if service.Trigger.Once() && last.Error != "" && isVersion(service, last.Version) && slices.Contains(now.Changed, service.Name) {
			unit := units.RunName(service.Name, strconv.FormatInt(last.Number, 10))
			return l.rollBack(ctx, s, service.Name, api.Rollback{Deployed: s.deployed, Unit: unit, Node: last.Node, Log: last.Error})
		}
	}
	if u, a, failed := l.failed(*s, ops, now); failed {
		return l.rollBack(ctx, s, a.Service, api.Rollback{Deployed: s.deployed, Unit: u.Name, Node: a.Node, Log: u.Message})
	}
	return nil, nil
}

// works reports whether the services of the deployment run. An unchanged one need not, and nothing that waits for a lost
// node, because that may take days. But a new one must run somewhere.
func (s state) works(ops []plan.Operation, now plan.Observed) bool {
	possible, _ := plan.Split(ops, s.assignments, now)
	awaited, proven := s.awaited(possible), cmp.Or(s.worked, &worked{}).proven()
	counts := func(a api.Assignment) bool { return a.Instance != nil && awaited(a) }
	unproven := func(a api.Assignment) bool {
		return counts(a) && !now.Done(a) && !now.OnLost(a) && (s.worked == nil || slices.Contains(now.Changed, a.Service))
	}
	unfinished := func(service api.Service) bool {
		if service.Trigger.Once() {
			return !slices.Contains(now.Ended, service.Name)
		}
		_, known := proven[service.Name]
		return !known && s.untried(service.Name, ops, now)
	}
	return !slices.ContainsFunc(s.assignments, unproven) && !slices.ContainsFunc(s.deployment.Services, unfinished) &&
		!slices.ContainsFunc(possible, func(op plan.Operation) bool { return counts(op.Assignment) })
}

// untried reports whether lost nodes keep all instances of a service from running in its current version.
func (s state) untried(service string, ops []plan.Operation, now plan.Observed) bool {
	if len(now.Lost) == 0 {
		return false
	}
	wanted := false
	for _, a := range plan.Apply(s.assignments, ops) {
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
func (s state) working(ops []plan.Operation, now plan.Observed) worked {
	out := worked{Services: s.deployment.Services}
	if s.worked == nil {
		return out
	}
	if reflect.DeepEqual(s.worked.Services, out.Services) {
		out.Undone = s.worked.Undone
	}
	proven := s.worked.proven()
	for _, name := range now.Changed {
		if s.untried(name, ops, now) {
			out.Fallbacks = append(out.Fallbacks, proven[name])
		}
	}
	return out
}

// onTrial returns the instances of new and changed services that their nodes have installed. An instance that one of ops replaces does
// not count, because the new version may be its repair.
func (s state) onTrial(ops []plan.Operation, now plan.Observed) (out []api.Assignment) {
	changed, outdated := map[string]bool{}, map[string]bool{}
	for _, service := range now.Changed {
		changed[service] = true
	}
	for _, op := range ops {
		outdated[op.Assignment.Node+"/"+op.Assignment.Unit] = true
	}
	for _, a := range s.assignments {
		if changed[a.Service] && s.units[a.Node][a.Unit].Hash == a.Hash && !a.Once() && !outdated[a.Node+"/"+a.Unit] {
			out = append(out, a)
		}
	}
	return out
}

// failed returns an instance on trial that has been failing for as long as it may. It may have run for moments in between.
func (l *leader) failed(s state, ops []plan.Operation, now plan.Observed) (unit api.UnitStatus, of api.Assignment, found bool) {
	failing, starting := timers{}, timers{}
	for _, a := range s.onTrial(ops, now) {
		u, service := s.units[a.Node][a.Unit], s.deployment.Service(a.Service)
		patience := time.Duration(service.Patience) * time.Second
		if (u.Failed() || l.failing.runs(a)) && failing.continued(l.failing, a) > patience && u.Failed() {
			unit, of, found = u, a, true
		}
		checking := u.Sub == "start-post"
		if u.Ready() || !checking && !l.starting.runs(a) { // its predecessor may take long to stop
			continue
		}
		// An instance that waits for its port or for its first health check may never fail.
		limit, why := max(patience, firstHealth), "It has not opened a port within %s, unlike another instance. If it need not, give it a healthcheck."
		if h := service.Health; h != nil {
			limit, why = h.StartPeriod+max(limit, time.Duration(h.Retries)*h.Interval), "Its health check has not passed within %s."
		}
		if starting.continued(l.starting, a) > limit && checking {
			u.Message = strings.TrimSpace(u.Message + "\n" + fmt.Sprintf(why, limit))
			unit, of, found = u, a, true
		}
	}
	l.failing, l.starting = failing, starting
	return unit, of, found
}

// observed returns what the state shows, and which instances are on probation.
func (l *leader) observed(s state) plan.Observed {
	now, running := s.observed(), timers{}
	now.Unproven = map[[2]string]bool{}
	for _, a := range s.onTrial(s.operations(), now) {
		service := s.deployment.Service(a.Service)
		if service.Health == nil && service.Check == nil && now.Done(a) && running.continued(l.running, a) < probation {
			now.Unproven[[2]string{a.Node, a.Unit}] = true
		}
	}
	l.running = running
	return now
}

// timers says since when something is true of versions of units. Each pass has new ones, so a timer stops if it is not continued.
type timers map[[3]string]time.Time

func (c timers) runs(a api.Assignment) bool { return !c[[3]string{a.Node, a.Unit, a.Hash}].IsZero() }

// continued starts a unit's timer, or takes it over from the last pass. It returns how long it has run.
func (c timers) continued(last timers, a api.Assignment) time.Duration {
	key := [3]string{a.Node, a.Unit, a.Hash}
	c[key] = cmp.Or(last[key], time.Now())
	return time.Since(c[key])
}

// remember stores which services worked.
func (l *leader) remember(ctx context.Context, s *state, w worked) error {
	if s.worked != nil && encode(w) == encode(s.worked) {
		return nil
	}
	if err := l.addRelease(ctx, *s, w.Services); err != nil {
		return err
	}
	if err := l.write(ctx, clientv3.OpPut(discovery.ServicesKey, encode(w))); err != nil {
		return fmt.Errorf("store the services that worked: %w", err)
	}
	s.worked = &w
	return nil
}

// rollBack deploys the services that worked last, with everything else as it is now. It does nothing if there is a newer
// deployment.
func (l *leader) rollBack(ctx context.Context, s *state, failed string, why api.Rollback) ([]api.Event, error) {
	back, w := *s.deployment, s.worked.without(failed)
	back.Services = plan.OnEachWorker(kinds.RollBack(w.Services, back.Services), back.Nodes) // the workers stay as they are
	w.Services, w.Undone = back.Services, &why
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	latest := clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.stored)
	resp, err := l.etcd.Txn(ctx).If(l.elected, latest).Then(
		clientv3.OpPut(discovery.DeploymentKey, encode(back)), clientv3.OpPut(discovery.ServicesKey, encode(w))).Commit()
	if err != nil || !resp.Succeeded {
		return nil, err
	}
	s.deployment, s.deployed, s.worked = &back, revisionOf([]byte(encode(back))), &w
	return []api.Event{{Level: levelError, Node: why.Node, Unit: why.Unit, Message: undone(why)}}, nil
}

// undone says that and why services run as before.
func undone(r api.Rollback) string {
	return fmt.Sprintf("your services run as before deployment %s, because %s on %s failed; see why: devctl logs %s %[2]s", r.Deployed, r.Unit, r.Node, r.Node)
}

// forgive forgets that a deployment was undone, before there is another one.
func (c *controller) forgive(ctx context.Context, s state) error {
	if s.worked == nil || s.worked.Undone == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	latest := clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.stored)
	forgiven := *s.worked
	forgiven.Undone = nil
	_, err := c.etcd.Txn(ctx).If(latest).Then(clientv3.OpPut(discovery.ServicesKey, encode(forgiven))).Commit()
	return err
}
