package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/stacks"
)

// clusterTimeout is how long a restore waits for a Redis Cluster that lacks a shard. It is enough for a failover.
const clusterTimeout = 30 * time.Second

// cluster restores the keys of the Redis Cluster. It needs all primaries, and nothing else of the stack.
func (r *restoring) cluster(ctx context.Context, _ []string) error {
	s, name := r.stack, r.From.Name
	if !r.From.HasData(backup.Cluster) {
		return nil
	}
	st, err := s.Wait(ctx, ops.Goal{
		Who: "Redis Cluster", Until: "the Redis Cluster has all its shards", Timeout: clusterTimeout,
		Fits: func(st api.Status) bool { // the controllers refuse a stack without a cluster
			return st.Redis.State == "ok" || st.Endpoint.Port == 0
		},
	})
	if err != nil {
		return err
	}
	last := st.Backups.Restore
	if r.recovering != nil && last != nil && last.Backup == name && !last.Running() && last.Problem == "" {
		return nil
	}
	open, err := r.check(ctx, backup.Cluster)
	if err != nil {
		return ops.WithNext(err, "%s shows other backups", "backup list")
	}
	if r.replaces(backup.Cluster) {
		if err := s.CheckUpgraded(ctx); err != nil {
			return err
		}
	}

	r.done.Keys += r.From.Cluster().Keys()
	if open == nil {
		err = r.restoreStoredShards(ctx)
	} else {
		err = r.sendShards(ctx, open)
	}
	if err == nil {
		r.noteWayBack(ctx, backup.Cluster)
	}
	return err
}

// noteWayBack notes the command that brings the replaced keys of a part back, if it had any.
func (r *restoring) noteWayBack(ctx context.Context, p backup.Part) {
	if !r.replaces(p) {
		return
	}
	if name := r.stack.WayBack(ctx, p.Subject()); name != "" {
		r.done.Undo = append(r.done.Undo, RestoreCommand(name, p))
	}
}

const (
	restoringCluster = "Restoring the Redis Cluster"
	restoredCluster  = "Restored the Redis Cluster"
)

// restoreStoredShards lets the controllers restore the shards, and waits until they are complete.
func (r *restoring) restoreStoredShards(ctx context.Context) error {
	req := api.RestoreRequest{Backup: r.From.Name, Replace: r.replaces(backup.Cluster)}
	req.NoBackup = req.Replace && r.NoBackup
	task, err := r.stack.API.Restore(ctx, req)
	if err != nil {
		return err
	}
	of := func(b api.BackupStatus) *api.BackupTask { return b.Restore }
	task, err = follow(ctx, r.stack, restoringCluster, restoredCluster, r.Timeout, task, of)
	return r.afterShards(err, task.Writing)
}

// sendShards restores the shards from files that this machine reads.
func (r *restoring) sendShards(ctx context.Context, open backup.Opener) error {
	s, info := r.stack, r.From.Cluster()
	s.Show.Start(restoringCluster)
	req := api.KeysRequest{Backup: info.Name, Keys: info.Keys(), Replace: r.replaces(backup.Cluster), NoBackup: r.NoBackup}
	for shard, file := range info.Shards {
		s.Show.Wait(api.BackupTask{Keys: req.Before, Of: req.Keys}.Progress())
		req.Last = shard == len(info.Shards)-1
		if err := s.API.Keys(ctx, req, func() (io.ReadCloser, error) { return open(shard) }); err != nil {
			return r.afterShards(err, !ops.Refused(err, http.StatusConflict))
		}
		req.Before += file.Keys
	}
	s.Show.Done(restoredCluster)
	return nil
}

// afterShards says what to do after a failure. writing is set if the stack may already have some of the keys.
func (r *restoring) afterShards(err error, writing bool) error {
	if r.replaces(backup.Cluster) {
		return ops.WithNext(err, ops.AfterReplacing(r.NoBackup)+"; %s tries again", RestoreCommand(r.From.Argument(), backup.Cluster))
	}
	if writing {
		return ops.WithNext(err, "%s continues", RestoreCommand(r.From.Argument(), backup.Cluster))
	}
	return ops.WithNext(err, "%s tries again, %s shows other backups", RestoreCommand(r.From.Argument(), backup.Cluster), "backup list")
}

// servers restores the Redis servers on request. One that fails does not stop the others.
func (r *restoring) servers(ctx context.Context, names []string) error {
	var errs []error
	var failed []backup.Part
	now, _ := ops.Ask(ctx, r.stack.API.Assignments) // without an answer, the restore says more
	for _, one := range r.serverOrder(now.Servers, names) {
		part := backup.ServerPart.Named(one.Name)
		r.stack.Show.Start("Restoring " + part.String())
		open, err := r.checkFile(ctx, part)
		if err == nil {
			err = r.restoreServer(ctx, one.SavedServer, open)
		}
		switch {
		case err == nil:
			r.stack.Show.Done("Restored " + part.String())
			r.done.Keys += one.Keys
			if !slices.ContainsFunc(now.Servers, func(o api.RedisServer) bool { return o.Name == one.Name && !o.Deleted }) {
				r.done.NewServers++
			}
		case r.recovering != nil && ops.Refused(err, http.StatusPreconditionFailed): // an earlier attempt has filled it
			r.stack.Show.Done("Skipped " + part.String() + ", which already has its keys")
		default:
			errs, failed = append(errs, err), append(failed, part)
		}
	}
	return ops.WithNext(errors.Join(errs...), "%s continues", RestoreCommand(r.From.Argument(), failed...))
}

