package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// firstHealth is the least time for an instance to open its port, or to pass its health check after its start period.
const firstHealth = 2 * time.Minute

// errorPatience is how long a new version may answer with status 500, where the old one did not.
const errorPatience = 10 * time.Second

// firstErrorPatience is how long a deployment waits for an instance whose first answers have status 500. It is longer, because
// a first start may have to prepare its data.
const firstErrorPatience = 30 * time.Second

// failed returns an instance on trial that has been failing for as long as it may, or that cannot recover. It may have
// run for moments in between.
func (j *Judge) failed(
	cluster state.State, ops []planner.Operation, observed planner.Observed,
) (failedUnit api.UnitStatus, assignment api.Assignment, found bool) {
	failing := timers{}
	starting := timers{}
	erring := timers{}
	crashes := map[unitVersion]planner.CrashCount{}
	report := func(unit api.UnitStatus, a api.Assignment) {
		failedUnit = unit
		assignment = a
		found = true
	}

	for _, a := range cluster.OnTrial(ops, observed) {
		unit := cluster.Units[a.Node][a.Unit]
		service := *cluster.Service(a.Service)
		if log, failed := cutShort(cluster, a); failed {
			unit.Message = log
			return unit, a, true
		}
		if cluster.Restores() { // its trial begins again when its data is back
			continue
		}

		count := j.crashes[versionOf(a)]
		crashLoop := !unit.Ready() && count.Note(cluster.OwnCrashes(service, unit))
		crashes[versionOf(a)] = count
		if takesItsTime(cluster, a.Service, unit) {
			continue
		}

		timedOut := false
		if unit.Failed() || j.failing.runs(a) {
			timedOut = failing.continued(j.failing, a) > failureTimeout(service)
		}
		unreachable := unit.Sub == api.SubLoopback && state.GivesUpEarly(service)
		errs := unit.Sub == api.SubAnswer && unit.Failed() && cluster.ToBlame(service)
		broken := errs && erring.continued(j.erring, a) > errorPatience
		if crashLoop || unreachable || broken || (timedOut && unit.Failed()) {
			report(unit, a)
		}

		// An instance that waits for its port or for its first health check may never fail.
		waits := unit.Sub == "start-post" || unit.Sub == api.SubPort || unit.Sub == api.SubAnswer
		if unit.Ready() || (!waits && !j.starting.runs(a)) { // its predecessor may take long to stop
			continue
		}
		limit, why := startLimit(service, unit)
		startingFor := starting.continued(j.starting, a)
		if waits && startingFor > limit {
			unit.Message = strings.TrimSpace(unit.Message + "\n" + why)
			report(unit, a)
		}
	}

	j.failing = failing
	j.starting = starting
	j.erring = erring
	j.crashes = crashes

	if found && failedUnit.Sub != api.SubLoopback && failedUnit.Sub != api.SubAnswer {
		failedUnit.Message = strings.TrimSpace(failedUnit.Message + "\n" + overlapAdvice(cluster, assignment, observed))
	}
	return failedUnit, assignment, found
}

// overlapAdvice returns what to say if an instance has failed while its old version runs, or else "".
func overlapAdvice(cluster state.State, failed api.Assignment, observed planner.Observed) string {
	service := cluster.Service(failed.Service)
	isOldVersion := func(a api.Assignment) bool {
		sameInstance := a.Service == failed.Service && a.Instance != nil && a.Instance.Number == failed.Instance.Number
		return sameInstance && a.Unit != failed.Unit && observed.Done(a)
	}
	if !service.StartFirst || !slices.ContainsFunc(cluster.Assignments, isOldVersion) {
		return ""
	}

	remedy := "set deploy.update_config.order: stop-first"
	if service.Instances > 1 { // the other instances would still run the old version
		remedy += ", and run one replica"
	}
	return "The old version ran at the same time. If it blocks the new one, as with a lock, " + remedy + "."
}

// failureTimeout returns how long a new version of the service may keep failing.
func failureTimeout(service api.Service) time.Duration {
	return time.Duration(service.Patience) * time.Second
}

// startLimit returns how long an instance may take to become ready, and what to say after that.
func startLimit(service api.Service, unit api.UnitStatus) (limit time.Duration, why string) {
	limit = max(failureTimeout(service), firstHealth)
	if health := service.Health; health != nil {
		limit = health.StartPeriod + max(limit, time.Duration(health.Retries)*health.Interval)
	}

	switch {
	case service.Health != nil && unit.Sub != api.SubPort && unit.Sub != api.SubAnswer:
		why = "Its health check has not passed within %s. If it needs longer, raise healthcheck.start_period."
	case len(service.Sites) > 0, unit.Sub == api.SubPort:
		why = "It was not ready within %s. If it needs longer, raise deploy.update_config.monitor."
	default:
		why = "It has not opened a port within %s, unlike another instance. If it need not, give it a healthcheck."
	}
	return limit, fmt.Sprintf(why, limit)
}

// Observed returns what the state shows, and which instances are on probation.
func (j *Judge) Observed(cluster state.State) planner.Observed {
	observed := cluster.Observed()
	observed.Unproven = map[[2]string]bool{}
	ops := cluster.Operations()

	running := timers{}
	unanswering := timers{}
	for _, a := range cluster.OnTrial(ops, observed) {
		service := cluster.Service(a.Service)
		if !observed.Done(a) {
			continue
		}

		var wait time.Duration
		switch unit := cluster.Units[a.Node][a.Unit]; {
		case unit.Sub == api.SubError: // it is not rolled back, but the command fails if this lasts
			if !cluster.ToBlame(*service) || unanswering.continued(j.unanswering, a) < firstErrorPatience {
				wait, _ = startLimit(*service, unit)
			}
		case service.Health == nil && service.Check == nil:
			wait = j.probation(cluster, a, ops)
		case endsOldPages(a, ops):
			wait = planner.Retirement
		}
		if running.continued(j.running, a) < wait || cluster.Prepares(a) {
			observed.Unproven[[2]string{a.Node, a.Unit}] = true
		}
	}

	j.running = running
	j.unanswering = unanswering
	return observed
}

// endsOldPages reports whether an instance has a host, and only the stop of the last old instance is left. The pages
// that this one has just served still need it for their files. If it can retire, the deployment need not wait for them.
func endsOldPages(a api.Assignment, ops []planner.Operation) bool {
	if a.Instance == nil || len(a.Instance.SitePorts) == 0 {
		return false
	}
	left := lists.Filter(ops, func(op planner.Operation) bool {
		return op.Assignment.Service == a.Service && op.Assignment.Instance != nil && !op.Notes()
	})
	return len(left) == 1 && !left[0].Creates() && !planner.MayRetire(left[0])
}

// probation returns how long an instance without a check must be ready until it counts as working.
func (j *Judge) probation(cluster state.State, a api.Assignment, ops []planner.Operation) time.Duration {
	hasPorts := a.Instance != nil && len(a.Instance.Ports) > 0
	listens := hasPorts && cluster.Units[a.Node][a.Unit].Sub != api.SubClosed
	stopsAnother := func(op planner.Operation) bool { return op.Assignment.Service == a.Service && !op.Creates() }

	switch {
	case !listens, j.failing.runs(a):
		return planner.Probation
	case len(a.Instance.SitePorts) > 0, slices.ContainsFunc(ops, stopsAnother):
		return planner.ServingProbation
	}
	return planner.ShortProbation
}

// unitVersion identifies a version of a unit.
type unitVersion struct{ node, unit, hash string }

func versionOf(a api.Assignment) unitVersion { return unitVersion{a.Node, a.Unit, a.Hash} }

// timers says since when something is true. Each pass has new ones, so a timer stops if it is not continued.
type timers map[unitVersion]time.Time

func (t timers) runs(a api.Assignment) bool { return !t[versionOf(a)].IsZero() }

// continued starts a unit's timer, or takes it over from the last pass. It returns how long it has run.
func (t timers) continued(last timers, a api.Assignment) time.Duration {
	key := versionOf(a)
	t[key] = cmp.Or(last[key], time.Now())
	return time.Since(t[key])
}
