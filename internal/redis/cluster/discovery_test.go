package cluster

import (
	"errors"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
)

// TestEmptyMemberListsNoShards replaces a replica with an empty member at the same address, as a new machine does.
func TestEmptyMemberListsNoShards(t *testing.T) {
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000, Open: true})
	empty := c.servers[status.Shards[0].Replicas[0].Address]
	// listing asks the member for the shards in each way, with and without a login.
	listing := func() (errs []error) {
		for _, creds := range []redis.Credentials{appCreds, {User: "default", Password: "any"}} {
			for _, word := range []string{"SLOTS", "SHARDS", "NODES"} {
				errs = append(errs, empty.as(creds).Do(t.Context(), "CLUSTER", word).Err())
			}
		}
		return errs
	}

	empty.kill()
	empty.wipe()
	empty.start()
	for _, err := range listing() {
		if err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			t.Errorf("before it has joined, it answers a question for the shards with the error %v", err)
		}
	}
	if _, err := redis.Once(t.Context(), empty.address, appCreds, redis.Command{"GET", "key-1"}); err == nil ||
		!strings.Contains(err.Error(), "CLUSTERDOWN") {
		t.Errorf("a command for a key gets %v, which clients do not retry", err)
	}

	for range 20 { // go-redis asks its addresses in a random order
		client := goredis.NewClusterClient(&goredis.ClusterOptions{
			Addrs:    []string{empty.address, status.Shards[1].Primary.Address},
			Username: appCreds.User,
			Password: appCreds.Password,
		})
		if got, err := client.Get(t.Context(), "key-1").Result(); got != "1" {
			t.Errorf("go-redis reads %q: %v", got, err)
		}
		_ = client.Close()
	}

	poll.Until(t, "the controller alone lets it list the shards", func() error {
		_, _, err := c.keeper.Reconcile(t.Context(), c.spec, c.members, adminCreds, leads)
		return errors.Join(append(listing(), err)...)
	})

	empty.kill()
	empty.start()
	if err := errors.Join(listing()...); err != nil {
		t.Errorf("after a restart without a controller: %v", err)
	}
}
