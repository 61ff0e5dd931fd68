package autoscale

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
)

const (
	// headroom is the share of the target up to which a removal fills workers. The gap keeps a removal from causing growth.
	headroom = 0.75
	// maxRemovals is how many workers go within DownAfter.
	maxRemovals = 10
	// patience is how long instances that start or move delay growth. They may wait for the very room that it brings.
	patience = 5 * time.Minute
	// moveLimit is how long moves may take until they are given up.
	moveLimit = 15 * time.Minute
)

// Stack is what is known about the workers now.
type Stack struct {
	Limits  api.Autoscale
	Workers []Worker // without the drained ones
	Running int      // also those
	Wanted  int      // also machines that have not joined yet
	// Updating is set while services or machines are replaced, or something about a node is unknown.
	Updating bool
	Moving   bool // instances start or stop
	Settled  bool // everything is ready
	Vacated  bool // the leaving worker has no instance and no task
	Kept     bool // the leaving worker has got data or a load balancer
}

// Progress is a change that has begun. The controllers store it, so the next leader continues it.
type Progress struct {
	Moves   map[string]string `json:"moves,omitempty"`   // as in api.Scaled
	Leaving string            `json:"leaving,omitempty"` // the worker that is drained, and then removed
	Begun   time.Time         `json:"begun,omitzero"`
}

// Step is what to do now.
type Step struct {
	Progress
	Grow    int    // the new number of workers, or 0
	Remove  bool   // end the leaving worker
	Limited bool   // the load needs more workers than the maximum
	Message string // what is new and why, or empty
}

// Workers decides the number of workers, and which instances move between them.
type Workers struct {
	needed    window
	busy      map[string]time.Time // since when workers are too busy or too full
	running   int                  // at the last call
	disturbed time.Time            // since when starts and moves distort the measurements
}

// Next returns the next step.
func (w *Workers) Next(now time.Time, s Stack, p Progress) Step {
	limit := float64(s.Limits.CPU) / 100
	joined := s.Running > w.running
	reliable := w.observe(now, s, p, limit)
	if p.Leaving != "" {
		return w.leave(now, s, p, limit)
	}
	if !s.Moving || now.Sub(p.Begun) > moveLimit {
		p = Progress{}
	}
	needed := s.Running
	if !s.Updating && !joined && s.Wanted == s.Running && !w.relief(now, s, limit, 0).helps() {
		needed -= surplus(s, limit)
	}
	needed = w.needed.add(now, s.Limits, s.Running, needed)

	r := w.relief(now, s, limit, seconds(s.Limits.UpAfter))
	step := Step{Progress: p, Limited: r.added > 0 && s.Running >= s.Limits.Max}
	switch count := s.Limits.Clamp(s.Running + r.added); {
	case s.Wanted < s.Limits.Min:
		step.Grow, step.Message = s.Limits.Min, fmt.Sprintf("workers grow from %d to %d: this is their minimum", s.Wanted, s.Limits.Min)
	case !reliable:
	case r.added > 0 && count > s.Wanted:
		step.Grow, step.Message = count, fmt.Sprintf("workers grow from %d to %d: %s", s.Wanted, count, r.reason(s.Limits))
	case len(r.moves) > 0 && len(p.Moves) == 0:
		step.Progress, step.Message = Progress{Moves: r.moves, Begun: now}, describe(r.moves)+": "+r.reason(s.Limits)
	case needed < s.Running && s.Settled && !s.Moving:
		if r, found := remove(s.Workers, limit, func(w Worker) bool { return !w.Task }); found {
			step.Progress = Progress{Moves: r.moves, Leaving: r.worker.Name, Begun: now}
			step.Message = fmt.Sprintf("%s is drained: fewer workers have been enough for %s", r.worker.Name, seconds(s.Limits.DownAfter))
		}
	}
	return step
}

// observe updates the timers. It reports whether the measurements since the last call are good enough to act.
func (w *Workers) observe(now time.Time, s Stack, p Progress, limit float64) (reliable bool) {
	busy := map[string]time.Time{}
	for _, one := range s.Workers {
		if one.use() > limit || one.overbooked() {
			busy[one.Name] = cmp.Or(w.busy[one.Name], now)
		}
	}
	disturbed := s.Moving || s.Running != w.running || len(p.Moves) > 0
	if disturbed {
		w.disturbed = cmp.Or(w.disturbed, now)
	}
	reliable = w.disturbed.IsZero() || now.Sub(w.disturbed) > patience
	if !disturbed || reliable {
		w.disturbed = time.Time{}
	}
	w.busy, w.running = busy, s.Running
	return reliable
}

// relief helps the workers that have been busy for some time. A lack of memory does not pass by itself, unless a worker is about
// to return.
func (w *Workers) relief(now time.Time, s Stack, limit float64, after time.Duration) relief {
	if len(w.busy) == 0 {
		return relief{}
	}
	return relieve(s.Workers, limit, func(one Worker) bool {
		since, busy := w.busy[one.Name]
		return busy && (now.Sub(since) >= after || one.overbooked() && len(s.Workers) >= s.Wanted)
	})
}

// leave continues or cancels the removal of a worker.
func (w *Workers) leave(now time.Time, s Stack, p Progress, limit float64) Step {
	var reason string
	switch {
	case s.Kept:
		reason = "it has got data or a load balancer"
	case s.Updating || s.Wanted != s.Running:
		reason = "the stack is changing"
	case s.Running <= s.Limits.Min:
		reason = "the workers are at their minimum"
	case w.relief(now, s, limit, seconds(s.Limits.UpAfter)).helps():
		reason = "the load has risen"
	case now.Sub(p.Begun) > moveLimit:
		reason = fmt.Sprint("it could not be removed within ", moveLimit)
	case s.Vacated && s.Settled && !w.relief(now, s, limit, 0).helps():
		return Step{Progress: p, Remove: true, Message: fmt.Sprintf("workers shrink from %d to %d: %s is not needed", s.Running, s.Running-1, p.Leaving)}
	default:
		return Step{Progress: p}
	}
	w.needed = nil
	return Step{Message: p.Leaving + " stays: " + reason}
}

// surplus returns how many workers could go. Tasks do not count, because they end.
func surplus(s Stack, limit float64) (count int) {
	for workers := s.Workers; count < maxRemovals && len(workers) > s.Limits.Min; count++ {
		r, found := remove(workers, limit, all)
		if !found {
			break
		}
		workers = r.rest
	}
	return count
}

func (r relief) reason(limits api.Autoscale) string {
	w := r.cause
	if w.overbooked() {
		return fmt.Sprintf("the instances on %s need %d MiB, and it has %d MiB", w.Name, w.Reserved>>20, w.Memory>>20)
	}
	return fmt.Sprintf("the processor use of %s is %.0f%%, and the target is %d%%", w.Name, 100*w.use(), limits.CPU)
}

func describe(moves map[string]string) string {
	if len(moves) > 3 {
		return fmt.Sprintf("%d instances move", len(moves))
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(moves)) {
		parts = append(parts, name+" moves to "+moves[name])
	}
	return strings.Join(parts, ", ")
}
