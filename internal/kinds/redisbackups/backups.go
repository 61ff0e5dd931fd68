package redisbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgresbackups"
	"devctl/internal/kinds/postgreshost"
	"devctl/internal/kinds/rediscluster"
	"devctl/internal/kinds/redisservers"
	"devctl/internal/kinds/volumebackups"
	"devctl/internal/redis"
)

const (
	backupPatience = 2 * time.Minute  // how long a backup or restore may fail without progress before it counts as failed
	backupRetry    = 10 * time.Minute // maximum time between a failed backup and the next one that is due
	backupPause    = time.Second      // between two attempts, and between two updates of the progress
)

// work is the next thing to do about backups.
type work int

const (
	nothing work = iota
	takeBackup
	restoreBackup
	scheduleBackup
)

// backupWork returns what the leader does next about backups.
func (s state) backupWork(now time.Time) work {
	b := s.backups
	switch {
	case s.Deployment == nil:
		return nothing
	case b.Restore.Running() && s.redis.Resharding == nil:
		return restoreBackup
	case s.Deployment.Backups.Recovering != "":
		return nothing
	case b.Backup.Running() && !halfRestored(b.Restore):
		return takeBackup
	case s.backupDue(now):
		return scheduleBackup
	}
	return nothing
}

// backupDue reports whether the schedule requires a backup now. It returns false while a restore is incomplete, because
// a partial copy would replace a complete one.
func (s state) backupDue(now time.Time) bool {
	b, every := s.backups, s.Deployment.Backups.Every()
	_, err := s.wholeShards()
	if err != nil && !moving(err) || every == 0 || halfRestored(b.Restore) {
		return false
	}
	if t := b.Backup; t != nil && t.Problem != "" && !past(now, t.Ended, min(every, backupRetry)) {
		return false
	}
	catchUp := err == nil && b.LacksCluster
	return catchUp || past(now, b.Checked, every)
}

// past reports whether t is at least that long ago. A time in the future comes from a wrong clock, and counts as long
// ago.
func past(now, t time.Time, ago time.Duration) bool {
	age := now.Sub(t)
	return age >= ago || age < -kind.ClockError
}

// halfRestored reports whether a restore has started to write and is not complete.
func halfRestored(t *api.BackupTask) bool {
	return t != nil && t.Writing && (t.Running() || t.Problem != "")
}

// onlyPart returns the error for a request that an incomplete restore does not allow. The request would lose track of
// the restore, or copy a part of the data.
func onlyPart(restored *api.BackupTask, so string) error {
	return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("backup %s is not completely restored, so %s", restored.Backup, so),
		Hint: fmt.Sprintf("`devctl backup restore %s` continues. To give it up, delete all keys, and run `devctl backup create`.", restored.Backup)}
}

// backupProblems returns what is wrong with the backups of the stack.
func (s state) backupProblems(now time.Time) []string {
	var out []string
	b := s.backups
	if s.Deployment == nil {
		return nil
	}
	if name := s.Deployment.Backups.Recovering; name != "" {
		return []string{"services and backups wait for the data of backup " + name + "; `devctl recover` continues if it was interrupted"}
	}
	every := s.Deployment.Backups.Every()
	switch {
	case b.BackupProblem != "":
		out = append(out, b.BackupProblem+"; `devctl backup create` tries again")
	case every > 0 && !b.Checked.IsZero() && now.Sub(b.Checked) > every+every/2 && !halfRestored(b.Restore):
		late := fmt.Sprintf("the last backup is %s old, and one is due every %s", now.Sub(b.Checked).Round(time.Minute), every)
		if _, err := s.wholeShards(); err != nil {
			late += ": " + err.Error()
		}
		out = append(out, late)
	}
	if t := b.Restore; halfRestored(t) && !t.Running() {
		out = append(out, fmt.Sprintf("only %d of %d keys of backup %s are restored: %s; `devctl backup restore %s` continues",
			t.Keys, t.Of, t.Backup, t.Problem, t.Backup))
	}
	for _, one := range s.servers {
		if one.Restoring != "" && !one.Deleted {
			out = append(out, fmt.Sprintf("Redis server %s only has a part of backup %s; `devctl backup restore %[2]s --server %[1]s` continues", one.Name, one.Restoring))
		}
	}
	return out
}

// noteBackups changes the backup status in etcd. See kind.Store.
func noteBackups(ctx context.Context, store kind.Store, change func(*api.BackupStatus) error) error {
	if err := kind.Backups.Update(ctx, store, change); err != nil {
		return fmt.Errorf("store the backup status: %w", err)
	}
	return nil
}

// note is like noteBackups, but only works while this controller leads.
func (l *leader) note(ctx context.Context, change func(*api.BackupStatus)) error {
	return noteBackups(ctx, l.Store, func(b *api.BackupStatus) error {
		change(b)
		return nil
	})
}

// keepBackups takes and restores backups, one at a time, until ctx ends.
func (k keeper) keepBackups(ctx context.Context, elected kind.Leader) error {
	l := &leader{Leader: elected}
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-k.due:
		}
		if err := l.saveOrRestore(ctx); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot work on backups, retrying", "error", err)
		}
		if err := backoff.Sleep(ctx, backupPause); err != nil {
			return err
		}
	}
}

// saveOrRestore does what is due now. It returns an error only if it cannot read or write etcd.
func (l *leader) saveOrRestore(ctx context.Context) error {
	s, err := look(ctx, l.Controller) // the requested work may already be done
	if err != nil {
		return err
	}
	now := l.Now()
	switch s.backupWork(now) {
	case scheduleBackup:
		return l.note(ctx, func(b *api.BackupStatus) {
			if b.Checked.IsZero() && (volumebackups.On(*s.Deployment) || postgreshost.On(*s.Deployment)) {
				b.Checked = now // the fresh data of a new stack must not become the latest backup before a restore
			} else if !b.Backup.Running() {
				b.Backup = &api.BackupTask{Backup: backup.Name(now), Begun: now}
			}
		})
	case takeBackup:
		if err := l.rememberLast(ctx, s); err != nil {
			return err
		}
		task := *s.backups.Backup
		info, err := l.backUp(ctx, s, task)
		if ctx.Err() != nil {
			return context.Cause(ctx) // the next leader starts again
		}
		if err == nil {
			l.Log.Info("backup is complete", "name", task.Backup, "keys", info.Keys(), "bytes", info.Size())
		}
		return l.note(ctx, func(b *api.BackupStatus) { l.concludeBackup(b, task.Backup, info, now, err) })
	case restoreBackup:
		task := *s.backups.Restore
		err := l.restore(ctx, s, task)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil {
			l.Log.Info("restore is complete", "name", task.Backup)
		}
		return l.note(ctx, func(b *api.BackupStatus) { l.conclude(b.Restore, err) })
	}
	return nil
}

// final is an error that a retry would not change.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// unread is an error of the place where backups are stored. It is never final.
type unread struct{ error }

func (u unread) Unwrap() error { return u.error }

// keptFile is a file of a backup. Its read errors are unread.
type keptFile struct{ io.ReadCloser }

func (f keptFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = unread{err}
	}
	return n, err
}

// stuck is a task that keeps failing.
type stuck struct {
	begun time.Time // start of the task
	keys  int64     // its most progress so far
	since time.Time // when it first failed at that point
}

// fail records a failed attempt. It reports whether the task has made no progress for backupPatience.
func (s *stuck) fail(t api.BackupTask, now time.Time) bool {
	if !s.begun.Equal(t.Begun) || t.Keys > s.keys {
		*s = stuck{begun: t.Begun, keys: t.Keys, since: now}
	}
	return now.Sub(s.since) > backupPatience
}

// conclude records how an attempt ended. The task is done, has failed, or is retried.
func (l *leader) conclude(t *api.BackupTask, err error) {
	if t == nil {
		return
	}
	t.Problem = ""
	if err != nil {
		t.Problem = err.Error()
	}
	if err == nil || errors.As(err, new(final)) && !errors.As(err, new(unread)) || l.stuck.fail(*t, time.Now()) {
		t.Ended = l.Now()
	}
}

