package redisbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
)

// progressEvery is the time between two updates of a restore's progress.
const progressEvery = time.Second

// leader restores the cluster while its controller leads.
type leader struct {
	kind.Leader
	attempts backups.Attempts
}

// step makes one attempt. It returns an error only if it cannot read or write etcd.
func (l *leader) step(ctx context.Context) error {
	s, err := look(ctx, l.Controller)
	if err != nil || !s.restoreDue() {
		return err
	}
	task := *s.backups.Restore
	err = l.restore(ctx, s, task)
	if ctx.Err() != nil {
		return context.Cause(ctx) // the next leader starts again
	}
	if err == nil {
		l.Log.Info("restore is complete", "name", task.Backup)
	}
	return l.note(ctx, func(b *api.BackupStatus) { l.attempts.Conclude(b.Restore, err, l.Now()) })
}

func (l *leader) note(ctx context.Context, change func(*api.BackupStatus)) error {
	return backups.Note(ctx, l.Store, change)
}

// restore writes the keys of a backup into an empty cluster, into one where the same restore has started, or over its keys.
func (l *leader) restore(ctx context.Context, current state, task api.BackupTask) error {
	shards, err := current.wholeShards()
	if err != nil {
		return err
	}
	admin, err := rediscluster.Admin(ctx, l.Controller)
	if err != nil {
		return err
	}

	store := l.Backups(current.Deployment)
	if store == nil {
		return final(backup.ErrNoPlace)
	}
	info, err := store.Find(ctx, task.Backup)
	if err != nil {
		return err
	}
	open, err := backup.CheckPart(ctx, keptBackups{store}, info, backup.Cluster, l.BackupKeys(ctx))
	if err != nil {
		return final(err)
	}

	if !task.Writing && !task.Replace {
		keys, err := redis.CountKeys(ctx, primaries(shards), admin)
		if err != nil {
			return err
		}
		if keys > 0 {
			return final(errors.New(notEmpty(keys)))
		}
		if err := l.note(ctx, func(status *api.BackupStatus) { status.Restore.Writing = true }); err != nil {
			return err
		}
	}

	what := backups.Replacement{DropSubject: wholeCluster, From: task.Backup, NoBackup: task.NoBackup}
	err = writeAs(ctx, l.Controller, task, what, func(ctx context.Context) error {
		return l.writeKeys(ctx, current, info.Cluster(), open, admin, task.Replace)
	})
	if errors.As(err, new(*api.Error)) {
		return backups.Final(err)
	}
	return err
}

// writeAs calls write for a restore. One that replaces keys does so in a drop.
func writeAs(ctx context.Context, c kind.Controller, task api.BackupTask, what backups.Replacement, write func(context.Context) error) error {
	if task.Replace {
		return backups.Replace(ctx, c, what, write)
	}

	s, err := c.Look(ctx)
	if err != nil {
		return err
	}
	if err := kind.CheckOpen(s.Values, wholeCluster); err != nil {
		return err
	}
	return write(ctx)
}

// undo gives the cluster exactly the keys that a drop has saved.
func undo(ctx context.Context, c kind.Controller, d api.Drop) error {
	s, err := look(ctx, c)
	if err != nil {
		return err
	}
	admin, err := rediscluster.Admin(ctx, c)
	if err != nil {
		return err
	}
	restorer := s.restorer(admin, func(int) {})
	restorer.Replace = true
	if d.Backup == "" { // it had no keys
		return restorer.Flush(ctx)
	}

	store := c.Backups(s.Deployment)
	if store == nil {
		return backup.ErrNoPlace
	}
	info, err := store.Find(ctx, d.Backup)
	if err != nil {
		return err
	}
	open, err := backup.CheckPart(ctx, store, info, backup.Cluster, c.BackupKeys(ctx))
	if err != nil {
		return err
	}

	if err := restorer.Flush(ctx); err != nil {
		return err
	}
	return writeShards(ctx, restorer, info.Cluster(), open)
}

// notEmpty returns why a restore without Replace is refused.
func notEmpty(keys int64) string {
	return fmt.Sprintf("the stack has %d keys, and the restore was not confirmed to replace them", keys)
}

// restorer returns a Restorer for the stack's Redis Cluster.
func (s state) restorer(admin redis.Credentials, restored func(keys int)) *redis.Restorer {
	r := &redis.Restorer{Creds: admin, Replicas: s.Deployment.Redis.Replicas > 0, Restored: restored}
	r.Owners = rediscluster.Owners(s.State, admin)
	live := func(m api.ShardMember) bool { return s.Live(m.Node) }
	for _, shard := range s.redis.Shards {
		if !slices.ContainsFunc(shard.Replicas, live) {
			r.Alone = append(r.Alone, shard.Primary.Address)
		}
	}
	return r
}

func (l *leader) writeKeys(ctx context.Context, s state, info backup.Info, open backup.Opener, admin redis.Credentials,
	replace bool) error {
	var done int64
	noted := time.Now()
	progress := func() error {
		noted = time.Now()
		return l.note(ctx, func(b *api.BackupStatus) { b.Restore.Keys, b.Restore.Of, b.Restore.Problem = done, info.Keys(), "" })
	}
	restorer := s.restorer(admin, func(keys int) {
		done += int64(keys)
		if time.Since(noted) > progressEvery {
			if err := progress(); err != nil {
				l.Log.Warn("cannot save the progress of a restore", "error", err)
			}
		}
	})
	restorer.Replace = replace
	return errors.Join(writeShards(ctx, restorer, info, open), progress())
}

func writeShards(ctx context.Context, restorer *redis.Restorer, info backup.Info, open backup.Opener) error {
	for i := range info.Shards {
		file, err := open(i)
		if err != nil {
			return fmt.Errorf("read backup %s: %w", info.Name, err)
		}
		if err := errors.Join(restorer.Restore(ctx, file), file.Close()); err != nil {
			return final(err) // Restore has already retried
		}
	}
	return nil
}

// final marks an error as one that a retry would not change, unless it is unread.
func final(err error) error {
	if errors.As(err, new(unread)) {
		return err
	}
	return backups.Final(err)
}

// unread is an error of the place where backups are stored. It is never final.
type unread struct{ error }

func (u unread) Unwrap() error { return u.error }

// keptBackups are those of the controllers. Errors of their files are unread.
type keptBackups struct{ backup.Reader }

func (k keptBackups) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	file, err := k.Reader.Open(ctx, info, number)
	if err != nil {
		return nil, unread{err}
	}
	return keptFile{file}, nil
}

type keptFile struct{ io.ReadCloser }

func (f keptFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = unread{err}
	}
	return n, err
}
