package chaosprobe

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/ops/redisops"
	"devctl/internal/redis"
)

// maxServers is how many Redis servers get a probe. A stack may have thousands.
const maxServers = 10

// addScript lets the key expire an hour after the last write, in case the command is killed.
const addScript = "redis.call('SADD', KEYS[1], ARGV[1]) return redis.call('EXPIRE', KEYS[1], 3600)"

// keyProbes returns a probe for each shard, and for the first Redis servers. Those whose primary the fault ends come first.
func (d Drill) keyProbes(ctx context.Context, st api.Status, name string) (out []*probe, err error) {
	e := d.Outputs.Endpoint
	login := redis.Credentials{User: e.Username, Password: d.Outputs.Secrets[api.SecretRedisApp]}
	for _, shard := range st.Redis.Shards {
		var slot int
		if _, err := fmt.Sscanf(shard.Slots, "%d", &slot); err == nil {
			k := key{redis.KeyIn(slot, name), d.address(e.Port), login, d.Outputs.ClientTLS(e.TLS)}
			out = append(out, writing("redis slots "+shard.Slots, k))
		}
	}
	all, err := d.Stack.API.RedisServers(ctx, "")
	if err != nil {
		return nil, err
	}
	var names []string
	for _, s := range all {
		switch {
		case s.Deleted, s.FromPage():
		case d.Target.On(s.Node):
			names = slices.Insert(names, 0, s.Name)
		default:
			names = append(names, s.Name)
		}
	}
	for i, server := range names {
		if i == maxServers {
			return append(out, skipped("other redis servers", fmt.Sprintf("only %d of %d get a probe", i, len(names)))), nil
		}
		found, err := d.Stack.API.RedisServers(ctx, server) // with its password
		if err != nil {
			return nil, err
		}
		for _, s := range found {
			login := redis.Credentials{User: redisops.ServerUser, Password: s.Password}
			out = append(out, writing("redis server "+s.Name, key{name, d.address(s.Port), login, d.Outputs.ClientTLS(s.TLS)}))
		}
	}
	return out, nil
}

// key is a set in Redis. Each request has a new connection through the endpoint.
type key struct {
	name, address string
	login         redis.Credentials
	encryption    *tls.Config
}

func (k key) String() string { return "the key " + k.name }

func (k key) add(ctx context.Context, number string) error {
	_, err := redis.Ask(ctx, k.address, k.login, k.encryption, "EVAL", addScript, "1", k.name, number)
	return err
}

func (k key) list(ctx context.Context) (numbers []string, err error) {
	reply, err := redis.Ask(ctx, k.address, k.login, k.encryption, "SMEMBERS", k.name)
	members, _ := reply.([]any)
	for _, member := range members {
		numbers = append(numbers, fmt.Sprint(member))
	}
	return numbers, err
}

func (k key) remove(ctx context.Context) error {
	_, err := redis.Ask(ctx, k.address, k.login, k.encryption, "DEL", k.name)
	return err
}
