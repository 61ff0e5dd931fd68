package haproxy

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
)

// Health controls the HealthPort of a running proxy. Its value is the socket of the master process.
type Health string

// HealthState is what the HealthPort knows. A check passes while the server is Serving, and not Leaving.
type HealthState struct{ Serving, CutOff, Leaving bool }

// mapLine matches the ID, the name and the size of a map in the answer to "show map". An optional file is one map for
// each rule that names it.
var mapLine = regexp.MustCompile(`(?m)^(\d+) \(\S*/(\S+)\) .* entry_cnt=(\d+)`)

// State asks the proxy what it answers now.
func (h Health) State(ctx context.Context) (HealthState, error) {
	maps, err := ask(ctx, string(h), "@1 show map;quit")
	if err != nil {
		return HealthState{}, err
	}
	if !strings.Contains(maps, servingMap) {
		return HealthState{}, fmt.Errorf("ask HAProxy for its health: unexpected answer %.100q", maps)
	}

	filled := map[string]bool{}
	for _, found := range mapLine.FindAllStringSubmatch(maps, -1) {
		filled[found[2]] = found[3] != "0"
	}
	return HealthState{Serving: filled[servingMap], CutOff: filled[cutOffMap], Leaving: filled[leavingMap]}, nil
}

// Pass lets checks pass until the next boot, except while the proxy stops.
func (h Health) Pass(ctx context.Context, server string) error { return h.set(ctx, servingMap, server) }

// Withdraw undoes Pass.
func (h Health) Withdraw(ctx context.Context) error { return h.set(ctx, servingMap, "") }

// Fail lets checks fail until the proxy starts again.
func (h Health) Fail(ctx context.Context) error { return h.set(ctx, leavingMap, "leaving") }

// SetCutOff changes what the ProbePath says about the server's links.
func (h Health) SetCutOff(ctx context.Context, cutOff bool) error {
	if cutOff {
		return h.set(ctx, cutOffMap, "1")
	}
	return h.set(ctx, cutOffMap, "")
}

// set gives a map its only value, or empties it.
func (h Health) set(ctx context.Context, name, value string) error {
	entry := ""
	if value != "" {
		entry = "server " + value
	}
	return setState(ctx, string(h), name, entry+"\n", func(w worker) error { return w.setMap(ctx, name, entry) })
}

// setMap adds an entry to all maps from a file, or empties them. The IDs of maps only hold for one process.
func (w worker) setMap(ctx context.Context, name, entry string) error {
	if w.old { // it accepts no more checks
		return nil
	}

	maps, err := w.ask(ctx, "show map")
	if err != nil {
		return err
	}
	found := lists.Filter(mapLine.FindAllStringSubmatch(maps, -1), func(line []string) bool { return line[2] == name })
	if len(found) == 0 {
		return fmt.Errorf("find %s: HAProxy answered %.100q", name, maps)
	}

	verb := "add"
	if entry == "" {
		verb = "clear"
	}
	for _, line := range found {
		if err := w.change(ctx, fmt.Sprintf("%s map #%s %s", verb, line[1], entry)); err != nil {
			return fmt.Errorf("change %s: %w", name, err)
		}
	}
	return nil
}

// reloadTimeout is how long a busy machine may need for a reload.
const reloadTimeout = 15 * time.Second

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
	answer, err := askWithin(ctx, reloadTimeout, string(h), "reload") // it returns when a new process has the ports
	if err != nil {
		return err
	}
	if !strings.HasPrefix(answer, "Success=1") {
		return fmt.Errorf("reload HAProxy: it answered %.200q", answer)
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
