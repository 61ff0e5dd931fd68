package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
)

const (
	firstChecks = time.Second
	// checkHurry is the time between two checks of an instance that starts, because others wait for it.
	checkHurry = 500 * time.Millisecond
	// firstPatience and lastPatience limit how long an instance may fail after a restart, until it starts once more.
	firstPatience, lastPatience = 2 * time.Minute, time.Hour
)

// checks fetches the URLs of the instances that have one. After too many failures in a row, it starts an instance again.
type checks struct {
	address string // of the node
	restart func(ctx context.Context, unit string) error
	// expectsAnswer is false while a backup has paused the instance.
	expectsAnswer func(ctx context.Context, unit string) bool
	log           *slog.Logger

	mu  sync.Mutex
	all map[string]*checked // by unit
}

// checked is an instance and what its URL has answered.
type checked struct {
	api.URLCheck
	hash     string // of the assignment
	ofSite   bool   // a host leads to its port
	stop     context.CancelFunc
	begins   chan struct{} // holds one value when the instance starts
	known    chan struct{} // closed after the first result
	down     time.Time     // when its unit was last seen not to run
	healthy  bool
	failures int // in a row
	problem  string
	// patience is how long after restarted it starts once more. It is 0 unless the instance has failed or ended after it worked.
	patience  time.Duration
	restarted time.Time
}

// follow checks what is assigned now, until ctx ends. It waits a moment for the first results: after a restart of the agent,
// instances that work must not seem to start.
func (c *checks) follow(ctx context.Context, desired map[string]api.Assignment) {
	timeout := time.After(firstChecks)
	for _, k := range c.begin(ctx, desired) {
		select {
		case <-k.known:
		case <-timeout:
			return
		}
	}
}

// begin starts and ends checks, and returns the new ones.
func (c *checks) begin(ctx context.Context, desired map[string]api.Assignment) []*checked {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*checked
	for unit, k := range c.all {
		if desired[unit].Hash != k.hash {
			k.stop()
			delete(c.all, unit)
		}
	}
	for unit, a := range desired {
		if a.Check == nil || c.all[unit] != nil {
			continue
		}
		if c.all == nil {
			c.all = map[string]*checked{}
		}
		ctx, stop := context.WithCancel(ctx)
		k := &checked{URLCheck: *a.Check, hash: a.Hash, stop: stop, begins: make(chan struct{}, 1), known: make(chan struct{})}
		k.ofSite = checksSite(a)
		c.all[unit] = k
		go c.run(ctx, unit, k)
		out = append(out, k)
	}
	return out
}

// run checks one instance until ctx ends.
func (c *checks) run(ctx context.Context, unit string, k *checked) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	first := sync.OnceFunc(func() { close(k.known) })
	defer first()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.begins:
		case <-timer.C:
		}
		pause, asked := k.Interval, time.Now()
		err := k.fetch(ctx, c.address)
		if err != nil && c.works(k) && !c.expectsAnswer(ctx, unit) {
			timer.Reset(pause)
			continue
		}
		again, starting := c.note(k, asked, err)
		first()
		if starting {
			pause = min(pause, checkHurry)
		}
		if again && ctx.Err() == nil {
			c.log.Warn("starting an instance again, because its check fails", "unit", unit, "problem", k.problem)
			if err := c.restart(ctx, unit); err != nil {
				c.log.Warn("cannot start an instance again", "unit", unit, "error", err)
			}
		}
		timer.Reset(pause)
	}
}

// checksSite reports whether a host leads to the port of an assignment's check.
func checksSite(a api.Assignment) bool {
	if a.Instance == nil {
		return false
	}
	return slices.ContainsFunc(a.Instance.SitePorts, func(port int) bool { return a.Instance.Ports[port] == a.Check.Port })
}

// fetch asks the instance once. If it seems to serve only visitors, the error says how to ask like them.
func (k *checked) fetch(ctx context.Context, address string) error {
	err := liveness.Page{URL: k.URL(address), Host: k.Host, Expect: k.Expect}.Fetch(ctx)
	status, answered := errors.AsType[liveness.StatusError](err)
	if answered && status.WantsVisitor() && k.ofSite && k.Host == "" {
		return fmt.Errorf("%w. To ask with its host and HTTPS, as visitors do, write check: {path: %q}", err, k.Path)
	}
	return err
}

func (c *checks) works(k *checked) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return k.healthy
}

// note stores the result of a check that began at asked. It returns whether the instance has to start again, and whether it is
// starting.
func (c *checks) note(k *checked, asked time.Time, err error) (again, starting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if asked.Before(k.down) { // the answer is from the old container
		return false, true
	}
	if err == nil {
		k.healthy, k.failures, k.problem, k.patience = true, 0, "", 0
		return false, false
	}
	k.failures++
	k.problem = err.Error()
	again = k.failures >= k.Tolerance && (k.healthy || k.patience > 0 && asked.Sub(k.restarted) > k.patience)
	if again {
		k.healthy, k.restarted, k.patience = false, asked, min(max(2*k.patience, firstPatience), lastPatience)
	}
	return again, !k.healthy
}

// judge returns the state of a unit after its check. An instance that starts must pass it again.
func (c *checks) judge(unit string, s unitState) (after unitState, problem string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.all[unit]
	switch {
	case k == nil:
		return s, ""
	case s.Active != "active" || s.Job != "":
		if k.healthy {
			k.healthy, k.patience = false, firstPatience
			select {
			case k.begins <- struct{}{}:
			default:
			}
		}
		k.failures, k.down, k.restarted = 0, time.Now(), time.Now()
		return s, ""
	case k.healthy:
		return s, ""
	case k.failures < k.Tolerance:
		s.Active, s.Sub = "activating", "check"
	default:
		s.Active, s.Sub = "failed", "check"
	}
	return s, k.problem
}
