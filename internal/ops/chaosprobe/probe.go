package chaosprobe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/ops"
)

const (
	pause          = 200 * time.Millisecond // between two requests of a probe
	slow           = time.Second            // a request that takes this long counts as downtime
	requestTimeout = 2 * time.Second
	storeTimeout   = 10 * time.Second // for one attempt to read or remove the data
	firstAttempts  = 5
)

// Result is what one probe has measured.
type Result struct {
	Name     string `json:"name"`
	Skipped  string `json:"skipped,omitempty"` // why it could not measure
	Requests int    `json:"requests"`
	Failed   int    `json:"failed"`
	// DowntimeSeconds is the sum of the times from a request that failed or was slow to the next answer.
	DowntimeSeconds float64 `json:"downtimeSeconds"`
	LastError       string  `json:"lastError,omitempty"`
	// Writes is nil if the probe writes nothing, or if the stack has not healed.
	Writes *Writes `json:"writes,omitempty"`
	// Problems say that the server did not return, or that the probe's data could not be read or removed.
	Problems []string `json:"problems,omitempty"`
}

// Writes counts the writes that a server has confirmed, and those of them that it no longer has.
type Writes struct {
	Confirmed int `json:"confirmed"`
	Lost      int `json:"lost"`
}

// store is the one key or table in which a probe keeps the numbers of its requests.
type store interface {
	fmt.Stringer
	add(ctx context.Context, number string) error
	list(ctx context.Context) ([]string, error)
	remove(ctx context.Context) error
}

// probe sends one request after the other.
type probe struct {
	Result
	send  func(ctx context.Context, number string) error
	store store // nil if it only reads

	sent      int
	confirmed []string
	failing   time.Time // when the last request ended, if it failed
	downtime  time.Duration
}

func reading(name string, ask func(context.Context) error) *probe {
	return &probe{Name: name, send: func(ctx context.Context, _ string) error { return ask(ctx) }}
}

func writing(name string, s store) *probe {
	return &probe{Name: name, send: s.add, store: s}
}

func skipped(name, why string) *probe { return &probe{Name: name, Skipped: why} }

func (p *probe) request(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	p.sent++
	number := fmt.Sprint(p.sent)
	err := p.send(ctx, number)
	if err == nil {
		p.confirmed = append(p.confirmed, number)
	}
	return err
}

// begin skips a probe that fails without a fault, for example because a firewall does not admit this machine.
func (p *probe) begin(ctx context.Context) {
	for p.Skipped == "" {
		err := p.request(ctx)
		if err == nil {
			return
		}
		if p.sent == firstAttempts || backoff.Sleep(ctx, pause) != nil {
			p.Skipped = "it fails without a fault: " + oneLine(err)
		}
	}
}

// run measures until ctx ends. The last request is completed, so that it cannot write after the cleanup.
func (p *probe) run(ctx context.Context) {
	for p.Skipped == "" && backoff.Sleep(ctx, pause) == nil {
		_ = p.measure(context.WithoutCancel(ctx)) // the result has the error
	}
}

func (p *probe) measure(ctx context.Context) error {
	begun := time.Now()
	err := p.request(ctx)
	p.count(begun, time.Now(), err)
	return err
}

func (p *probe) count(begun, ended time.Time, err error) {
	if !p.failing.IsZero() {
		p.downtime += ended.Sub(p.failing)
	} else if err != nil || ended.Sub(begun) >= slow {
		p.downtime += ended.Sub(begun)
	}
	p.Requests++
	p.failing, p.DowntimeSeconds = time.Time{}, seconds(p.downtime)
	if err != nil {
		p.Failed++
		p.failing, p.LastError = ended, oneLine(err)
	}
}

// finish removes the probe's data. If the stack has healed, it first waits for an answer, and counts the lost writes. That may take
// half of the time that ctx has left.
func (p *probe) finish(ctx context.Context, healed bool) {
	if p.Skipped != "" {
		if p.store != nil {
			_ = attempt(ctx, p.store.remove) // it has most likely written nothing
		}
		return
	}
	deadline, _ := ctx.Deadline()
	checking, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	answers := healed && p.insist(checking, "it still fails", p.measure)
	if p.store == nil {
		return
	}
	if answers {
		p.insist(checking, "cannot read "+p.store.String(), p.countLost)
	}
	p.insist(ctx, "cannot remove "+p.store.String(), p.store.remove)
}

func (p *probe) countLost(ctx context.Context) error {
	kept, err := p.store.list(ctx)
	if err != nil {
		return err
	}
	slices.Sort(kept)
	p.Writes = &Writes{Confirmed: len(p.confirmed)}
	for _, number := range p.confirmed {
		if _, found := slices.BinarySearch(kept, number); !found {
			p.Writes.Lost++
		}
	}
	return nil
}

// insist repeats a step, and reports whether it has worked before ctx ended. Otherwise, it notes a problem.
func (p *probe) insist(ctx context.Context, problem string, step func(context.Context) error) bool {
	for {
		err := attempt(ctx, step)
		if err == nil {
			return true
		}
		if backoff.Sleep(ctx, pause) != nil {
			p.Problems = append(p.Problems, problem+": "+oneLine(err))
			return false
		}
	}
}

func attempt(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return step(ctx)
}

// failure returns what makes the drill fail. Downtime alone does not.
func (r Result) failure() (err error) {
	if r.Writes != nil && r.Writes.Lost > 0 {
		err = fmt.Errorf("%s has lost %s", r.Name, ops.Count(r.Writes.Lost, "confirmed write", "confirmed writes"))
	}
	for _, problem := range r.Problems {
		err = errors.Join(err, fmt.Errorf("%s: %s", r.Name, problem))
	}
	return err
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }
