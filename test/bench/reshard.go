package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
)

const (
	maxReshard  = 1.2 // times as long as redis-cli
	reshardKeys = 500_000
)

// reshard measures how long slots take to move. It needs no stack, whose controllers would undo the work of redis-cli.
func (b *bench) reshard() (section, error) {
	s := section{
		title: "Changing the number of shards",
		text: fmt.Sprintf("The controllers' code and `redis-cli --cluster rebalance` with its defaults each move 4,096 slots. Each turn has a new cluster on the\n"+
			"loopback, with devctl's settings, one replica per shard and %d keys of 100 bytes. The times leave out starting members, and asking etcd.", reshardKeys),
		head: []string{"shards", "devctl", "redis-cli", "ratio", "bound", ""},
	}
	all, err := turns(3, b.growAndShrink((*looseCluster).move), b.growAndShrink((*looseCluster).rebalance))
	if err != nil {
		return s, err
	}
	for i, name := range []string{"3 to 4", "4 to 3"} {
		var ours, theirs []time.Duration
		for turn := range all[0] {
			ours, theirs = append(ours, all[0][turn][i]), append(theirs, all[1][turn][i])
		}
		r := ratios(ours, theirs)
		s.rows = append(s.rows, append([]string{name, seconds(median(ours)), seconds(median(theirs)), spread(r)}, atMost(median(r), maxReshard)...))
	}
	return s, nil
}

// growAndShrink returns a contender that measures both directions.
func (b *bench) growAndShrink(move func(*looseCluster) error) func() ([]time.Duration, error) {
	return func() (took []time.Duration, err error) {
		progress("moving slots")
		ctx, cancel := context.WithTimeout(b.ctx, 10*time.Minute)
		defer cancel()
		c := &looseCluster{ctx: ctx, dir: filepath.Join(b.dir, "cluster"), Mover: redis.Mover{
			Spec:    api.RedisSpec{Replicas: 1, MaxMemory: 256 << 20, NodeTimeoutMS: 2000},
			Admin:   redis.Credentials{User: api.RedisUserAdmin, Password: rand.Text()},
			Confirm: context.Cause,
		}}
		defer func() { err = errors.Join(err, c.stop()) }()
		for _, step := range []func() error{c.addShard, c.addShard, c.addShard, c.settle, c.fill, c.addShard} {
			if err := step(); err != nil {
				return nil, err
			}
		}
		for _, shards := range []int{4, 3} {
			if err := c.settle(); err != nil {
				return nil, err
			}
			c.Spec.Shards = shards
			one, err := timed(func() error { return move(c) })()
			if err = errors.Join(err, c.check()); err != nil {
				return nil, err
			}
			took = append(took, one)
		}
		return took, nil
	}
}

// looseCluster is a Redis Cluster of processes on this machine. All users have the same password.
type looseCluster struct {
	redis.Mover
	ctx       context.Context
	dir       string
	keeper    redis.Keeper
	status    api.RedisStatus
	processes []*exec.Cmd
}

// benchUser may do everything, as redis-cli needs it.
const benchUser = "bench"

var secretPlaceholder = regexp.MustCompile(`\$\{secret:.*?\}`)
var hashPlaceholder = regexp.MustCompile(`\$\{secret-sha256:.*?\}`)

func (c *looseCluster) addShard() error {
	c.Spec.Shards++
	for range 1 + c.Spec.Replicas {
		host := fmt.Sprint("127.91.0.", len(c.Members)+1)
		dir := filepath.Join(c.dir, host)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		files, dirs := redis.Files(c.Spec, c.Spec.Shards, api.Identity{Name: host, Address: host}, nil)
		files[1].Content += "user " + benchUser + " on >${secret:} ~* +@all\n"
		place := strings.NewReplacer(filepath.Dir(files[0].Path), dir, dirs[0].Path, dir, " 127.0.0.1", "").Replace
		for _, f := range files {
			text := hashPlaceholder.ReplaceAllString(secretPlaceholder.ReplaceAllString(place(f.Content), c.Admin.Password), api.HashOf(c.Admin.Password))
			if err := os.WriteFile(place(f.Path), []byte(text), 0o600); err != nil {
				return err
			}
		}
		process := exec.Command("redis-server", place(files[0].Path))
		if err := process.Start(); err != nil {
			return err
		}
		c.processes = append(c.processes, process)
		c.Members = append(c.Members, redis.Member{Node: host, Zone: host, Address: fmt.Sprint(host, ":", api.RedisPort(c.Spec.Shards)), Shard: c.Spec.Shards, Ready: true})
	}
	return nil
}

func (c *looseCluster) stop() error {
	for _, process := range c.processes {
		_, _ = process.Process.Kill(), process.Wait() // "signal: killed"
	}
	return os.RemoveAll(c.dir)
}

// settle waits until all members are in their places.
func (c *looseCluster) settle() (err error) {
	for range backoff.Ticks(c.ctx, 200*time.Millisecond) {
		if c.status, _, err = c.keeper.Reconcile(c.ctx, c.Spec, c.Members, c.Admin, c.Confirm); c.status.State != "ok" || len(c.status.Problems) > 0 {
			continue
		}
		newest := c.status.Shards[len(c.status.Shards)-1].Primary.Address // refuses keys for a moment
		if info, _ := redis.Ask(c.ctx, newest, c.Admin, nil, "CLUSTER", "INFO"); strings.Contains(fmt.Sprint(info), "cluster_state:ok") {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("the cluster is not complete: %q", c.status.Problems), err)
}

func (c *looseCluster) fill() error {
	client := goredis.NewClusterClient(&goredis.ClusterOptions{Addrs: []string{c.Members[0].Address}, Username: benchUser, Password: c.Admin.Password})
	defer client.Close()
	p := client.Pipeline()
	for i := 1; i <= reshardKeys; i++ {
		if p.Set(c.ctx, fmt.Sprint("key-", i), fmt.Sprintf("%0100d", i), 0); i%10_000 == 0 {
			if _, err := p.Exec(c.ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// check returns an error unless each shard has its share of the keys.
func (c *looseCluster) check() error {
	var sum int64
	for _, shard := range c.status.Shards[:c.Spec.Shards] {
		keys, err := redis.CountKeys(c.ctx, []string{shard.Primary.Address}, c.Admin)
		if sum += keys; err != nil || keys < reshardKeys/int64(c.Spec.Shards+1) {
			return errors.Join(fmt.Errorf("%s has %d keys", shard.Primary.Address, keys), err)
		}
	}
	if sum != reshardKeys {
		return fmt.Errorf("the shards have %d of %d keys", sum, reshardKeys)
	}
	return nil
}

func (c *looseCluster) move() error {
	for {
		if more, err := c.Move(c.ctx); !more || c.ctx.Err() != nil {
			return err
		}
	}
}

func (c *looseCluster) rebalance() error {
	last := c.status.Shards[3].Primary.Address
	id, err := redis.Ask(c.ctx, last, c.Admin, nil, "CLUSTER", "MYID")
	if err != nil {
		return err
	}
	cli := exec.CommandContext(c.ctx, "redis-cli", "--user", benchUser, "--cluster", "rebalance", last, "--cluster-use-empty-masters",
		"--cluster-weight", fmt.Sprint(id, "=", c.Spec.Shards-3))
	cli.Env = append(cli.Environ(), "REDISCLI_AUTH="+c.Admin.Password)
	if out, err := cli.CombinedOutput(); err != nil {
		return fmt.Errorf("redis-cli: %w\n%s", err, out)
	}
	return nil
}