// concludeBackup records how an attempt to take the named backup ended. A task that has replaced it meanwhile still has to run.
func (l *leader) concludeBackup(b *api.BackupStatus, name string, info backup.Info, now time.Time, err error) {
	if err == nil {
		b.Checked, b.BackupProblem, b.LacksCluster = now, info.Lacks(), info.LacksCluster()
		if len(info.Files())+len(info.Postgres) > 0 {
			b.Last = &api.Backup{Name: info.Name, Time: info.Time, Keys: info.Keys(), Size: info.Size(), Volumes: len(info.Volumes), Postgres: len(info.Postgres)}
		}
	}
	if b.Backup == nil || b.Backup.Backup != name {
		return
	}
	l.conclude(b.Backup, err)
	switch {
	case err == nil:
		b.Backup.Keys, b.Backup.Volumes, b.Backup.Postgres, b.Backup.Missing = info.Keys(), len(info.Volumes), len(info.Postgres), info.Lacks()
	case !b.Backup.Running():
		b.BackupProblem = fmt.Sprintf("backup %s failed: %s", name, err)
	}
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
		return nil, MovingError{*r.Resharding}
	}
	if r.State != "ok" || len(r.Shards) != s.Deployment.Redis.Shards || r.SlotsAssigned != rediscluster.Slots {
		return nil, fmt.Errorf("the Redis Cluster is incomplete: state %s, %d of %d slots served", r.State, r.SlotsAssigned, rediscluster.Slots)
	}
	return r.Shards, nil
}

// primaries returns the addresses of the shards' primaries.
func primaries(shards []api.ShardStatus) []string {
	var out []string
	for _, s := range shards {
		out = append(out, s.Primary.Address)
	}
	return out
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

// backUp takes a backup. If there is no data, it takes none and returns an empty description.
func (l *leader) backUp(ctx context.Context, s state, task api.BackupTask) (backup.Info, error) {
	store := l.Backups(s.Deployment)
	if store == nil {
		return backup.Info{}, final{backup.ErrNoPlace}
	}
	if info, err := store.Find(ctx, task.Backup); err == nil {
		return info, nil // complete, but the last leader could not record it
	}
	keys, err := countKeys(ctx, l.Controller, s)
	if !moving(err) && (err != nil || keys == 0 && len(s.servers)+len(l.Archives(*s.Deployment)) == 0 && !volumebackups.On(*s.Deployment) && !postgresbackups.Any(s.State)) {
		return backup.Info{}, err
	}
	volumes := volumebackups.Taker{Send: volumebackups.Relay{Controller: l.Controller}.Send, Deployment: *s.Deployment, Locations: s.Volumes, To: store}
	if last := s.backups.Last; last != nil {
		volumes.Last = last.Name
	}
	info, err := Take(ctx, sourceOf(l.Controller), store, task.Backup, func(done int64) error {
		return l.note(ctx, func(b *api.BackupStatus) {
			if b.Backup != nil && b.Backup.Backup == task.Backup {
				b.Backup.Keys, b.Backup.Of = done, keys
			}
		})
	}, func(ctx context.Context, info *backup.Info) (err error) {
		info.Secrets, err = sealSecrets(ctx, l.Controller)
		return err
	}, postgresbackups.Points(l.Controller), volumes.Add)
	if errors.Is(err, ErrEmpty) {
		return backup.Info{}, nil
	}
	return info, err
}

// shardSource is the stack's Redis Cluster, as last reported by the leader, and its servers.
type shardSource struct{ redisservers.Source }

func sourceOf(c kind.Controller) shardSource { return shardSource{redisservers.Source{Controller: c}} }

func (r shardSource) Slots(ctx context.Context) ([]string, error) {
	s, err := look(ctx, r.Controller)
	if err != nil {
		return nil, err
	}
	shards, err := s.wholeShards()
	var slots []string
	for _, shard := range shards {
		slots = append(slots, shard.Slots)
	}
	return slots, err
}

func (r shardSource) Open(ctx context.Context, shard int) (io.ReadCloser, error) {
	s, err := look(ctx, r.Controller)
	if err != nil {
		return nil, err
	}
	if t := s.backups.Restore; halfRestored(t) {
		return nil, onlyPart(t, "a new backup would be partial")
	}
	shards, err := s.wholeShards()
	if err != nil {
		return nil, err
	}
	if shard < 0 || shard >= len(shards) {
		return nil, &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("shard %d does not exist: the stack has %d", shard+1, len(shards))}
	}
	password, err := r.Secret(ctx, api.SecretRedisReplication)
	if err != nil {
		return nil, err
	}
	admin, err := rediscluster.Admin(ctx, r.Controller)
	if err != nil {
		return nil, err
	}
	address := source(shards[shard], func(address string) (redis.Fields, error) { return redis.Info(ctx, address, admin) })
	return redis.Copy(ctx, address, redis.Credentials{User: api.RedisUserReplication, Password: password})
}

