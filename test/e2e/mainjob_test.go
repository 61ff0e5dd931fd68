package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/test/poll"
)

const site = `services:
  web:
    build: ./web
    ports: [{target: 8080, published: "8080", app_protocol: http}]
    environment: {COLOUR: green}
    deploy: {replicas: 2, update_config: {monitor: 5s}}
    x-devctl: {check: {url: "http://127.0.0.1:8080/", interval: 1s}}
`

// TestMainJob is the short pass of `make test`. It tries once what most users rely on.
func TestMainJob(t *testing.T) {
	t.Parallel()
	binary := install(t)
	s := newQuickStack(t, "e2emain", "198.18.50.0/24")
	s.binary = binary
	s.serve(t, site)
	s.must(t, "up", "--yes")
	writeAndReadBack(t, s.client(t), "main")
	web := "http://" + s.endpoint() + ":8080"
	waitForPage(t, web, "web-1 green\n")

	s.step(t, "a killed primary loses no confirmed write", func(t *testing.T, s *stack) {
		st, c := s.healthy(t, 8), s.client(t)
		primary := st.Redis.Shards[0].Primary
		l := &ledger{c: c, prefix: shardKey(t, c, "killed", primary.Address)}
		w := startTraffic(t, "the writer", l.set)
		w.more(t, 20)
		docker(t, "kill", node(t, st, primary.Node).ID)
		s.healthy(t, 8, time.Now())
		w.more(t, 20)
		w.stop(t)
		l.check(t)
	})

	s.step(t, "the address survives its holder", func(t *testing.T, s *stack) {
		killHolder(t, s, s.healthy(t, 8))
		s.oneHolder(t)
		readBack(t, s.client(t), "main")
	})

	s.step(t, "a deployment fails no request", func(t *testing.T, s *stack) {
		defer load(t, web)()
		s.write(t, "stacks/team.yaml", strings.Replace(site, "green", "blue", 1))
		s.must(t, "deploy")
		waitForPage(t, web, "web-2 blue\n")
	})

	s.step(t, "verify passes, and leaves nothing behind", func(t *testing.T, s *stack) {
		s.healthy(t, 8)
		r := s.run(t, "verify") // it skips the firewall, hosts and database servers
		if t.Log(r.stdout); r.code != 0 || strings.Count(r.stdout, "skip") != 3 || !strings.Contains(r.stdout, "3 shards") {
			t.Errorf("verify: exit %d\n%s", r.code, r.stderr)
		}
		for _, list := range [][]string{{"redis", "list"}, {"volume", "list"}, {"redis", "send", "SCAN", "0", "COUNT", "100000"}} {
			if r := s.run(t, list...); r.code != 0 || strings.Contains(r.stdout, "devctl-verify") {
				t.Errorf("%s: exit %d\n%s%s", list, r.code, r.stdout, r.stderr)
			}
		}
	})

	s.step(t, "a broken version is rolled back", func(t *testing.T, s *stack) {
		defer load(t, web)()
		s.write(t, "stacks/team.yaml", strings.Replace(site, "green", "none", 1))
		if r := s.run(t, "deploy"); r.code != 1 || !strings.Contains(r.stderr, "there is no such colour") || !strings.Contains(r.stderr, "run as before") {
			t.Errorf("deploy: exit %d\n%s", r.code, r.stderr)
		}
		waitForPage(t, web, "web-1 blue\n")
	})

	s.step(t, "a Redis server comes back from a backup", func(t *testing.T, s *stack) {
		s.must(t, "redis", "create", "cache")
		poll.Until(t, "it takes a key", s.redisAnswers(t, "cache", "OK", "SET", "greeting", "hello"))
		s.must(t, "backup", "create")
		poll.Until(t, "the backup has the keys of the cluster", func() error {
			if last := s.status(t).Backups.Last; last == nil || last.Keys < keys {
				return fmt.Errorf("it is %+v", last)
			}
			return nil
		})
		s.must(t, "redis", "send", "--to", "cache", "DEL", "greeting")
		s.must(t, "backup", "restore", "--latest", "--server", "cache")
		poll.Until(t, "the key is back", s.redisAnswers(t, "cache", "hello", "GET", "greeting"))
	})
}
