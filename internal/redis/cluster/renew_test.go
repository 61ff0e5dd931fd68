package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// answered repeats a call until Redis answers, and returns its refusal.
func answered(t *testing.T, call func() error) (err error) {
	t.Helper()
	poll.Until(t, "Redis answers", func() error {
		if err = call(); errors.As(err, new(redis.ReplyError)) {
			return nil
		}
		return err
	})
	return err
}

// TestPasswordsChangeWhileClientsWork replaces all passwords of a primary and its replica. No process restarts, and no connection
// ends.
func TestPasswordsChangeWhileClientsWork(t *testing.T) {
	t.Parallel()
	network := program.Loopback()
	c := &testCluster{t: t, spec: api.RedisSpec{Shards: 1, Replicas: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, servers: map[string]*server{}, root: t.TempDir()}
	c.add("data-1", "a", network+".1", 1)
	c.add("data-2", "b", network+".2", 1)
	status := c.settle()
	primary, replica := c.servers[status.Shards[0].Primary.Address], c.servers[status.Shards[0].Replicas[0].Address]

	users := map[string]string{
		api.RedisUserAdmin: api.SecretRedisAdmin, api.RedisUserApp: api.SecretRedisApp,
		api.RedisUserCheck: api.SecretRedisCheck, api.RedisUserReplication: api.SecretRedisReplication,
	}
	fresh := func(secret string) string { return "new-" + password(secret) }
	// set gives both members files in which these passwords are valid.
	set := func(creds redis.Credentials, valid func(secret string) []string) {
		t.Helper()
		hashes := map[string][]string{}
		for _, secret := range users {
			for _, one := range valid(secret) {
				hashes[secret] = append(hashes[secret], hash(one))
			}
		}
		files, _ := Files(c.spec, 1, api.Identity{Name: "data-1", Address: network + ".1"}, hashes)
		for i := range files {
			files[i].Content = strings.ReplaceAll(files[i].Content, "${secret:"+api.SecretRedisReplication+"}", valid(api.SecretRedisReplication)[0])
		}
		for address := range c.servers {
			if err := answered(t, func() error { return Renew(t.Context(), address, creds, files) }); err != nil {
				t.Fatal(err)
			}
		}
	}
	accepts := func(s *server, user, password string) bool {
		t.Helper()
		err := answered(t, func() error {
			_, err := redis.Once(t.Context(), s.address, redis.Credentials{User: user, Password: password}, redis.Command{"PING"})
			return err
		})
		return err == nil
	}
	check := func(when string, old, new bool) {
		t.Helper()
		for _, s := range c.servers {
			for user, secret := range users {
				if got := accepts(s, user, password(secret)); got != old {
					t.Errorf("%s, %s accepts the old password of %s: %v", when, s.address, user, got)
				}
				if got := accepts(s, user, fresh(secret)); got != new {
					t.Errorf("%s, %s accepts the new password of %s: %v", when, s.address, user, got)
				}
			}
		}
	}

	client := primary.as(appCreds).Conn()
	defer client.Close()
	id, err := client.ClientID(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	check("before the change", true, false)
	set(adminCreds, func(secret string) []string { return []string{password(secret), fresh(secret)} })
	check("during the change", true, true)
	newAdmin := redis.Credentials{User: api.RedisUserAdmin, Password: fresh(api.SecretRedisAdmin)}
	set(newAdmin, func(secret string) []string { return []string{fresh(secret)} })
	check("after the change", false, true)
	if again, err := client.ClientID(t.Context()).Result(); err != nil || again != id {
		t.Errorf("the client's connection was %d and is %d: %v", id, again, err)
	}
	refused := redis.ReplyError("")
	if err := answered(t, func() error { return Renew(t.Context(), primary.address, adminCreds, nil) }); !errors.As(err, &refused) {
		t.Errorf("with the old password: %v", err)
	}

	// The replica must connect again, with the new password.
	_, err = redis.Once(t.Context(), replica.address, newAdmin, redis.Command{"ACL", "SETUSER", api.RedisUserAdmin, "+client|kill"}, redis.Command{"CLIENT", "KILL", "TYPE", "master"})
	if err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the replica follows its primary again", func() error {
		if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
			return err
		}
		if n, err := client.Wait(t.Context(), 1, 0).Result(); err != nil || n != 1 {
			return errors.Join(err, errors.New("no replica has the key"))
		}
		return nil
	})
}

func TestRenews(t *testing.T) {
	t.Parallel()
	spec := api.RedisSpec{Shards: 3, MaxMemory: 16 << 20}
	two := spec
	both := map[string][]string{api.SecretRedisApp: {hash("one"), hash("two")}}
	two.Endpoint = "198.18.0.10"
	larger := two
	larger.MaxMemory *= 2
	text := func(spec api.RedisSpec, valid map[string][]string, replication string) string {
		files, _ := Files(spec, 1, api.Identity{Name: "data-1", Address: "198.18.0.101"}, valid)
		return strings.ReplaceAll(fill(files[0].Content+files[1].Content), password(api.SecretRedisReplication), replication)
	}
	if !Renews(text(spec, nil, "one"), text(two, both, "two")) {
		t.Error("other passwords and another endpoint need a restart")
	}
	if Renews(text(spec, nil, "one"), text(larger, both, "one")) {
		t.Error("more memory needs no restart")
	}
}

// TestClientsLearnTheEndpoint changes where the members send clients, one member after the other.
func TestClientsLearnTheEndpoint(t *testing.T) {
	t.Parallel()
	c := &testCluster{t: t, spec: api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, servers: map[string]*server{}, root: t.TempDir()}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	c.settle()
	// sent returns where a member sends a client whose keys are in other shards.
	sent := func(m Member) string {
		t.Helper()
		to := map[string]bool{}
		for i := range 20 {
			_, err := redis.Once(t.Context(), m.Address, appCreds, redis.Command{"GET", fmt.Sprint("key-", i)})
			if fields := strings.Fields(fmt.Sprint(err)); len(fields) == 3 && fields[0] == "MOVED" {
				host, _, _ := strings.Cut(fields[2], ":")
				to[host] = true
			}
		}
		if to["?"] || len(to) == 0 {
			t.Errorf("%s sends clients to %v", m.Address, to)
		}
		return strings.Join(slices.Sorted(maps.Keys(to)), " ")
	}

	const endpoint = "198.18.0.10"
	c.spec.Endpoint = endpoint
	for _, m := range c.members {
		files, _ := Files(c.spec, m.Shard, api.Identity{Name: m.Node, Address: strings.Split(m.Address, ":")[0]}, nil)
		if err := answered(t, func() error { return Renew(t.Context(), m.Address, adminCreds, files[:1]) }); err != nil {
			t.Fatal(err)
		}
		c.reconcile()
		for _, m := range c.members {
			sent(m)
		}
	}
	poll.Until(t, "all members send clients to the endpoint", func() error {
		c.reconcile()
		for _, m := range c.members {
			if to := sent(m); to != endpoint {
				return fmt.Errorf("%s sends them to %s", m.Address, to)
			}
		}
		return nil
	})
}
