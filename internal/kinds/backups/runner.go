package backups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
)

// job is the work that an operation needs from the leader now.
type job struct {
	// id changes when the work must end, as after a cancel.
	id string
	claims
	run func(*leader, context.Context) error
}

// claims is the data that a job reads, changes, or closes to its clients.
type claims struct {
	reads, changes, stops []api.DropSubject
	// task is set if it works on the stack's one task of that sort.
	task api.Activity
}

// clashes is the rule for all operations: data that one changes is not used by another, and only one closes or opens it.
func (c claims) clashes(other claims) bool {
	changesFor := func(a, b claims) bool { return overlap(a.changes, slices.Concat(b.reads, b.changes)) }
	return changesFor(c, other) || changesFor(other, c) || overlap(c.stops, other.stops) ||
		c.task != "" && c.task == other.task
}

func overlap(a, b []api.DropSubject) bool {
	return slices.ContainsFunc(a, api.StackFacts{Closed: b}.IsClosed) || slices.ContainsFunc(b, api.StackFacts{Closed: a}.IsClosed)
}

var allData = []api.DropSubject{api.WholeStack}

// jobs returns those that may run together now. Drops come first, because their users or clients wait. A backup gives way to
// them, and then begins again.
func (s state) jobs(now time.Time, hasPlace bool) (chosen []job) {
	isWaiting := func(d api.Drop) bool { return d.Step == api.DropWaiting }
	isActive := func(d api.Drop) bool { return d.Running() && !isWaiting(d) && d.Step != api.DropInterrupted }
	isLeft := func(d api.Drop) bool { return d.Reopening || d.Step == api.DropInterrupted && !d.NoBackup }

	var all []job
	for _, selected := range []func(api.Drop) bool{isActive, isWaiting, isLeft} {
		all = append(all, lists.Map(lists.Filter(s.backups.Drops, selected), jobOf)...)
	}
	if hasPlace && s.next(now) != nothing {
		all = append(all, job{id: "backup after " + s.backups.Cancelled, reads: allData, task: api.ActivityBackup, run: (*leader).step})
	}
	if hasPlace && (s.backups.Verify.Running() || s.verifyIsDue(now)) {
		all = append(all, job{id: "verification", task: api.ActivityVerification, run: (*leader).verifyStep})
	}

	for _, j := range all {
		if !slices.ContainsFunc(chosen, func(other job) bool { return j.clashes(other.claims) }) {
			chosen = append(chosen, j)
		}
	}
	return chosen
}

// jobOf returns the job of a drop: its steps, their undoing, or what is left after its end.
func jobOf(d api.Drop) job {
	phase := "run"
	work := (*leader).conduct
	c := claims{changes: d.Subjects(), stops: d.Subjects()}
	switch {
	case d.Step == api.DropUndoing:
		phase = "undo"
		work = (*leader).undo
	case d.Step == api.DropInterrupted: // it may last, and must not hold up backups of other data
		phase = "undo again"
		work = (*leader).undo
		c.changes = nil
	case !d.Running():
		phase = "reopen"
		work = (*leader).reopen
		c.changes = nil
	case takesWholeBackup(d):
		c.reads = allData
		c.task = api.ActivityBackup
	}

	id := fmt.Sprint(phase, d.DropSubject, d.Begun.UnixNano())
	return job{id: id, claims: c, run: func(l *leader, ctx context.Context) error {
		stored, err := lookUp(ctx, l.Controller, d)
		if err != nil || jobOf(stored).id != id { // the runner's state may be older
			return err
		}
		return work(l, ctx, stored)
	}}
}

// runner runs each job in its own goroutine. It ends those that are no longer chosen, and starts no job until all that
// clash with it have let go.
type runner struct {
	*leader
	running map[string]runningJob
	ended   chan string
}

type runningJob struct {
	claims
	cancel context.CancelFunc
}

// run follows the leader's choices until ctx ends, and returns the cause.
func (r *runner) run(ctx context.Context, choices <-chan []job) error {
	var chosen []job
	for {
		select {
		case chosen = <-choices:
		case id := <-r.ended:
			delete(r.running, id)
		case <-ctx.Done():
			for range r.running {
				<-r.ended
			}
			return context.Cause(ctx)
		}
		r.follow(ctx, chosen)
	}
}

func (r *runner) follow(ctx context.Context, chosen []job) {
	for id, j := range r.running {
		if !slices.ContainsFunc(chosen, func(wanted job) bool { return wanted.id == id }) {
			j.cancel()
		}
	}

	for _, j := range chosen {
		if !r.isBlocked(j) && ctx.Err() == nil {
			r.start(ctx, j)
		}
	}
}

// isBlocked reports whether a job runs already, or must wait for another one. Each job clashes with itself.
func (r *runner) isBlocked(j job) bool {
	for _, other := range r.running {
		if j.clashes(other.claims) {
			return true
		}
	}
	return false
}

func (r *runner) start(ctx context.Context, j job) {
	ctx, cancel := context.WithCancel(ctx)
	r.running[j.id] = runningJob{j.claims, cancel}
	go func() {
		attempt(ctx, r.Log, func(ctx context.Context) error { return j.run(r.leader, ctx) })
		cancel()
		r.ended <- j.id
	}()
}
