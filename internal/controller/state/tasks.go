package state

import (
	"maps"
	"slices"

	"devctl/api"
)

// Tasks are versions of services that run once, by name.
type Tasks map[string]string

// TasksOf returns those among the services.
func TasksOf(services []api.Service) Tasks {
	out := Tasks{}
	for _, s := range services {
		if s.Trigger.Once() {
			out[s.Name] = VersionOf(s)
		}
	}
	return out
}

// StillSkipped returns the skipped tasks that the next services leave as they are.
func (s State) StillSkipped(next []api.Service) Tasks {
	if s.Deployment == nil {
		return Tasks{}
	}
	current, out := TasksOf(s.Deployment.Services), TasksOf(next)
	maps.DeleteFunc(out, func(name, version string) bool {
		return version != s.Skipped[name] || version != current[name]
	})
	return out
}

// SeedMark returns what Runs.Succeeded has for a seed instead of a version, or "" for another task. It is the same as
// long as the environment keeps its data.
func SeedMark(task api.Service, environments []api.Environment) string {
	if task.Trigger == nil || !task.Trigger.Seed {
		return ""
	}
	for _, e := range environments {
		if e.Has(task.Name) {
			return e.Scope()
		}
	}
	return ""
}

// Succeeded reports whether this version of a task has ended with success. The version to which a rollback returns has,
// and must not run again: an old migration may fail on the data of a newer one.
func (s State) Succeeded(r Runs, task api.Service) bool {
	if mark := SeedMark(task, s.Environments()); mark != "" {
		return r.Succeeded[task.Name] == mark
	}
	if r.Succeeded[task.Name] == VersionOf(task) {
		return true
	}
	if !task.Trigger.Once() {
		return false
	}
	version := VersionOf(task)
	same := func(old api.Service) bool { return old.Name == task.Name && VersionOf(old) == version }
	worked := s.Worked != nil && slices.ContainsFunc(s.Worked.Services, same)
	return worked || s.Skipped[task.Name] == version
}

// Obsolete reports whether a run is for a stopped task, or for a task or a version that is no longer deployed. It may
// hang, and must not hold back its own correction.
func (s State) Obsolete(run api.Run) bool {
	service := s.Deployment.Service(run.Service)
	switch {
	case service == nil:
		return true
	case run.Hold:
		return false
	case service.Control.Stopped:
		return true
	}
	return service.Trigger == nil || service.Trigger.Once() && run.Version != VersionOf(*service)
}

// Cancels reports whether an assignment is a run that is about to be stopped.
func (s State) Cancels(a api.Assignment) bool {
	if !a.Once() {
		return false
	}
	at := slices.IndexFunc(s.Runs.Due, func(run api.Run) bool { return run.Number == a.Instance.Run })
	if at >= 0 {
		return s.Obsolete(s.Runs.Due[at])
	}
	unit := s.Units[a.Node][a.Unit]
	return !unit.Ready() && unit.Active != "failed"
}

// FailedRun returns the last run of a task that runs once, if this version has failed in it.
func (s State) FailedRun(task api.Service) (last api.RunResult, failed bool) {
	last = s.Runs.Last[task.Name]
	return last, task.Trigger.Once() && last.Error != "" && last.Version == VersionOf(task)
}
