package status

import (
	"cmp"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/units"
)

// plannedTime is how long a service may start or change without progress until that degrades the stack. systemd gives
// most units unlimited time.
const plannedTime = 10 * time.Minute

// bootTime is how long the units of a node may start after its agent.
const bootTime = 2 * time.Minute

// unitCheck finds the units on live nodes that do not run as assigned.
type unitCheck struct {
	state.State
	now      time.Time
	assigned map[[2]string]api.Assignment // by node and unit
}

// unitConditions returns a condition for each of these units. Those of devctl's own parts block changes of machines.
func unitConditions(s state.State, now time.Time) (out api.Conditions) {
	check := unitCheck{State: s, now: now, assigned: map[[2]string]api.Assignment{}}
	for _, a := range s.Assignments {
		check.assigned[[2]string{a.Node, a.Unit}] = a
	}

	for _, n := range s.Nodes {
		out = append(out, check.unready(n)...)
	}
	return append(out, check.unapplied()...)
}

// unready returns the units of a node that do not work.
func (s unitCheck) unready(n api.NodeRecord) (out api.Conditions) {
	if len(s.Units[n.Name]) == 0 {
		return api.Conditions{api.CodeUnitFailing.Of(n.Name, "%s has not reported its units yet", n.Name)}
	}

	for _, u := range nodeStatus(n, s.Units[n.Name]).Units {
		if units.IsRun(u.Name) || !u.Failed() && s.isImageOfTask(u.Name) || u.Ready() && u.Cause == "" {
			continue
		}

		message := u.On(n.Name) // its own message is in its status
		if u.Cause != "" {
			message = "on " + n.Name + ", " + u.Cause
		}
		out = append(out, s.condition(n.Name, u.Name, s.isChanging(n, u), message))
	}
	return out
}

// isChanging reports whether a unit that does not work only starts, stops or reloads as planned.
func (s unitCheck) isChanging(n api.NodeRecord, u api.UnitStatus) bool {
	a, assigned := s.assigned[[2]string{n.Name, u.Name}]
	booting := s.now.Sub(s.Now(n.Name, n.Started)) < bootTime
	hasRun := s.Told.Units[n.Name+"/"+u.Name] == state.ToldUnit{Hash: a.Hash, Active: true}
	isMember := kinds.PartOf(a) > 0 || kinds.Independent(a.Service)

	switch {
	case u.Reloading():
		return true
	case u.Hash == "": // it belongs to the machine, and no deployment changes it
		return booting && u.Active == "activating" && !u.Failed()
	case !assigned: // it is being removed
		return !u.Failed()
	case u.Failed(), u.Crashes > 0, s.Fails(a):
		return false
	case isMember && hasRun && !booting: // no change has asked for this, and a database lacks a member meanwhile
		return false
	}
	return u.Active == "activating" || u.Active == "deactivating" || u.Hash != a.Hash
}

// unapplied returns the assigned units that their agent has not started or updated yet.
func (s unitCheck) unapplied() (out api.Conditions) {
	records := s.Records()
	for _, a := range s.Assignments {
		u, known := s.Units[a.Node][a.Unit]
		switch {
		case records[a.Node] == nil: // the node itself is a problem
		case a.Once(), a.Auxiliary && s.isImageOfTask(a.Unit):
		case !known:
			out = append(out, s.condition(a.Node, a.Unit, true, a.Unit+" on "+a.Node+" has not been started yet"))
		case u.Ready() && u.Hash != a.Hash:
			message := a.Unit + " on " + a.Node + " has not applied the last change yet" + state.Because(u.Message)
			out = append(out, s.condition(a.Node, a.Unit, u.Message == "", message))
		}
	}
	return out
}

// condition chooses the code for a unit that fails or changes. A change that takes too long counts as a failure.
func (s unitCheck) condition(node, unit string, changing bool, message string) api.Condition {
	a, assigned := s.assigned[[2]string{node, unit}]
	if since, waits := s.Told.Waiting[kinds.ServiceOf(a)]; assigned && waits && s.now.Sub(since) > plannedTime {
		changing = false
	}

	failure, change := api.CodeUnitFailing, api.CodeUnitChanging
	subject, logs := node, node+" "+unit
	switch {
	case a.Instance != nil || api.IsInstance(unit) || s.Foreign(unit): // nobody waits for the images of another owner
		failure, change = api.CodeInstanceFailing, api.CodeInstanceChanging
		subject = cmp.Or(owner.ServiceOf(unit), a.Service, unit)
		logs = subject
	case kinds.Dispensable(unit):
		failure, change = api.CodeAddonFailing, api.CodeAddonChanging
	}

	c := failure.Of(subject, "%s", message).WithNext("see why: devctl logs %s", logs)
	if changing {
		c = change.Of(subject, "%s", message)
	}
	c.Node, c.Unit = node, unit
	return c
}

// isImageOfTask reports whether a unit loads an image for the runs of a task. It starts and stops with each run.
func (s unitCheck) isImageOfTask(unit string) bool {
	if s.Deployment == nil || !units.IsImage(unit) {
		return false
	}
	service := s.Service(owner.ServiceOf(unit))
	return service != nil && service.Trigger != nil
}