// restoreServer sends the request for one server. open is nil if the controllers read the backup.
func (r *restoring) restoreServer(ctx context.Context, saved api.SavedServer, open func() (io.ReadCloser, error)) error {
	part := backup.ServerPart.Named(saved.Name)
	send := r.stack.API.RestoreOverServer
	switch {
	case !r.replaces(part):
		return r.stack.API.RestoreServer(ctx, r.From.Name, saved, open)
	case r.NoBackup:
		send = r.stack.API.OverwriteServer
	}

	if err := send(ctx, r.From.Name, saved, open); err != nil {
		return ops.WithNext(err, ops.AfterReplacing(r.NoBackup)+"; %s tries again", RestoreCommand(r.From.Argument(), part))
	}
	r.noteWayBack(ctx, part)
	return nil
}

// serverOrder returns the servers. Those whose port is taken come last, because they could get the port of another one.
func (r *restoring) serverOrder(existing []api.RedisServer, names []string) []backup.Server {
	var first, last []backup.Server
	for _, name := range names {
		one, _ := r.From.Server(name)
		if slices.ContainsFunc(existing, func(o api.RedisServer) bool { return o.Port == one.Port && o.Name != name }) {
			last = append(last, one)
		} else {
			first = append(first, one)
		}
	}
	return append(first, last...)
}

// Occupied returns the parts of a restore that would replace keys, so that the user has to confirm it. It leaves out what
// it cannot ask, and the controllers refuse that part if it has keys.
func Occupied(ctx context.Context, s ops.Stack, from Stored) []backup.Part {
	drops, _ := ops.Ask(ctx, s.API.Drops)
	return lists.Filter(from.Selected, func(p backup.Part) bool {
		if p != backup.Cluster && p.Kind != backup.ServerPart || !from.HasData(p) {
			return false
		}
		usage, err := ops.Ask(ctx, func(ctx context.Context) (api.RedisUsage, error) { return s.API.RedisUsage(ctx, p.Name) })
		halfReplaced := api.BackupStatus{Drops: drops}.CheckWhole(p.Subject()) != nil
		return halfReplaced || err == nil && usage.Keys > 0 && unfinishedRestore(ctx, s, p) != from.Name
	})
}

// unfinishedRestore returns the name of the backup of which the cluster or a server only has a part, or "".
func unfinishedRestore(ctx context.Context, s ops.Stack, p backup.Part) string {
	if p != backup.Cluster {
		found, err := ops.Ask(ctx, func(ctx context.Context) ([]api.RedisServerStatus, error) { return s.API.RedisServers(ctx, p.Name) })
		if err != nil {
			return ""
		}
		return found[0].Restoring
	}

	st, _ := ops.Ask(ctx, s.API.Status) // without an answer, the user is asked
	if t := st.Backups.Restore; t.Running() && !t.Replace || t != nil && t.Writing && t.Problem != "" {
		return t.Backup
	}
	return ""
}

func (r *restoring) replaces(p backup.Part) bool { return slices.Contains(r.Replace, p) }

// partsWithKeys returns the cluster and the servers that belong into a stack's backups.
func partsWithKeys(now api.Assigned) (parts []backup.Part) {
	if now.Deployment != nil && now.Deployment.Redis.Shards > 0 {
		parts = append(parts, backup.Cluster)
	}
	for _, server := range api.Saved(now.Servers) {
		parts = append(parts, backup.ServerPart.Named(server.Name))
	}
	return parts
}

// lockClientsOut replaces the clients' password with one that they do not know. Their first write would block the restore.
func lockClientsOut(req *api.DeployRequest) {
	req.Secrets[api.SecretRedisApp] = api.HashOf("recovering " + req.Secrets[api.SecretRedisAdmin])
	req.Deployment.Redis.Open = false
}

// letClientsIn undoes lockClientsOut.
func letClientsIn(req *api.DeployRequest, wanted api.DeployRequest) {
	req.Secrets, req.Deployment.Redis.Open = wanted.Secrets, wanted.Deployment.Redis.Open
}

// leaveOutCluster takes the Redis Cluster out of the plan for a stack that cannot have one. Keys need Partial.
func (l Lost) leaveOutCluster(r *Rebuild) error {
	if !l.Spec.MainsWork() {
		return nil
	}
	for _, from := range r.sources() {
		if slices.Contains(from.Selected, backup.Cluster) && from.HasData(backup.Cluster) && !l.Partial {
			err := fmt.Errorf("backup %s has keys in a Redis Cluster, but stack %q cannot run one", from.Name, l.Spec.Stack)
			return ops.WithNext(err, "copy them to a Redis server of the old stack, and take a new backup; "+
				"or add --partial to start without them")
		}
		from.Selected = slices.DeleteFunc(from.Selected, func(p backup.Part) bool { return p == backup.Cluster })
	}
	r.dropUnusedCopies()
	return nil
}

// clusterSetting returns the key that a spec needs for the shards of a backup, or "" if it needs none.
func clusterSetting(spec *stacks.Spec, b backup.Info) string {
	if spec.Redis.Shards == 0 && b.Cluster().Keys() > 0 {
		return "devctl:redis.shards"
	}
	return ""
}
