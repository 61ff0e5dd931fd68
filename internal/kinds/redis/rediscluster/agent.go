package rediscluster

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

const (
	// passwordInterval is how often the agent reads the password again, because it may change.
	passwordInterval = 30 * time.Second
	// patience is how many checks in a row may miss an instance before it is no longer reported. HAProxy's own checks are
	// faster, and a record that changes back and forth would only do harm.
	patience = 2
)

// runAgent takes care of the node's Redis instances. It needs etcd only for the password, and keeps the last one.
func runAgent(ctx context.Context, n kind.Node) error {
	tick := time.NewTicker(n.Pace())
	defer tick.Stop()
	var (
		seen     sightings
		reported []api.RedisInstance
		readAt   time.Time
		local    = map[int]*cluster.Local{} // by shard
		problems = map[int]string{}         // by shard: the last problem with its copy, so that it is logged once
	)
	password, err := keptPassword()
	if err != nil {
		return err
	}
	for {
		tick.Reset(n.Pace())
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		shards := shardsOf(n.Assigned())
		if len(shards) > 0 && time.Since(readAt) > passwordInterval {
			value, err := n.Secret(ctx, api.SecretRedisAdmin)
			if err == nil && value != password {
				password = value
				err = atomicfile.Write(api.RedisAdminFile, []byte(value), 0o600)
			}
			if err != nil {
				n.Log.Warn("cannot update the password of Redis", "error", err)
			}
			if password == "" {
				continue
			}
			readAt = time.Now()
		}
		creds := redis.Credentials{User: api.RedisUserAdmin, Password: password}
		for _, shard := range shards {
			if local[shard] == nil {
				at := kind.HostPort(n.Address, api.RedisPort(shard))
				local[shard] = &cluster.Local{Address: at, Folder: cluster.DataFolder(shard)}
			}
		}
		for shard, member := range local {
			if !slices.Contains(shards, shard) {
				member.Close()
				delete(local, shard)
			}
		}
		found, wrong := attendAll(ctx, local, creds)
		maps.DeleteFunc(problems, func(shard int, _ string) bool { return wrong[shard] == nil })
		for shard, err := range wrong {
			if problems[shard] != err.Error() {
				problems[shard] = err.Error()
				n.Log.Warn("cannot check the data of a Redis member", "shard", shard, "error", err)
			}
		}
		now := seen.update(shards, found)
		n.Report(report(reported, now))
		reported = now
	}
}

// probe returns the probe of a member.
func probe(node api.Identity, a api.Assignment) liveness.Probe {
	if a.Shard == 0 {
		return nil
	}
	return redis.Probe(node.Address, api.RedisPort(a.Shard))
}

// report returns what to report about the instances after those before.
func report(before, now []api.RedisInstance) kind.Report {
	return kind.Report{
		Fill: func(r *api.NodeRecord) { r.Redis = now },
		News: !slices.EqualFunc(before, now, sameRole),
		Moves: slices.ContainsFunc(now, func(r api.RedisInstance) bool {
			return r.State != "ok" || r.Role != "primary" && !r.LinkUp
		}),
	}
}

// sameRole compares two instances without their offsets and memory, which change with every write.
func sameRole(a, b api.RedisInstance) bool {
	a.Offset, a.Used, a.Data = b.Offset, b.Used, b.Data
	return a == b
}

// keptPassword returns the last password that the agent has read, or "" if there is none.
func keptPassword() (string, error) {
	text, err := os.ReadFile(api.RedisAdminFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}

func shardsOf(assigned []api.Assignment) []int {
	var shards []int
	for _, a := range assigned {
		if a.Shard > 0 {
			shards = append(shards, a.Shard)
		}
	}
	slices.Sort(shards)
	return shards
}

// attendAll calls Attend for all instances at the same time. found leaves out those that do not respond. wrong has the
// problems with their copies. All maps are by shard.
func attendAll(ctx context.Context, local map[int]*cluster.Local, creds redis.Credentials) (found map[int]api.RedisInstance, wrong map[int]error) {
	var (
		wg sync.WaitGroup
		mu sync.Mutex
	)
	found, wrong = map[int]api.RedisInstance{}, map[int]error{}
	for shard, member := range local {
		wg.Go(func() {
			instance, err := member.Attend(ctx, creds)
			if instance.NodeID == "" {
				return // its unit's state and log say why
			}
			instance.Shard, instance.DiskFull = shard, full(member.Folder)
			mu.Lock()
			defer mu.Unlock()
			found[shard] = instance
			if err != nil {
				wrong[shard] = err
			}
		})
	}
	wg.Wait()
	return found, wrong
}

// leastFree is the free space in bytes below which a disk counts as full.
const leastFree = 1 << 20

// full reports whether the disk of a folder has no space left for a service that is not root. It returns false if the
// disk cannot be checked. Redis itself then reports the problem.
func full(folder string) bool {
	var disk syscall.Statfs_t
	err := syscall.Statfs(folder, &disk)
	return err == nil && disk.Bavail*uint64(disk.Bsize) < leastFree
}

// sightings remembers instances when single checks miss them.
type sightings struct {
	last   map[int]api.RedisInstance // by shard
	misses map[int]int
}

// update records a check of the given shards. It returns the instances to report, by shard.
func (s *sightings) update(shards []int, found map[int]api.RedisInstance) []api.RedisInstance {
	last, misses := map[int]api.RedisInstance{}, map[int]int{}
	for _, shard := range shards {
		if instance, ok := found[shard]; ok {
			last[shard] = instance
		} else if instance, ok := s.last[shard]; ok && s.misses[shard] < patience {
			last[shard], misses[shard] = instance, s.misses[shard]+1
		}
	}
	s.last, s.misses = last, misses
	return slices.SortedFunc(maps.Values(last), func(a, b api.RedisInstance) int { return cmp.Compare(a.Shard, b.Shard) })
}
