package rediscluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	// maxMisses is how many checks in a row may miss an instance before it is no longer reported. HAProxy's own checks
	// are faster, and a record that changes back and forth would only do harm.
	maxMisses = 2
)

// nodeAgent takes care of a node's Redis instances. It needs etcd only for the password, and keeps the last one.
type nodeAgent struct {
	node kind.Node

	password     string
	passwordRead time.Time

	members  map[int]*cluster.Local // by shard
	problems map[int]string         // by shard: the last problem with its copy, so that it is logged once
	known    knownInstances
	reported []api.RedisInstance

	forwarding forwarding
}

// runAgent checks the node's Redis instances again and again, until ctx ends.
func runAgent(ctx context.Context, node kind.Node) error {
	password, err := keptPassword()
	if err != nil {
		return fmt.Errorf("read the last password of Redis: %w", err)
	}
	a := &nodeAgent{node: node, password: password, members: map[int]*cluster.Local{}, problems: map[int]string{}}

	tick := time.NewTicker(node.Pace())
	defer tick.Stop()
	for {
		tick.Reset(node.Pace())
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
			a.check(ctx)
		}
	}
}

// check checks each assigned member once, and reports the result.
func (a *nodeAgent) check(ctx context.Context) {
	shards := shardsOf(a.node.Assigned())
	if len(shards) > 0 && time.Since(a.passwordRead) > passwordInterval {
		a.updatePassword(ctx)
		if a.password == "" {
			return
		}
		a.passwordRead = time.Now()
	}

	a.setMembers(shards)
	creds := redis.Credentials{User: api.RedisUserAdmin, Password: a.password}
	found, wrong := checkAll(ctx, a.members, creds)
	a.logProblems(wrong)
	for shard, instance := range found {
		instance.Direct = instance.Direct || !a.forwarding.ensure(ctx, a.node, shard)
		found[shard] = instance
	}

	instances := a.known.update(shards, found)
	a.node.Report(report(a.reported, instances))
	a.reported = instances
}

// updatePassword reads the password from etcd, and stores a new one on disk.
func (a *nodeAgent) updatePassword(ctx context.Context) {
	value, err := a.node.Secret(ctx, api.SecretRedisAdmin)
	if err == nil && value != a.password {
		a.password = value
		err = atomicfile.Write(api.RedisAdminFile, []byte(value), 0o600)
	}
	if err != nil {
		a.node.Log.Warn("cannot update the password of Redis", "error", err)
	}
}

// setMembers keeps a member for each of the shards, and closes all others.
func (a *nodeAgent) setMembers(shards []int) {
	for _, shard := range shards {
		if a.members[shard] == nil {
			address := kind.HostPort(a.node.Address, api.RedisPort(shard))
			a.members[shard] = &cluster.Local{Address: address, Folder: cluster.DataFolder(shard)}
		}
	}

	for shard, member := range a.members {
		if !slices.Contains(shards, shard) {
			member.Close()
			delete(a.members, shard)
		}
	}
}

// logProblems logs those that are new since the last check.
func (a *nodeAgent) logProblems(wrong map[int]error) {
	maps.DeleteFunc(a.problems, func(shard int, _ string) bool { return wrong[shard] == nil })
	for shard, err := range wrong {
		if a.problems[shard] != err.Error() {
			a.problems[shard] = err.Error()
			a.node.Log.Warn("cannot check the data of a Redis member", "shard", shard, "error", err)
		}
	}
}

// Adapt returns an assignment with the files with which its member starts, if it has one.
func Adapt(a api.Assignment) api.Assignment {
	if a.Shard > 0 {
		a.Files = cluster.WithoutDiscovery(a.Files)
	}
	return a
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
	a.Offset = b.Offset
	a.Used = b.Used
	a.Data = b.Data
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

// checkAll checks all instances at the same time. found leaves out those that do not respond. wrong has the problems
// with their copies. All maps are by shard.
func checkAll(
	ctx context.Context, local map[int]*cluster.Local, creds redis.Credentials,
) (found map[int]api.RedisInstance, wrong map[int]error) {
	var (
		wg sync.WaitGroup
		mu sync.Mutex
	)
	found = map[int]api.RedisInstance{}
	wrong = map[int]error{}

	for shard, member := range local {
		wg.Go(func() {
			instance, err := member.Check(ctx, creds)
			if instance.NodeID == "" {
				return // its unit's state and log say why
			}
			instance.Shard = shard
			instance.DiskFull = full(member.Folder)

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

// knownInstances remembers instances when single checks miss them.
type knownInstances struct {
	last   map[int]api.RedisInstance // by shard
	misses map[int]int
}

// update records a check of the given shards. It returns the instances to report, by shard.
func (k *knownInstances) update(shards []int, found map[int]api.RedisInstance) []api.RedisInstance {
	last := map[int]api.RedisInstance{}
	misses := map[int]int{}
	for _, shard := range shards {
		if instance, ok := found[shard]; ok {
			last[shard] = instance
		} else if instance, ok := k.last[shard]; ok && k.misses[shard] < maxMisses {
			last[shard] = instance
			misses[shard] = k.misses[shard] + 1
		}
	}

	k.last = last
	k.misses = misses
	return slices.SortedFunc(maps.Values(last), func(a, b api.RedisInstance) int { return cmp.Compare(a.Shard, b.Shard) })
}
