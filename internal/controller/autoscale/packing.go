package autoscale

import (
	"cmp"
	"slices"
)

// These are shares of a worker's processors.
const (
	worthMoving = 0.01 // an instance that uses less stays on a busy worker
	worthWorker = 0.1  // a new worker must get this much
)

// maxCandidates is how many workers are tried for a removal. It limits the cost in a large stack.
const maxCandidates = 10

// Instance is an instance that can move.
type Instance struct {
	Name, Service string
	CPU           float64 // busy processors
	Memory        int64   // its limit
}

// Worker is a worker that takes instances.
type Worker struct {
	Name         string
	Processors   float64
	Memory       int64
	CPU          float64 // busy processors in all
	Global       float64 // the part of CPU for services that run on each worker
	Reserved     int64   // the memory limits of all its instances
	GlobalMemory int64   // the part of Reserved for services that run on each worker
	Instances    []Instance
	Needed       bool // it has data or a load balancer
	Task         bool // a task runs on it now
}

func (w *Worker) use() float64 { return w.CPU / w.Processors }

func (w *Worker) useWith(i Instance) float64 { return (w.CPU + i.CPU) / w.Processors }

func (w *Worker) mostlyGlobal() bool { return w.Global >= w.CPU/2 }

func (w *Worker) overbooked() bool { return w.Reserved > w.Memory }

func (w *Worker) hasRoom(i Instance) bool { return i.Memory == 0 || w.Reserved+i.Memory <= w.Memory }

// attracts reports whether the scheduler would move the instance here, if it shared a worker with another one of its service.
func (w *Worker) attracts(i Instance) bool {
	return w.hasRoom(i) && !slices.ContainsFunc(w.Instances, func(o Instance) bool { return o.Service == i.Service })
}

// with returns a copy of the worker that also has the instance.
func (w Worker) with(i Instance) Worker {
	w.CPU, w.Reserved, w.Instances = w.CPU+i.CPU, w.Reserved+i.Memory, append(slices.Clip(w.Instances), i)
	return w
}

func (w Worker) without(i Instance) Worker {
	w.CPU, w.Reserved = w.CPU-i.CPU, w.Reserved-i.Memory
	w.Instances = slices.DeleteFunc(slices.Clone(w.Instances), func(o Instance) bool { return o.Name == i.Name })
	return w
}

// largestFirst returns the worker's instances, by the larger of their shares of its processors and its memory.
func (w *Worker) largestFirst() []Instance {
	size := func(i Instance) float64 { return max(i.CPU/w.Processors, float64(i.Memory)/float64(w.Memory)) }
	return slices.SortedStableFunc(slices.Values(w.Instances), func(a, b Instance) int { return cmp.Compare(size(b), size(a)) })
}

// destination returns the index of the least busy worker that accepts an instance, or -1. The scheduler will leave it there.
func destination(workers []Worker, i Instance, accepts func(at int) bool) int {
	apart := slices.ContainsFunc(workers, func(w Worker) bool { return w.attracts(i) })
	best := -1
	for at := range workers {
		w := &workers[at]
		if (best < 0 || w.use() < workers[best].use()) && w.hasRoom(i) && accepts(at) && (!apart || w.attracts(i)) {
			best = at
		}
	}
	return best
}

// relief is what helps the workers that are too busy or too full.
type relief struct {
	moves map[string]string // to existing workers
	added int               // new workers
	cause Worker            // the first one that it helps
}

// relieve takes instances from the due workers, until their use is at most limit and their memory is enough.
func relieve(have []Worker, limit float64, due func(Worker) bool) relief {
	r := relief{moves: map[string]string{}}
	workers := slices.Clone(have)
	lacked := map[int]bool{} // workers that get an instance without room elsewhere
	for from, before := range have {
		if !due(before) || before.use() <= limit && !before.overbooked() {
			continue
		}

		empty := Worker{Processors: before.Processors, Memory: before.Memory, CPU: before.Global, Reserved: before.GlobalMemory}
		for _, i := range before.largestFirst() {
			w := workers[from]
			lacks := w.overbooked() && i.Memory > 0
			if !lacks && (w.use() <= limit || i.CPU < worthMoving*w.Processors) {
				continue
			}

			accepts := func(at int) bool { // an instance that exceeds the limit alone may still be better off alone
				to := &workers[at]
				return at != from && (to.useWith(i) <= limit || len(to.Instances) == 0 && (lacks || to.useWith(i) <= w.use()-worthWorker))
			}
			workers[from] = w.without(i)
			to := destination(workers, i, accepts)
			if to < 0 && !slices.ContainsFunc(have, unused) { // a new worker would be no better than an unused one
				workers = append(workers, empty)
				if to = destination(workers, i, accepts); to < 0 {
					workers = workers[:len(workers)-1]
				}
			}
			if to < 0 {
				workers[from] = w
				continue
			}

			workers[to] = workers[to].with(i)
			lacked[to] = lacked[to] || lacks
			if r.cause.Name == "" {
				r.cause = before
			}
			if to < len(have) {
				r.moves[i.Name] = have[to].Name
			}
		}
	}

	for at := len(have); at < len(workers); at++ {
		if lacked[at] || workers[at].use() >= worthWorker {
			r.added++
		}
	}

	// Global services spread without a move.
	if r.added == 0 && !slices.ContainsFunc(have, func(w Worker) bool { return !due(w) || w.use() <= limit || !w.mostlyGlobal() }) {
		r.added = 1
		r.cause = have[0]
	}
	return r
}

func (r relief) helps() bool { return r.added+len(r.moves) > 0 }

func unused(w Worker) bool { return len(w.Instances) == 0 && !w.Needed && !w.Task }

func all(Worker) bool { return true }

// removal is the stack without one worker.
type removal struct {
	worker Worker
	moves  map[string]string
	rest   []Worker
}

// remove finds the least busy worker whose instances fit on the others, well below the limit. The rest must need no relief, or
// the worker would come back.
func remove(workers []Worker, limit float64, may func(Worker) bool) (removal, bool) {
	sorted := slices.SortedStableFunc(slices.Values(workers), func(a, b Worker) int { return cmp.Compare(a.CPU, b.CPU) })
	tried := 0
	for at, w := range sorted {
		if w.Needed || !may(w) || tried == maxCandidates {
			continue
		}
		tried++
		r := removal{worker: w, moves: map[string]string{}, rest: slices.Concat(sorted[:at], sorted[at+1:])}
		if r.fits(limit*headroom) && relieve(r.rest, limit*headroom, all).added == 0 && !relieve(r.rest, limit, all).helps() {
			return r, true
		}
	}
	return removal{}, false
}

// fits gives the worker's load to the rest, and reports whether they can take it.
func (r removal) fits(limit float64) bool {
	share := r.worker.Global / float64(len(r.rest))
	for at := range r.rest {
		w := &r.rest[at]
		if w.CPU, w.Global = w.CPU+share, w.Global+share; w.use() > limit && w.mostlyGlobal() {
			return false
		}
	}
	for _, i := range r.worker.largestFirst() {
		to := destination(r.rest, i, func(at int) bool { return r.rest[at].useWith(i) <= limit })
		if to < 0 {
			return false
		}
		r.rest[to], r.moves[i.Name] = r.rest[to].with(i), r.rest[to].Name
	}
	return true
}
