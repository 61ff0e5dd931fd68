package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	followRuns  = 3
	followPause = 50 * time.Millisecond // between two new connections
	maxFollow   = time.Second
)

// follow measures how soon a service's address leads to its new instance.
func (b *bench) follow() (section, error) {
	s := section{
		title: "Services from Compose files: a lost machine",
		text: fmt.Sprintf("A service has one instance, and its machine fails. A client opens a new connection at the other worker every %s. The time\n"+
			"starts when the new instance is ready, and ends with the answer to the next request that succeeds. %d runs.\n"+
			"\n"+
			"Without a health check, an instance counts as ready before its program listens. HAProxy then tries again after 100 ms.", followPause, followRuns),
		head: []string{"fault", "median", "worst", "bound", ""},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	const checked = "healthcheck: {test: [CMD, bash, -c, '</dev/tcp/127.0.0.1/8080']}"
	for _, c := range []struct {
		name, keys string
		cmd        []string
	}{
		{"the machine is killed", checked, killed},
		{"the machine is removed", checked, removed},
		{"the machine of a singleton hangs, so it moves", checked + ", x-devctl: {singleton: true}", []string{"pause"}},
		{"the machine is killed, and there is no health check", "", killed},
	} {
		err := b.deployServices(fmt.Sprintf("  web: {image: %s, entrypoint: [haproxy, -n, '1000', -f, /web], configs: [web], ports: ['8090:8080'], %s}\n"+
			"configs: {web: {content: %q}}\n", b.images.Deployed().HAProxy, c.keys, answering))
		if err != nil {
			return s, err
		}
		all, err := turns(followRuns, func() (time.Duration, error) { return b.lose(c.cmd) })
		if err != nil {
			return s, fmt.Errorf("%s: %w", c.name, err)
		}
		worst := slices.Max(all[0])
		bound := bounded("at most "+maxFollow.String(), worst <= maxFollow)
		if c.keys == "" {
			bound = unbounded()
		}
		s.rows = append(s.rows, append([]string{c.name, seconds(median(all[0])), seconds(worst)}, bound...))
	}
	return s, errors.Join(b.spec(), b.destroy())
}

// lose runs a docker command on the machine of the only instance. It returns the time from the start of the next instance until a
// client has its answer.
func (b *bench) lose(cmd []string) (took time.Duration, err error) {
	const unit = "app-web-1.service"
	var home, other api.NodeStatus
	begun := time.Now()
	err = b.until("the stack is healthy", func() bool {
		st, err := b.status()
		for _, n := range st.Nodes {
			if slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool { return u.Name == unit }) {
				home = n
			} else if n.Role == api.RoleWorker {
				other = n
			}
		}
		return err == nil && healthyWith(st, workers, begun)
	})
	if err != nil {
		return 0, err
	}
	if _, err := b.command("docker", append(slices.Clone(cmd), home.ID)...); err != nil {
		return 0, err
	}
	asked := workers
	if cmd[0] == "pause" {
		asked = []string{other.Name}
		defer func() {
			_, failed := b.command("docker", "unpause", home.ID)
			err = errors.Join(err, failed)
		}()
	}
	var client newcomers
	asking, stop := context.WithCancel(b.ctx)
	defer stop()
	go client.run(asking, "http://"+other.Address+":8090")
	var started time.Duration
	err = b.until("the next instance has answered", func() bool {
		for _, worker := range asked {
			text, _ := b.onNode(worker, "systemctl is-active --quiet "+unit+" && systemctl show --value --property ActiveEnterTimestampMonotonic "+unit)
			if micros, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
				started = time.Duration(micros) * time.Microsecond
			}
		}
		took = client.answerAfter(started) - started
		return started > 0 && took > 0
	})
	return took, err
}

// until waits for a condition while the stack heals.
func (b *bench) until(what string, holds func() bool) error { return b.within(healTime, what, holds) }

func (b *bench) within(limit time.Duration, what string, holds func() bool) error {
	for begun := time.Now(); !holds(); time.Sleep(lookPause) {
		if b.ctx.Err() != nil || time.Since(begun) > limit {
			return errors.Join(fmt.Errorf("not true after %s: %s", seconds(time.Since(begun)), what), b.ctx.Err())
		}
	}
	return nil
}

// newcomers send each request over a new connection, and do not wait for each other.
type newcomers struct {
	mu       sync.Mutex
	requests []*request // in the order of their start
}

// request has its start and its end on the monotonic clock.
type request struct {
	begun, ended time.Duration
	failed       bool
}

func (n *newcomers) run(ctx context.Context, url string) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: healTime}
	for range backoff.Ticks(ctx, followPause) {
		r := &request{begun: monotonic()}
		n.mu.Lock()
		n.requests = append(n.requests, r)
		n.mu.Unlock()
		go func() {
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil) // the URL is valid
			resp, err := client.Do(req)
			if err == nil {
				resp.Body.Close()
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			r.ended, r.failed = monotonic(), err != nil || resp.StatusCode != http.StatusOK
		}()
	}
}

// answerAfter returns when the first request ended that began after a moment and has not failed. It returns 0 until then.
func (n *newcomers) answerAfter(moment time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range n.requests {
		if r.begun > moment && !r.failed {
			return r.ended
		}
	}
	return 0
}

// monotonic reads the clock of systemd's timestamps. All nodes share it with this machine.
func monotonic() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // every Linux has this clock
	return time.Duration(now.Nano())
}
