package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

// serversSeed is the seed of soakServers without -soak: a worker is killed.
const serversSeed = 46

// maxOutage is how soon after a fault each address must work again. Only `make soak` checks it, because other tests slow it down.
const maxOutage = 30 * time.Second

// soakServers injects random faults while clients write to Redis servers on request, and other servers come and go. No write
// that all copies confirmed may be lost, each address must work again, and nothing of a deleted server may be left.
func soakServers(t *testing.T, s *stack) {
	endpoint, count := s.status(t).Endpoint.Address, 4
	if soaking() {
		count = 50
	}
	var servers []*bitmap
	for i := range count {
		b := &bitmap{name: fmt.Sprint("kept-", i)}
		if i%3 == 0 {
			b.replicas = 1 + i/40
		}
		var one api.RedisServerStatus
		poll.Until(t, "create "+b.name, func() (err error) {
			one, err = s.createServer(t.Context(), b.name, b.replicas)
			return err
		})
		b.c = redis.NewClient(&redis.Options{
			Addr: fmt.Sprint(endpoint, ":", one.Port), Password: one.Password, DialTimeout: time.Second, ReadTimeout: time.Second, DialerRetries: 1, MaxRetries: -1,
		})
		t.Cleanup(func() { b.c.Close() })
		servers = append(servers, b)
		s.onlyServers(t, servers)
	}
	for _, b := range servers {
		b.traffic = startTraffic(t, "the writer of "+b.name, func(ctx context.Context, i int) error {
			time.Sleep(time.Duration(count) * pace()) // all writers together have the pace of one
			return b.set(ctx, i)
		})
	}
	for _, b := range servers {
		b.traffic.more(t, 10) // something to lose
	}
	var outages []time.Duration
	eachSeed(t, seeds(serversSeed, min(*soakFor, 20*time.Minute)), func(seed uint64) {
		visitors := startTraffic(t, "who creates and deletes servers", func(_ context.Context, i int) error {
			return s.visit(t.Context(), fmt.Sprintf("brief-%d-%d", seed, i), i%2)
		})
		s.disturb(t, seed)
		healed := time.Now()
		for _, b := range servers {
			poll.Until(t, b.name+" takes a write", func() error { return b.c.Set(t.Context(), "seed", seed, 0).Err() })
		}
		outage := time.Since(healed).Round(time.Millisecond)
		note(t, "seed %d: all addresses take writes %v after its faults", seed, outage)
		outages = append(outages, outage)
		visitors.faultless(t)
		s.healthy(t, 5, healed)
		s.onlyServers(t, servers)
		for _, b := range servers {
			b.traffic.more(t, 1)
			b.check(t)
		}
	})
	slices.Sort(outages)
	median, worst := outages[len(outages)/2], slices.Max(outages)
	note(t, "from the end of the faults until all addresses take writes: median %v, worst %v", median, worst)
	if soaking() && worst > maxOutage {
		t.Errorf("an address took no write for %v after a fault, want at most %v", worst, maxOutage)
	}
	for _, b := range servers {
		b.traffic.end()
		if err := s.deleteServer(t.Context(), b.name); err != nil {
			t.Error(err)
		}
	}
	s.onlyServers(t, nil)
}

// createServer requests a durable Redis server. The request can be repeated.
func (s *stack) createServer(ctx context.Context, name string, replicas int) (api.RedisServerStatus, error) {
	return s.controllers.CreateRedis(ctx, api.RedisServerRequest{ID: name, Name: name, Memory: 16 << 20, Replicas: &replicas, Durable: true})
}

// visit creates a Redis server and deletes it, whether it has started or not.
func (s *stack) visit(ctx context.Context, name string, replicas int) error {
	ctx, cancel := context.WithTimeout(ctx, poll.Limit)
	defer cancel()
	if _, err := s.createServer(ctx, name, replicas); err != nil {
		return err
	}
	time.Sleep(5 * time.Second) // its lifetime
	return s.deleteServer(ctx, name)
}

// deleteServer deletes a Redis server, unless it is gone already.
func (s *stack) deleteServer(ctx context.Context, name string) error {
	_, err := s.controllers.Drop(ctx, api.DropRequest{DropSubject: api.DropRedis.Named(name), NoBackup: true})
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Status == http.StatusNotFound { // a repeated request
		return nil
	}
	return err
}

// onlyServers waits until all copies of these servers run, and neither the list nor a worker has anything of another server.
func (s *stack) onlyServers(t *testing.T, servers []*bitmap) {
	t.Helper()
	gone := "brief-"
	if len(servers) == 0 {
		gone += "|kept-"
	}
	poll.Until(t, "all servers run, and no other one is left", func() error {
		listed, err := s.controllers.RedisServers(t.Context(), "")
		if err != nil {
			return err
		}
		for _, one := range listed {
			if one.State != api.ServerRunning || one.Problem != "" {
				return fmt.Errorf("%s is %s: %s", one.Name, one.State, one.Problem)
			}
		}
		if !slices.EqualFunc(listed, servers, func(one api.RedisServerStatus, b *bitmap) bool { return one.Name == b.name }) {
			return fmt.Errorf("the list has %d servers, want %d: %v", len(listed), len(servers), listed)
		}
		for _, n := range s.complete(t).Nodes {
			if n.Role != api.RoleWorker {
				continue
			}
			list := "(podman volume ls --quiet; podman ps --all --format {{.Names}}; ls /etc/systemd/system) | grep -E '" + gone + "' || true"
			if left := docker(t, "exec", n.ID, "sh", "-c", list); left != "" {
				return fmt.Errorf("%s still has %v", n.Name, strings.Fields(left))
			}
		}
		return nil
	})
}

// bitmap sets one bit after the other on a Redis server, and remembers those that all copies have confirmed.
type bitmap struct {
	name     string
	replicas int
	c        *redis.Client
	traffic  *traffic

	mu        sync.Mutex
	confirmed []int
}

func (b *bitmap) set(ctx context.Context, i int) error {
	p := b.c.Pipeline() // WAIT needs the same connection
	p.SetBit(ctx, "bits", int64(i), 1)
	copies := p.Do(ctx, "WAIT", b.replicas, 500)
	if _, err := p.Exec(ctx); err != nil {
		return err
	}
	if n, _ := copies.Int(); n < b.replicas {
		return errors.New("a replica has not confirmed a write")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.confirmed = append(b.confirmed, i)
	return nil
}

// check fails the test unless each confirmed bit is set.
func (b *bitmap) check(t *testing.T) {
	t.Helper()
	b.mu.Lock()
	confirmed := slices.Clone(b.confirmed)
	b.mu.Unlock()
	bits := get(t, b.c, "bits")
	if lost := slices.DeleteFunc(confirmed, func(i int) bool { return i/8 < len(bits) && bits[i/8]&(0x80>>(i%8)) != 0 }); len(lost) > 0 {
		t.Errorf("%s has lost %d confirmed writes, from number %d to %d", b.name, len(lost), lost[0], lost[len(lost)-1])
	}
}
