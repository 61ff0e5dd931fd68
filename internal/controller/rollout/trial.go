package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// firstHealth is the least time for an instance to open its port, or to pass its health check after its start period.
const firstHealth = 2 * time.Minute

// failed returns an instance on trial that has been failing for as long as it may, or that cannot recover. It may have
// run for moments in between.
func (j *Judge) failed(s state.State, ops []planner.Operation, now planner.Observed) (unit api.UnitStatus, of api.Assignment, found bool) {
	failing, starting, crashes := timers{}, timers{}, map[unitVersion]planner.CrashCount{}
	for _, a := range s.OnTrial(ops, now) {
		u, service := s.Units[a.Node][a.Unit], *s.Service(a.Service)
		count := j.crashes[versionOf(a)]
		loops := !u.Ready() && count.Note(s.OwnCrashes(service, u))
		crashes[versionOf(a)] = count
		unreachable := u.Sub == api.SubLoopback && state.GivesUpEarly(service)
		tooLong := (u.Failed() || j.failing.runs(a)) && failing.continued(j.failing, a) > patienceOf(service)
		if loops || unreachable || (tooLong && u.Failed()) {
			unit, of, found = u, a, true
		}
		// An instance that waits for its port or for its first health check may never fail.
		waits := u.Sub == "start-post" || u.Sub == api.SubPort
		if u.Ready() || (!waits && !j.starting.runs(a)) { // its predecessor may take long to stop
			continue
		}
		limit, why := startLimit(service, u)
		if starting.continued(j.starting, a) > limit && waits {
			u.Message = strings.TrimSpace(u.Message + "\n" + why)
			unit, of, found = u, a, true
		}
	}
	j.failing, j.starting, j.crashes = failing, starting, crashes
	if found && unit.Sub != api.SubLoopback {
		unit.Message = strings.TrimSpace(unit.Message + "\n" + overlapAdvice(s, of, now))
	}
	return unit, of, found
}

// overlapAdvice returns what to say if an instance has failed while its old version runs, or else "".
func overlapAdvice(s state.State, failed api.Assignment, now planner.Observed) string {
	service := s.Service(failed.Service)
	isOldVersion := func(a api.Assignment) bool {
		sameInstance := a.Service == failed.Service && a.Instance != nil && a.Instance.Number == failed.Instance.Number
		return sameInstance && a.Unit != failed.Unit && now.Done(a)
	}
	if !service.StartFirst || !slices.ContainsFunc(s.Assignments, isOldVersion) {
		return ""
	}
	cure := "set deploy.update_config.order: stop-first"
	if service.Instances > 1 { // the other instances would still run the old version
		cure += ", and run one replica"
	}
	return "The old version ran at the same time. If it blocks the new one, as with a lock, " + cure + "."
}

func patienceOf(s api.Service) time.Duration { return time.Duration(s.Patience) * time.Second }

// startLimit returns how long an instance may take to become ready, and what to say after that.
func startLimit(s api.Service, u api.UnitStatus) (limit time.Duration, why string) {
	limit = max(patienceOf(s), firstHealth)
	if h := s.Health; h != nil {
		limit = h.StartPeriod + max(limit, time.Duration(h.Retries)*h.Interval)
	}
	switch {
	case s.Health != nil && u.Sub != api.SubPort:
		why = "Its health check has not passed within %s."
	case len(s.Sites) > 0:
		why = "It was not ready within %s. If it needs longer, raise deploy.update_config.monitor."
	default:
		why = "It has not opened a port within %s, unlike another instance. If it need not, give it a healthcheck."
	}
	return limit, fmt.Sprintf(why, limit)
}

// Observed returns what the state shows, and which instances are on probation.
func (j *Judge) Observed(s state.State) planner.Observed {
	now, ops, running := s.Observed(), s.Operations(), timers{}
	now.Unproven = map[[2]string]bool{}
	for _, a := range s.OnTrial(ops, now) {
		service := s.Service(a.Service)
		if !now.Done(a) {
			continue
		}
		var wait time.Duration
		switch {
		case service.Health == nil && service.Check == nil:
			wait = j.probation(s, a, ops)
		case endsOldPages(a, ops):
			wait = planner.ServingProbation
		}
		if running.continued(j.running, a) < wait {
			now.Unproven[[2]string{a.Node, a.Unit}] = true
		}
	}
	j.running = running
	return now
}

// endsOldPages reports whether an instance has a host, and only the stop of the last old instance is left. The pages
// that this one has just served still need it for their files.
func endsOldPages(a api.Assignment, ops []planner.Operation) bool {
	if a.Instance == nil || len(a.Instance.SitePorts) == 0 {
		return false
	}
	left := lists.Filter(ops, func(op planner.Operation) bool {
		return op.Assignment.Service == a.Service && op.Assignment.Instance != nil && !op.Notes()
	})
	return len(left) == 1 && !left[0].Creates()
}

// probation returns how long an instance without a check must be ready until it counts as working.
func (j *Judge) probation(s state.State, a api.Assignment, ops []planner.Operation) time.Duration {
	node, _ := s.Node(a.Node)
	reportsPorts := !version.PortReports.MissingIn(node.Version)
	hasPorts := a.Instance != nil && len(a.Instance.Ports) > 0
	listens := reportsPorts && hasPorts && s.Units[a.Node][a.Unit].Sub != api.SubClosed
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

func (c timers) runs(a api.Assignment) bool { return !c[versionOf(a)].IsZero() }

// continued starts a unit's timer, or takes it over from the last pass. It returns how long it has run.
func (c timers) continued(last timers, a api.Assignment) time.Duration {
	key := versionOf(a)
	c[key] = cmp.Or(last[key], time.Now())
	return time.Since(c[key])
}
