// Package chaosprobe measures what clients notice of a fault that the controllers cause. The fault ends without this process.
package chaosprobe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Report is the result of a drill. For a dry run, it only has the plan.
type Report struct {
	DryRun bool `json:"dryRun"`
	api.ChaosPlan
	Fault  *api.Fault `json:"fault,omitempty"`
	Healed bool       `json:"healed"`
	// HealSeconds is the time from the fault until the stack was healthy. It includes the time for which machines stayed down.
	HealSeconds float64  `json:"healSeconds,omitempty"`
	Probes      []Result `json:"probes,omitempty"`
}

// Plan asks which targets of a scope may end. An empty scope or name selects all.
func Plan(ctx context.Context, s ops.Stack, scope api.Scope, name string) (api.ChaosPlan, error) {
	all, err := s.API.ChaosPlan(ctx)
	if err != nil || scope == "" {
		return all, err
	}
	p := all.Only(scope, name)
	if len(p.Targets)+len(p.Problems) > 0 {
		return p, nil
	}
	names := lists.Map(all.Only(scope, "").Targets, func(t api.ChaosTarget) string { return t.Name })
	err = fmt.Errorf("stack %q has no %s", s.Name, scope)
	if name != "" {
		err = fmt.Errorf("%w %q%s", err, name, suggest.Hint(name, names))
	}
	return p, ops.WithNext(&ops.InputError{Err: err}, "%s lists the targets", "chaos")
}

// Drill is one fault with its probes.
type Drill struct {
	Stack   ops.Stack
	Outputs *stacks.Outputs
	Target  api.ChaosTarget
	Down    time.Duration   // how long machines stay down
	Timeout time.Duration   // for the stack to heal after that
	Hard    context.Context // cancels the cleanup after an interrupt too
}

// Run causes the fault, and waits until the stack has healed. If the fault has started, there is a report even with an error.
func (d Drill) Run(ctx context.Context) (r Report, err error) {
	id := strings.ToLower(rand.Text()[:12])
	r.Targets = []api.ChaosTarget{d.Target}
	d.Stack.Show.Start("Starting the probes")
	probes, err := d.probes(ctx, id)
	if err != nil {
		return r, err
	}
	each(probes, func(p *probe) { p.begin(ctx) })
	probing, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { each(probes, func(p *probe) { p.run(probing) }) })
	if r.Fault, err = d.cause(ctx, id); err == nil {
		r.Healed, r.HealSeconds = true, seconds(r.Fault.Ended.Sub(r.Fault.Started))
	}
	stop()
	running.Wait()

	d.Stack.Show.Start("Checking the probes' data, and removing it")
	closing, cancel := context.WithTimeout(d.Hard, d.Down+time.Minute) // after an interrupt, a server may still be down
	defer cancel()
	each(probes, func(p *probe) { p.finish(closing, r.Healed) })
	for _, p := range probes {
		r.Probes, err = append(r.Probes, p.Result), errors.Join(err, p.failure())
	}
	return r, ops.WithNext(err, "%s shows the stack; a fault ends by itself", "status")
}

// probes returns all probes. id is in the names of their data.
func (d Drill) probes(ctx context.Context, id string) ([]*probe, error) {
	st, err := d.Stack.Status(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := d.keyProbes(ctx, st, "devctl-chaos-"+id)
	if err != nil {
		return nil, err
	}
	tables, err := d.tableProbes(ctx, st, "devctl_chaos_"+id)
	return slices.Concat(d.serviceProbes(st), keys, tables), err
}

// cause starts the fault, and returns its last known state. Without an error, the stack has healed.
func (d Drill) cause(ctx context.Context, id string) (*api.Fault, error) {
	req := api.FaultRequest{ID: id, Scope: d.Target.Scope, Name: d.Target.Name, Seconds: int(d.Down.Seconds())}
	f, err := d.Stack.API.StartFault(ctx, req)
	if err != nil {
		return nil, err
	}
	d.Stack.Show.Done("Ended " + f.Target.String())
	d.Stack.Show.Start("Probing until the stack has healed")
	late := fmt.Errorf("the stack has not healed within %s", d.Timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(f.Seconds)*time.Second+d.Timeout, late)
	defer cancel()
	for f.Open() {
		if backoff.Sleep(ctx, time.Second) != nil {
			return &f, context.Cause(ctx)
		}
		switch st, err := d.Stack.Status(ctx); {
		case err != nil, st.Fault == nil: // the controller may be a part of the fault, or an older one
		case st.Fault.ID != id:
			return &f, fmt.Errorf("the fault of %s has followed this one", st.Fault.Target)
		default:
			f = *st.Fault
		}
	}
	if f.Problem != "" {
		return &f, errors.New("the controllers gave up waiting: " + f.Problem)
	}
	return &f, nil
}

// each calls do for all probes at once.
func each(probes []*probe, do func(*probe)) {
	var all sync.WaitGroup
	for _, p := range probes {
		all.Go(func() { do(p) })
	}
	all.Wait()
}

func seconds(d time.Duration) float64 {
	return float64(d.Round(100*time.Millisecond).Milliseconds()) / 1000
}
