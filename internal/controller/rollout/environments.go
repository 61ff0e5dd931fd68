package rollout

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// passEnvironments stores how far the trial of each environment is, and updates s.
func (js *Judges) passEnvironments(ctx context.Context, s *state.State) error {
	trials := state.Trials{}
	for _, e := range s.Environments() {
		if e.Removing {
			continue
		}
		part := s.For(s.Owners().Environment(e.Name))
		trial, latest := s.TrialOf(e)
		if !latest {
			delete(js.byOwner, part.Owner()) // each deployment gets the whole time
			trial = newTrial(part, e, trial)
		}
		part.Trials = state.Trials{e.Name: trial}
		trials[e.Name] = js.of(part).try(part, trial)
	}
	maps.DeleteFunc(js.byOwner, func(who owner.Owner, _ *Judge) bool {
		_, exists := trials[who.Environment]
		return who.Temporary() && !exists
	})
	if len(trials)+len(s.Trials) == 0 || reflect.DeepEqual(trials, s.Trials) {
		return nil
	}
	if err := js.Term.Write(ctx, clientv3.OpPut(discovery.TrialsKey, state.Encode(trials))); err != nil {
		return fmt.Errorf("store which services of environments work: %w", err)
	}
	s.Trials = trials
	return nil
}

// newTrial returns the trial for a new revision. An unchanged service is only tried again if it does not work now.
func newTrial(s state.State, e api.Environment, last state.Trial) state.Trial {
	trial := state.Trial{Deployed: state.EnvironmentRevision(e)}
	ops := s.Operations()
	now := s.Observed()
	for _, service := range e.Services {
		if last.Proven[service.Name] == state.VersionOf(service) && s.AsWanted(service, ops, now) {
			trial = withProof(trial, service)
		}
	}
	return trial
}

// try returns the trial of the state's environment after another look. Each service counts by itself, because the
// others stay as they are if it fails.
func (j *Judge) try(s state.State, trial state.Trial) state.Trial {
	if len(s.Changed()) == 0 {
		return trial
	}
	ops := s.Operations()
	now := j.Observed(s)
	if u, a, failed := j.failed(s, ops, now); failed && trial.Failure == nil {
		trial.Failure = &api.Rollback{Service: a.Service, Unit: u.Name, Node: a.Node, Log: u.Message}
	}
	for _, service := range s.Wanted() {
		if slices.Contains(now.Changed, service.Name) && s.AsWanted(service, ops, now) {
			trial = withProof(trial, service)
		}
	}
	return trial
}

// withProof returns a copy of the trial in which a service has worked.
func withProof(trial state.Trial, service api.Service) state.Trial {
	proven := map[string]string{}
	maps.Copy(proven, trial.Proven)
	proven[service.Name] = state.VersionOf(service)
	trial.Proven = proven
	if trial.Failure != nil && trial.Failure.Service == service.Name {
		trial.Failure = nil
	}
	return trial
}

// environmentsOnTrial returns a state for each environment whose latest revision has neither worked nor failed.
func environmentsOnTrial(s state.State) (parts []state.State) {
	for _, e := range s.Environments() {
		part := s.For(s.Owners().Environment(e.Name))
		if s.Trials[e.Name].Failure == nil && len(part.Changed()) > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// TriesEnvironments reports whether a user waits for the result of an environment's trial.
func TriesEnvironments(s state.State) bool { return len(environmentsOnTrial(s)) > 0 }
