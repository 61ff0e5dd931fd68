package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
)

// startTime is how long a scheduled run may wait for a worker, its image and its dependencies.
const startTime = 5 * time.Minute

// nextRun returns the time in a task's schedule for which no run is due yet. It is zero without a schedule, and
// for a stopped task.
func nextRun(s state.State, task api.Service) time.Time {
	tick, known := s.Runs.Schedules[task.Name]
	if !known || task.Trigger == nil || task.Trigger.Schedule == "" || task.Control.Stopped {
		return time.Time{}
	}
	times, err := kinds.Times(*task.Trigger)
	if err != nil { // devctl has checked it
		return time.Time{}
	}
	return times.Next(tick.Until).UTC()
}

// taskProblems names the tasks that have failed or are overdue. A deployment reports the failure of one that runs once.
func taskProblems(s state.State, services []api.ServiceStatus, now time.Time) (out api.Conditions) {
	for _, task := range services {
		if task.Trigger == nil || task.Trigger.Once() || task.Stopped {
			continue
		}
		if task.Last != nil && task.Last.Error != "" {
			out = append(out, failedTask(task))
		}
		if due, late := overdueSince(s, task, now); late {
			c := api.CodeTaskOverdue.Of(task.Name, "task %s was due at %s, and has not finished a run since", task.Name, inUTC(due))
			out = append(out, c.WithNext("see why: devctl service show %s", task.Name))
		}
	}
	return out
}

// paused names the services that wait for their migrations.
func paused(s state.State) (out api.Conditions) {
	for _, pause := range s.Runs.Pauses {
		task := pause.Migrations[0]
		for _, name := range pause.Services {
			switch service := s.Service(name); {
			case service == nil, service.Control.Stopped, service.Trigger.Once():
			case pause.Failed:
				const next = "see why: devctl logs %s; run it again: devctl run %[1]s; or start without it: devctl service start %s"
				c := api.CodeServiceDown.Of(name, "service %s is stopped, because %s has failed after %s", name, task, pause.Cause)
				out = append(out, c.WithNext(next, task, name))
			default:
				c := api.CodeServicePaused.Of(name, "service %s is stopped until %s has run after %s", name, task, pause.Cause)
				out = append(out, c.WithNext("follow it: devctl logs %s -f; or start without it: devctl service start %s", task, name))
			}
		}
	}
	return out
}

// failedTask quotes the last line of the error, which says how the run has ended.
func failedTask(task api.ServiceStatus) api.Condition {
	log := strings.TrimSpace(task.Last.Error)
	cause := log[strings.LastIndex(log, "\n")+1:]

	c := api.CodeTaskFailed.Of(task.Name, "task %s failed at %s: %.200s", task.Name, inUTC(task.Last.Ended), cause).On(task.Last.Node)
	if task.Trigger.Schedule == "" { // nothing may run it again, so the stack would stay degraded
		c.Severity = api.SeverityNote
	}
	return c.WithNext("see why: devctl logs %s; run it again: devctl run %[1]s", task.Name)
}

// overdueSince returns when the oldest unfinished run of a schedule was due, and whether it takes longer than it may.
func overdueSince(s state.State, task api.ServiceStatus, now time.Time) (due time.Time, late bool) {
	run := task.Running
	if task.NextRun.IsZero() {
		return time.Time{}, false
	}
	if run == nil || run.Hold {
		return task.NextRun, now.Sub(task.NextRun) > startTime
	}

	start := run.Time
	if task.Last != nil && task.Last.Ended.After(start) { // it has waited for the run before
		start = task.Last.Ended
	}
	limit := startTime
	if hasStarted(s, *run) {
		limit += time.Duration(task.Trigger.Timeout*cmp.Or(task.Trigger.Attempts, 1)) * time.Second
	}
	return run.Time, now.Sub(start) > limit
}

// hasStarted reports whether a live node has the unit of a run.
func hasStarted(s state.State, run api.Run) bool {
	return slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
		_, reported := s.Units[a.Node][a.Unit]
		return reported && a.Once() && a.Instance.Run == run.Number
	})
}

func inUTC(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
