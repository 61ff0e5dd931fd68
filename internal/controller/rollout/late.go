package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/databases"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

// byControllers stands in the history where a user's name would.
const byControllers = "controllers"

// isLate reports whether a release has failed after its deploy had ended.
func isLate(why *api.Rollback) bool { return why != nil && why.Release > 0 }

// takeBack deploys the release before one that has failed late, as a user's rollback does. So it is on trial, and the failed
// release returns if the older one does not work with the data any more. It does nothing if there is a newer deployment.
func (j *Judge) takeBack(ctx context.Context, cluster *state.State, why api.Rollback) ([]api.Event, error) {
	releases, err := history.Releases(ctx, j.Store, *cluster)
	if err != nil {
		return nil, err
	}
	if failed, found := lists.Find(releases, func(r history.Release) bool { return r.Number == why.Release }); found {
		if err := history.MarkFailed(ctx, j.Term, cluster.App(), failed, why.Service); err != nil {
			return nil, err
		}
	}

	why.Deployed = cluster.Base()
	own := *cluster.OwnWorked()
	own.Watches = nil
	own.Undone = &why

	next := *cluster
	var changes []clientv3.Op
	if target, found := releaseBefore(releases, why.Release); !found {
		why.Obstacle = "the history has no earlier release that has worked"
	} else {
		if target.Services, err = databases.KeepPasswords(ctx, *cluster, target.Services, j.Secret); err != nil {
			return nil, fmt.Errorf("roll back release %d: %w", why.Release, err)
		}
		next, changes = returnTo(*cluster, target, &why)
	}

	next.Worked = new(cluster.WithOwnWorked(own))
	changes = append(changes, clientv3.OpPut(discovery.ServicesKey, state.Encode(next.Worked)))
	done, err := j.Commit(ctx, []clientv3.Cmp{store.SameDeployment(*cluster)}, changes...)
	if err != nil {
		return nil, fmt.Errorf("roll back release %d: %w", why.Release, err)
	}
	if !done {
		return nil, nil
	}

	*cluster = next
	return eventOf(cluster.App(), why), nil
}

// releaseBefore returns the last release before a number that has not failed.
func releaseBefore(all []history.Release, number int) (history.Release, bool) {
	for _, r := range slices.Backward(all) {
		if r.Number < number && r.Failed == "" {
			return r, true
		}
	}
	return history.Release{}, false
}

// returnTo returns the state after a rollback to a release, and what etcd must store for it. It completes why. If there is
// an obstacle, nothing changes.
func returnTo(cluster state.State, target history.Release, why *api.Rollback) (state.State, []clientv3.Op) {
	earlier := asRolledBack(cluster, target.Services)
	for i, old := range earlier {
		earlier[i].Control = planner.ControlOf(old, cluster.Deployment.Services)
	}
	all := lists.Map(earlier, func(s api.Service) string { return s.Name })
	earlier, kept := keepDatabases(cluster, earlier, all)
	restored := withOwn(cluster, earlier)

	if slices.Contains(kept, why.Service) {
		why.Obstacle = "its new image may have converted the files of its database"
		return cluster, nil
	}
	if why.Obstacle = obstacleTo(cluster, restored); why.Obstacle != "" {
		return cluster, nil
	}
	why.To = target.Number
	why.Kept = strings.Join(kept, ", ")

	next := cluster.After(restored)
	next.Skipped = cluster.StillSkipped(restored.Services)
	maps.Copy(next.Skipped, state.TasksOf(earlier)) // an old migration must not meet a newer schema

	source := api.Source{User: byControllers, Commit: target.Source.Commit, RollbackTo: target.Number}
	return next, []clientv3.Op{
		clientv3.OpPut(discovery.DeploymentKey, state.Encode(restored)),
		clientv3.OpPut(discovery.SkippedKey, state.Encode(next.Skipped)),
		clientv3.OpPut(history.Request(cluster.App(), earlier, source)),
	}
}

// obstacleTo returns why an earlier release must not run again without a user's decision, or "".
func obstacleTo(cluster state.State, restored api.Deployment) string {
	if service := movesData(cluster.Own(restored.Services), cluster.Own(cluster.Deployment.Services)); service != "" {
		return "the volumes or databases of " + service + " have changed"
	}

	target := restored.With(cluster.Facts())
	if found := cluster.Obstacles(target.WithEnvironments()); len(found) > 0 {
		return found[0]
	}
	if kinds.CheckLostVolumes(cluster.Deployment, target) != nil {
		return "a volume is lost"
	}
	return ""
}
