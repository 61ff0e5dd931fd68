package redisbackups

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
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
)

// Source adds the Redis Cluster to backups, with all of its shards or with none.
var Source = kind.BackupSource{
	Save: save, Download: download, Away: away,
	Drops: kind.Dropper{Kind: api.DropCluster, Stop: checkGates, Resume: checkGates, SaveOnly: saveOnly, Undo: undo},
	Secrets: func(ctx context.Context, c kind.Controller) (map[string]string, error) {
		return c.ExistingSecrets(ctx, api.SecretRedisApp)
	},
}

func away(s kind.State) []backup.Part {
	if _, err := stateOf(s).copyable(); err != nil {
		return []backup.Part{backup.Cluster}
	}
	return nil
}

func save(ctx context.Context, c kind.Controller, d *backup.Draft) error {
	s, err := look(ctx, c)
	if err != nil {
		return err
	}
	keys, err := countKeys(ctx, c, s)
	if err == nil && keys == 0 && halfRestored(s.backups.Restore) { // a user has given it up
		if err := backups.Note(ctx, c.Store, forgetRestore); err != nil {
			return err
		}
	}
	clusterAt(ctx, c, state.copyable, keys).addTo(ctx, d)
	return nil
}

// saveOnly also saves a cluster that only has a part of a backup, because clients may have added keys.
func saveOnly(ctx context.Context, c kind.Controller, d *backup.Draft, _ api.Drop) error {
	clusterAt(ctx, c, state.wholeShards, 0).addTo(ctx, d)
	return nil
}

// shardsOf returns the shards to copy, or why there must be no copy.
type shardsOf func(state) ([]api.ShardStatus, error)

// clusterAt returns the cluster as a controller reaches it.
func clusterAt(ctx context.Context, c kind.Controller, shards shardsOf, keys int64) cluster {
	return cluster{
		look:   func() (state, error) { return look(ctx, c) },
		shards: shards,
		open:   func(shard int) (io.ReadCloser, error) { return openShard(ctx, c, shards, shard) },
		after:  time.After,
		keys:   keys,
	}
}

func forgetRestore(b *api.BackupStatus) {
	if !b.Restore.Running() {
		b.Restore = nil
	}
}

func download(ctx context.Context, c kind.BackupClient, d *backup.Draft) error {
	from := cluster{
		look: func() (state, error) {
			st, err := c.Status(ctx)
			return state{kind.State{Deployment: c.Assigned.Deployment}, st.Backups, st.Redis}, err
		},
		open:   func(shard int) (io.ReadCloser, error) { return c.Shard(ctx, shard) },
		shards: state.copyable,
		after:  c.After,
	}
	from.addTo(ctx, d)
	return nil
}

// cluster is the Redis Cluster, as a controller or a user's machine reaches it.
type cluster struct {
	look   func() (state, error)
	shards shardsOf
	open   func(shard int) (io.ReadCloser, error)
	after  func(time.Duration) <-chan time.Time
	keys   int64 // 0 if unknown
}

// addTo copies the shards, or notes why that still fails after a failover would be done.
func (c cluster) addTo(ctx context.Context, d *backup.Draft) {
	err := backups.ThroughFailover(ctx, c.after, func() error { return c.copyShards(ctx, d) })
	if err != nil {
		d.Shards = nil
		d.MissPart(backup.Cluster, err)
	}
}

func (c cluster) copyShards(ctx context.Context, d *backup.Draft) error {
	d.Shards = nil
	before, err := c.slots()
	if err != nil {
		return err
	}
	for shard := range before {
		file, err := d.WriteEncrypted(ctx, func() (io.ReadCloser, error) { return c.open(shard) })
		if err != nil {
			return fmt.Errorf("copy shard %d: %w", shard+1, err)
		}
		d.Shards = append(d.Shards, file)
		d.Progress(d.Keys(), c.keys)
	}
	after, err := c.slots()
	if err == nil && !slices.Equal(before, after) {
		return errors.New("slots moved between shards during the backup")
	}
	return err
}

// slots returns those of each shard. It fails if a copy would be partial.
func (c cluster) slots() (out []string, err error) {
	s, err := c.look()
	if err != nil {
		return nil, err
	}
	shards, err := c.shards(s)
	for _, shard := range shards {
		out = append(out, shard.Slots)
	}
	return out, err
}

// openShard reads the data of a shard, counted from 0.
func openShard(ctx context.Context, c kind.Controller, copyable shardsOf, shard int) (io.ReadCloser, error) {
	s, err := look(ctx, c)
	if err != nil {
		return nil, err
	}
	shards, err := copyable(s)
	if err != nil {
		return nil, err
	}
	if shard < 0 || shard >= len(shards) {
		return nil, &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("shard %d does not exist: the stack has %d", shard+1, len(shards))}
	}
	password, err := c.Secret(ctx, api.SecretRedisReplication)
	if err != nil {
		return nil, err
	}
	admin, err := rediscluster.Admin(ctx, c)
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
