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

// passEnvironments stores how far the trial of each environment is, and updates cluster.
func (js *Judges) passEnvironments(ctx context.Context, cluster *state.State) error {
	trials := state.Trials{}
	for _, env := range cluster.Environments() {
		if env.Removing {
			continue
		}
		part := cluster.For(cluster.Owners().Environment(env.Name))
		trial, latest := cluster.TrialOf(env)
		if !latest {
			delete(js.byOwner, part.Owner()) // each deployment gets the whole time
			trial = newTrial(part, env, trial)
		}
		part.Trials = state.Trials{env.Name: trial}
		trials[env.Name] = js.of(part).try(part, trial)
	}

	maps.DeleteFunc(js.byOwner, func(who owner.Owner, _ *Judge) bool {
		_, exists := trials[who.Environment]
		return who.Temporary() && !exists
	})

	if len(trials)+len(cluster.Trials) == 0 || reflect.DeepEqual(trials, cluster.Trials) {
		return nil
	}
	if err := js.Term.Write(ctx, clientv3.OpPut(discovery.TrialsKey, state.Encode(trials))); err != nil {
		return fmt.Errorf("store which services of environments work: %w", err)
	}
	cluster.Trials = trials
	return nil
}

// newTrial returns the trial for a new revision. An unchanged service is only tried again if it does not work now.
func newTrial(cluster state.State, env api.Environment, last state.Trial) state.Trial {
	trial := state.Trial{Deployed: state.EnvironmentRevision(env)}
	ops := cluster.Operations()
	observed := cluster.Observed()
	for _, service := range env.Services {
		if last.Proven[service.Name] == state.VersionOf(service) && cluster.AsWanted(service, ops, observed) {
			trial = withProof(trial, service)
		}
	}
	return trial
}

// try returns the trial of the state's environment after another look. Each service counts by itself, because the
// others stay as they are if it fails.
func (j *Judge) try(cluster state.State, trial state.Trial) state.Trial {
	if len(cluster.Changed()) == 0 {
		return j.watch(cluster, trial)
	}

	j.suspects = nil
	ops := cluster.Operations()
	observed := j.Observed(cluster)
	if unit, a, failed := j.failed(cluster, ops, observed); failed && trial.Failure == nil {
		trial.Failure = &api.Rollback{Service: a.Service, Unit: unit.Name, Node: a.Node, Log: unit.Message}
	}

	for _, service := range cluster.Wanted() {
		if slices.Contains(observed.Changed, service.Name) && cluster.AsWanted(service, ops, observed) {
			trial = withProof(trial, service)
			trial.Watches = maps.Collect(maps.All(trial.Watches))
			trial.Watches[service.Name] = state.Watch{Until: j.Now().Add(watchTime)}
		}
	}
	return trial
}

// watch returns the trial of an environment whose services have all worked. One that fails soon after loses its proof.
func (j *Judge) watch(cluster state.State, trial state.Trial) state.Trial {
	if why := j.failedLate(cluster, trial.Watches, j.Now()); why != nil {
		trial.Failure = why
		trial.Proven = maps.Clone(trial.Proven)
		delete(trial.Proven, why.Service)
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
func environmentsOnTrial(cluster state.State) (parts []state.State) {
	for _, env := range cluster.Environments() {
		part := cluster.For(cluster.Owners().Environment(env.Name))
		if cluster.Trials[env.Name].Failure == nil && len(part.Changed()) > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// TriesEnvironments reports whether a user waits for the result of an environment's trial.
func TriesEnvironments(cluster state.State) bool { return len(environmentsOnTrial(cluster)) > 0 }