// source returns the address of the member to copy a shard from. It prefers a replica that has all writes so far, so that the
// primary does not slow down. If there is none, it returns the primary. info returns what a member says about itself.
func source(shard api.ShardStatus, info func(address string) (redis.Fields, error)) string {
	offset := func(address string) int64 {
		fields, _ := info(address) // one that does not respond has 0
		return fields.Number("master_repl_offset")
	}
	written := offset(shard.Primary.Address)
	for _, r := range shard.Replicas {
		if r.InSync && written > 0 && offset(r.Address) >= written {
			return r.Address
		}
	}
	return shard.Primary.Address
}

// restore writes the keys of a backup into an empty stack, or into one where the same restore has started.
func (l *leader) restore(ctx context.Context, s state, task api.BackupTask) error {
	shards, err := s.wholeShards()
	if err != nil {
		return err
	}
	admin, err := rediscluster.Admin(ctx, l.Controller)
	if err != nil {
		return err
	}
	store := l.Backups(s.Deployment)
	if store == nil {
		return final{backup.ErrNoPlace}
	}
	info, err := store.Find(ctx, task.Backup)
	if err != nil {
		return err
	}
	// Check all files before writing the first key.
	open := func(shard int) (io.ReadCloser, error) {
		file, err := store.Open(ctx, info, shard)
		if err != nil {
			return nil, unread{err}
		}
		return keptFile{file}, nil
	}
	if err := backup.Check(info, open); err != nil {
		return final{err}
	}
	if !task.Writing {
		keys, err := redis.CountKeys(ctx, primaries(shards), admin)
		if err != nil {
			return err
		}
		if keys > 0 {
			return final{errors.New(notEmpty(keys))}
		}
		if err := l.note(ctx, func(b *api.BackupStatus) { b.Restore.Writing = true }); err != nil {
			return err
		}
	}
	return l.writeKeys(ctx, s, info.Cluster(), open, admin)
}

// notEmpty returns why no backup can be restored into the stack.
func notEmpty(keys int64) string {
	return fmt.Sprintf("the stack has %d keys, but a backup can only be restored into an empty stack", keys)
}

// restorer returns a Restorer for the stack's Redis Cluster.
func (s state) restorer(admin redis.Credentials, restored func(keys int)) *redis.Restorer {
	r := &redis.Restorer{Creds: admin, Replicas: s.Deployment.Redis.Replicas > 0, Restored: restored}
	for _, m := range rediscluster.Members(s.State) {
		r.Members = append(r.Members, m.Address)
	}
	return r
}

func (l *leader) writeKeys(ctx context.Context, s state, info backup.Info, open func(int) (io.ReadCloser, error), admin redis.Credentials) error {
	done, noted := int64(0), time.Now()
	progress := func() error {
		noted = time.Now()
		return l.note(ctx, func(b *api.BackupStatus) { b.Restore.Keys, b.Restore.Of, b.Restore.Problem = done, info.Keys(), "" })
	}
	restorer := s.restorer(admin, func(keys int) {
		done += int64(keys)
		if time.Since(noted) > backupPause {
			if err := progress(); err != nil {
				l.Log.Warn("cannot save the progress of a restore", "error", err)
			}
		}
	})
	for i := range info.Shards {
		file, err := open(i)
		if err != nil {
			return fmt.Errorf("read backup %s: %w", info.Name, err)
		}
		if err := errors.Join(restorer.Restore(ctx, file), file.Close()); err != nil {
			return final{errors.Join(err, progress())} // Restore has already retried
		}
	}
	return progress()
}
