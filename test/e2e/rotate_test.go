package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// revokeNode revokes the certificate of a node that runs. Its copy must not work any longer, also on an open connection. The node
// gets a new one.
func revokeNode(t *testing.T, s *stack, node string, stolen pki.Pair) {
	thief, own := s.etcd(t, stolen), discovery.NodeKey(node)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	if _, err := thief.Get(ctx, own); err != nil {
		t.Fatalf("the certificate does not work yet: %v", err)
	}
	watch := thief.Watch(ctx, own, clientv3.WithCreatedNotify())
	<-watch
	since := time.Now()
	s.must(t, "access", "revoke", node, "--renew")
	for answer := range watch { // until the connection ends
		if answer.Err() != nil {
			break
		}
	}
	if ctx.Err() != nil {
		t.Fatal("an open connection still shows what changes")
	}
	note(t, "the open connection ended after %v", time.Since(since).Round(time.Millisecond))
	if _, err := thief.Get(ctx, own); err == nil {
		t.Error("the old certificate still works")
	}
	s.healthy(t, 8, since)
}

// rotatePasswords replaces all passwords while clients use the old ones. No Redis may restart.
func rotatePasswords(t *testing.T, s *stack) {
	old, started := s.outputs(t).Redis.Password, s.started(t)
	client := s.client(t, persistent)
	writer := startTraffic(t, "a client with the old password", func(ctx context.Context, i int) error {
		return client.Set(ctx, fmt.Sprint("rotate-", i), i, 0).Err()
	})
	s.must(t, "secrets", "rotate", "--yes")
	s.redis = nil // its outputs have changed
	if s.outputs(t).Redis.Password == old {
		t.Error("the outputs show the old password")
	}
	for name, c := range map[string]func(context.Context) error{
		"new": func(ctx context.Context) error { return s.client(t).Set(ctx, "key", "value", 0).Err() },
		"old": func(ctx context.Context) error { return client.Set(ctx, "key", "value", 0).Err() },
	} {
		poll.Until(t, "the "+name+" password works", func() error { return c(t.Context()) })
	}
	s.healthy(t, 8)
	writer.faultless(t)
	s.sameRedis(t, started)
}

// sameRedis checks that no member of the Redis Cluster has restarted. before is an earlier result of started.
func (s *stack) sameRedis(t *testing.T, before map[string]string) {
	t.Helper()
	now := s.started(t)
	for unit, then := range before {
		if strings.Contains(unit, " redis-") && now[unit] != then {
			t.Errorf("%s has restarted", unit)
		}
	}
}

// trust returns how clients check the certificate of the endpoint.
func (s *stack) trust(t *testing.T) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.outputs(t).CA))
	return &tls.Config{RootCAs: roots}
}

// encryptClients turns on TLS for a running stack, and then requires it. A client of each kind keeps writing.
func encryptClients(t *testing.T, s *stack) {
	plain, started := s.client(t, persistent), s.started(t)
	before := startTraffic(t, "a client without TLS", setting(plain, "plain-"))
	s.editSpec(t, "    statsPort: 7020\n", "    statsPort: 7020\n    tls: optional\n")
	s.must(t, "up", "--yes")
	endpoint := s.endpoint() + ":"
	poll.Until(t, "all primaries answer", func() error {
		return plain.ForEachMaster(t.Context(), func(ctx context.Context, primary *redis.Client) error {
			//lint:ignore SA1019 clients use this command
			shards, err := primary.ClusterSlots(ctx).Result()
			for _, shard := range shards {
				if !strings.HasPrefix(shard.Nodes[0].Addr, endpoint) {
					t.Errorf("after up, a primary sends clients to %s, which has no TLS", shard.Nodes[0].Addr)
				}
			}
			return err
		})
	})
	encrypted := s.client(t, persistent, s.withTLS(t))
	after := startTraffic(t, "a client with TLS", setting(encrypted, "tls-"))
	after.more(t, 40)
	before.more(t, 40)
	before.faultless(t)

	s.editSpec(t, "tls: optional", "tls: required")
	s.must(t, "up", "--yes")
	after.more(t, 40)
	after.faultless(t)
	if err := s.client(t, patient).Set(t.Context(), "key", "value", 0).Err(); err == nil {
		t.Error("the endpoint still accepts clients without TLS")
	}
	if r := s.must(t, "redis", "send", "GET", "tls-1"); r.stdout != "1\n" {
		t.Errorf("redis send answers %q", r.stdout)
	}
	s.sameRedis(t, started)

	url := strings.Fields(s.must(t, "redis", "create", "cache").stdout)[1]
	options, err := redis.ParseURL(url)
	if err != nil || options.TLSConfig == nil {
		t.Fatalf("a Redis server on request has the URL %s: %v", url, err)
	}
	poll.Until(t, "the server answers with TLS", s.redisAnswers(t, "cache", "PONG", "PING"))
	options.TLSConfig = nil
	server := redis.NewClient(options)
	defer server.Close()
	if err := server.Ping(t.Context()).Err(); err == nil {
		t.Error("a Redis server on request accepts clients without TLS")
	}
}
