package redisbackups

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/redis"
)

// state is a kind.State with the values that this package uses.
type state struct {
	kind.State
	backups api.BackupStatus
	redis   api.RedisStatus
}

func stateOf(s kind.State) state {
	return state{s, kind.Backups.In(s.Values), rediscluster.Key.In(s.Values).Status()}
}

// look returns the latest state.
func look(ctx context.Context, c kind.Controller) (state, error) {
	s, err := c.Look(ctx)
	return stateOf(s), err
}

func (s state) restoreDue() bool { return s.backups.Restore.Running() && s.redis.Resharding == nil }

func conditions(s kind.State) api.Conditions { return stateOf(s).incompleteRestores() }

// incompleteRestores names the restores of Redis that have stopped halfway.
func (s state) incompleteRestores() (out api.Conditions) {
	if s.Deployment.Backups.Recovering != "" {
		return nil
	}

	if t := s.backups.Restore; halfRestored(t) && !t.Running() {
		c := api.CodeRedisRestoring.Of("", "only %d of %d keys of backup %s are restored: %s", t.Keys, t.Of, t.Backup, t.Problem)
		out = append(out, c.WithNext("`devctl backup restore %s --cluster` continues", t.Backup))
	}
	for _, one := range redisservers.Key.In(s.Values).Requested() {
		if one.Restoring != "" && !one.Deleted {
			c := api.CodeRedisRestoring.Of(one.Name, "Redis server %s only has a part of backup %s", one.Name, one.Restoring)
			out = append(out, c.WithNext("`devctl backup restore %s --redis %s` continues", one.Restoring, one.Name))
		}
	}
	return out
}

// copyable is wholeShards for a backup. It also fails while the cluster only has a part of a restored backup.
func (s state) copyable() ([]api.ShardStatus, error) {
	if t := s.backups.Restore; halfRestored(t) {
		return nil, backups.Lasting(onlyPart(t, "a new backup would be partial"))
	}
	if err := s.backups.CheckWhole(wholeCluster); err != nil {
		return nil, backups.Lasting(err)
	}
	return s.wholeShards()
}

// wholeShards returns the shards of a Redis Cluster that serves all slots. Otherwise it fails, because a copy would be
// partial.
func (s state) wholeShards() ([]api.ShardStatus, error) {
	r := s.redis
	if s.Deployment == nil {
		return nil, errors.New("nothing is deployed yet")
	}
	if s.Deployment.Redis.Shards == 0 {
		return nil, nil
	}
	if r.Resharding != nil { // a key could leave one shard before its copy, and reach another one after its copy
		return nil, backups.Lasting(errors.New("the Redis Cluster is " + r.Resharding.String()))
	}
	if r.State != "ok" || len(r.Shards) != s.Deployment.Redis.Shards || r.SlotsAssigned != rediscluster.Slots {
		return nil, fmt.Errorf("the Redis Cluster is incomplete: state %s, %d of %d primaries",
			r.State, r.Primaries, s.Deployment.Redis.Shards)
	}
	return r.Shards, nil
}

// halfRestored reports whether a restore has started to write and is not complete.
func halfRestored(t *api.BackupTask) bool {
	return t != nil && t.Writing && (t.Running() || t.Problem != "")
}

// onlyPart returns the error for a request that an incomplete restore does not allow. The request would lose track of
// the restore, or copy a part of the data.
func onlyPart(restored *api.BackupTask, so string) error {
	return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("backup %s is not completely restored, so %s", restored.Backup, so),
		Hint: fmt.Sprintf("`devctl backup restore %s --cluster` continues. To give it up, restore another backup over its keys.", restored.Backup)}
}

// primaries returns the addresses of the shards' primaries.
func primaries(shards []api.ShardStatus) []string {
	return lists.Map(shards, func(s api.ShardStatus) string { return s.Primary.Address })
}

// countKeys counts the keys of a Redis Cluster that serves all slots.
func countKeys(ctx context.Context, c kind.Controller, s state) (int64, error) {
	shards, err := s.wholeShards()
	if len(shards) == 0 {
		return 0, err
	}
	admin, err := rediscluster.Admin(ctx, c)
	if err != nil {
		return 0, err
	}
	return redis.CountKeys(ctx, primaries(shards), admin)
}

// inherit gives a new restore what it continues of the previous one. A cluster that only has a part of a backup stays
// marked until a restore is complete. Otherwise a restore over keys sets no mark, because it has a drop.
func inherit(task, before *api.BackupTask, replace bool) {
	continues := halfRestored(before) && before.Backup == task.Backup
	task.Replace = replace || continues && before.Replace
	task.Writing = continues || halfRestored(before) && replace
}
