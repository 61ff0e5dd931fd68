package haproxy

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/backoff"
)

// Health controls the HealthPort of a running proxy. Its value is the socket of the master process.
type Health string

// HealthState is what the HealthPort answers.
type HealthState int

// Only Serving passes a check.
const (
	Starting HealthState = iota
	Serving
	Leaving
)

// filledMap matches the name of a map that has entries, in the answer to "show map".
var filledMap = regexp.MustCompile(`(?m)^\S+ \(\S*/(\S+)\) .* entry_cnt=[1-9]`)

// State asks the proxy what it answers now.
func (h Health) State(ctx context.Context) (HealthState, error) {
	maps, err := ask(ctx, string(h), "@1 show map;quit")
	if err != nil {
		return Starting, err
	}
	if !strings.Contains(maps, servingMap) {
		return Starting, fmt.Errorf("ask HAProxy for its health: unexpected answer %.100q", maps)
	}
	var filled []string
	for _, found := range filledMap.FindAllStringSubmatch(maps, -1) {
		filled = append(filled, found[1])
	}
	switch {
	case slices.Contains(filled, leavingMap):
		return Leaving, nil
	case slices.Contains(filled, servingMap):
		return Serving, nil
	}
	return Starting, nil
}

// Pass lets checks pass until the next boot, except while the proxy stops.
func (h Health) Pass(ctx context.Context, server string) error {
	return h.fill(ctx, servingMap, server)
}

// Withdraw undoes Pass.
func (h Health) Withdraw(ctx context.Context) error {
	if err := os.RemoveAll(stateFile(string(h), servingMap)); err != nil {
		return fmt.Errorf("store the state of the health port: %w", err)
	}
	return h.reload(ctx)
}

// Fail lets checks fail until the proxy starts again.
func (h Health) Fail(ctx context.Context) error { return h.fill(ctx, leavingMap, "leaving") }

func (h Health) fill(ctx context.Context, name, value string) error {
	if err := atomicfile.Write(stateFile(string(h), name), []byte("server "+value+"\n"), 0o444); err != nil {
		return fmt.Errorf("store the state of the health port: %w", err)
	}
	return h.reload(ctx)
}

// reloadTimeout is how long a busy machine may need for a reload.
const reloadTimeout = 15 * time.Second

// reload returns when a new process has the ports.
func (h Health) reload(ctx context.Context) error {
	answer, err := askWithin(ctx, reloadTimeout, string(h), "reload")
	if err == nil && !strings.HasPrefix(answer, "Success=1") {
		err = fmt.Errorf("reload HAProxy: it answered %.200q", answer)
	}
	return err
}

// Contacts are two texts that change in each second in which the load balancer checks the health, or sends a visitor.
// They are empty if it has not done so since the last reload.
type Contacts struct{ Check, Visit string }

// Contacts asks the proxy what the load balancer has done last.
func (h Health) Contacts(ctx context.Context) (Contacts, error) {
	answer, err := ask(ctx, string(h), "@1 get var "+checkedVariable+";@1 get var "+visitedVariable+";quit")
	var c Contacts
	for line := range strings.Lines(answer) {
		switch name, value, _ := strings.Cut(line, ":"); name {
		case checkedVariable:
			c.Check = value
		case visitedVariable:
			c.Visit = value
		}
	}
	return c, err
}

// Drain tells the front's visitors to connect again after their next answer, and waits for the open requests.
// It takes at least drainTime, in which a visitor with an idle connection can still get such an answer.
func (h Health) Drain(ctx context.Context) error {
	if err := h.reload(ctx); err != nil {
		return err
	}
	reloaded := time.Now()
	for range backoff.Ticks(ctx, 100*time.Millisecond) {
		open, err := h.hasOldRequests(ctx)
		if err == nil && !open && time.Since(reloaded) >= drainTime {
			return nil
		}
	}
	return fmt.Errorf("wait for the requests of visitors: %w", context.Cause(ctx))
}

func (h Health) hasOldRequests(ctx context.Context) (bool, error) {
	old, err := oldWorkers(ctx, string(h))
	if err != nil {
		return false, err
	}
	return hasSession(ctx, old, func(s session) bool { return strings.HasPrefix(s.backend, "_front") })
}
