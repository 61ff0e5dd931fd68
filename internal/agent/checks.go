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
	"devctl/internal/base/wake"
)

const (
	firstChecks = time.Second
	// checkHurry is the longest time between two checks of an instance that starts, because others wait for it. Failures
	// count no more often than this.
	checkHurry = 500 * time.Millisecond
	// minGrace and maxGrace limit how long an instance may fail after a restart, until it starts once more.
	minGrace = 2 * time.Minute
	maxGrace = time.Hour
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
	begins   wake.Signal   // its unit has started
	known    chan struct{} // closed after the first result
	down     time.Time     // when its unit was last seen not to run
	up       time.Time     // since when its unit runs, or zero
	healthy  bool
	failures int       // in a row
	counted  time.Time // when the last of them was asked
	problem  string
	// grace is how long after restarted it starts once more. It is 0 unless the instance has failed or ended after it worked.
	grace     time.Duration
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
		k := &checked{URLCheck: *a.Check, hash: a.Hash, stop: stop, begins: wake.New(), known: make(chan struct{})}
		k.ofSite = checksSite(a)
		c.all[unit] = k
		go c.run(ctx, unit, k)
		out = append(out, k)
	}
	return out
}

// run checks one instance until ctx ends.
func (c *checks) run(ctx context.Context, unit string, check *checked) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	markKnown := sync.OnceFunc(func() { close(check.known) })
	defer markKnown()

	for {
		select {
		case <-ctx.Done():
			return
		case <-check.begins:
		case <-timer.C:
		}

		pause := check.Interval
		asked := time.Now()
		err := check.fetch(ctx, c.address)
		if err != nil && c.works(check) && !c.expectsAnswer(ctx, unit) {
			timer.Reset(pause)
			continue
		}

		again, starting := c.note(check, asked, err)
		markKnown()
		if starting {
			pause = min(pause, c.hurry(check))
		}
		if again && ctx.Err() == nil {
			c.log.Warn("starting an instance again, because its check fails", "unit", unit, "problem", check.problem)
			if err := c.restart(ctx, unit); err != nil {
				c.log.Warn("cannot start an instance again", "unit", unit, "error", err)
			}
		}
		timer.Reset(pause)
	}
}

// hurry returns the time until the next check of an instance that starts. The unit itself asks twice as often, so its ready
// ports are open when the agent calls it ready.
func (c *checks) hurry(check *checked) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if check.up.IsZero() {
		return checkHurry
	}
	return min(2*liveness.StartPause(time.Since(check.up)), checkHurry)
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
func (c *checks) note(check *checked, asked time.Time, err error) (again, starting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if asked.Before(check.down) { // the answer is from the old container
		return false, true
	}
	if err == nil {
		check.healthy = true
		check.failures = 0
		check.problem = ""
		check.grace = 0
		return false, false
	}

	if check.healthy || asked.Sub(check.counted) >= min(check.Interval, checkHurry) {
		check.failures++
		check.counted = asked
	}
	check.problem = err.Error()
	graceOver := check.grace > 0 && asked.Sub(check.restarted) > check.grace
	again = check.failures >= check.Tolerance && (check.healthy || graceOver)
	if again {
		check.healthy = false
		check.restarted = asked
		check.grace = min(max(2*check.grace, minGrace), maxGrace)
	}
	return again, !check.healthy
}

// judge returns the state of a unit after its check. An instance that starts must pass it again.
func (c *checks) judge(unit string, state unitState) (after unitState, problem string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	check := c.all[unit]
	switch {
	case check == nil:
		return state, ""
	case state.Active != "active" || state.Job != "":
		if check.healthy {
			check.healthy = false
			check.grace = minGrace
		}
		check.up = time.Time{}
		check.failures = 0
		check.down = time.Now()
		check.restarted = time.Now()
		return state, ""
	case check.healthy:
		return state, ""
	case check.up.IsZero():
		check.up = time.Now()
		check.begins.Send()
	}

	state.Active = "activating"
	state.Sub = "check"
	if check.failures >= check.Tolerance {
		state.Active = "failed"
	}
	return state, check.problem
}
