package readiness

import (
	"context"
	"maps"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/units"
)

const (
	oldAnswerWait = time.Second // for which a slow old version delays its own stop
	haltedWait    = time.Hour   // for the successor of a halted instance, which may have gone to another node
)

// predecessor is how the old version of an instance has served. The new one must do as well.
type predecessor struct {
	seen  time.Time
	page  *request // for its front page
	ports []int    // the published ones on which it has listened
}

// comparison is the trial of a new version against its predecessor.
type comparison struct {
	hash   string // of the new version
	old    *predecessor
	next   visits
	stored bool
}

// slot identifies an instance in all its versions.
type slot struct {
	service string
	number  int
}

// OldAnswer is how the predecessor of a unit's version has answered.
type OldAnswer struct {
	Hash   string `json:"hash"`
	Status int    `json:"status"`
	Ports  []int  `json:"ports,omitempty"`
}

func (c Crashes) answerFile(unit string) string { return c.file(unit + ".answer") }

// OldAnswer returns what KeepOldAnswer has stored, or nothing.
func (c Crashes) OldAnswer(unit string) (answer OldAnswer) {
	_ = jsonfile.Read(c.answerFile(unit), &answer) // most units have no file
	return answer
}

// KeepOldAnswer stores an answer next to the unit's crash.
func (c Crashes) KeepOldAnswer(unit string, answer OldAnswer) error {
	if err := os.MkdirAll(string(c), 0o700); err != nil {
		return err
	}
	return jsonfile.Write(c.answerFile(unit), answer)
}

// ForgetOldAnswer removes it.
func (c Crashes) ForgetOldAnswer(unit string) error { return os.RemoveAll(c.answerFile(unit)) }

// Follow looks at the front pages and the ports of the instances that get a new version. Call it before they
// stop. The assignments are by unit, and before is nil when the agent starts.
func (w *Watcher) Follow(ctx context.Context, before, after map[string]api.Assignment) {
	for unit, c := range w.comparisons {
		if after[unit].Hash != c.hash {
			w.endComparison(unit)
		}
	}
	maps.DeleteFunc(w.halted, func(_ slot, old *predecessor) bool { return time.Since(old.seen) > haltedWait })

	var started []string // units
	for unit, a := range after {
		if before[unit].Hash == a.Hash || a.Instance == nil || !units.IsFromCompose(unit) {
			continue
		}
		if old := w.predecessorOf(ctx, a, before); old != nil {
			w.comparisons[unit] = &comparison{hash: a.Hash, old: old}
			started = append(started, unit)
		}
	}

	wait, cancel := context.WithTimeout(ctx, oldAnswerWait)
	defer cancel()
	for _, unit := range started {
		select {
		case <-w.comparisons[unit].old.page.done:
			w.store(unit)
		case <-wait.Done():
		}
	}
}

// predecessorOf returns the predecessor of a new version, or nil if there is nothing to compare.
func (w *Watcher) predecessorOf(ctx context.Context, a api.Assignment, before map[string]api.Assignment) *predecessor {
	if before == nil {
		return w.stored(a)
	}

	at := slot{a.Service, a.Instance.Number}
	old := w.halted[at]
	delete(w.halted, at)
	if old == nil {
		old = w.examinePredecessor(ctx, a, before)
	}

	if old != nil && units.IsHalted(a.Text) { // its successor is only assigned when it has stopped
		w.halted[at] = old
	}
	return old
}

// examinePredecessor looks at the instance that still runs in the place of a new version. It returns nil if none serves.
func (w *Watcher) examinePredecessor(ctx context.Context, a api.Assignment, before map[string]api.Assignment) *predecessor {
	old := &predecessor{seen: time.Now()}
	page := a.Instance.FrontPage
	port := 0
	if local, found := oldVersion(a, before); found {
		old.ports = w.openPorts(local)
		port = local.Instance.PortFor(page)
	}

	switch elsewhere := a.Instance.Predecessor; {
	case page.Host != "" && port > 0:
		old.page = w.request(ctx, "", port, page, old.seen)
	case page.Host != "" && elsewhere.IsValid():
		old.page = w.request(ctx, elsewhere.Addr().String(), int(elsewhere.Port()), page, old.seen)
	case len(old.ports) > 0:
		old.page = answered(0)
	default:
		return nil
	}
	return old
}

// oldVersion returns the assignment of this node that an instance replaces.
func oldVersion(a api.Assignment, before map[string]api.Assignment) (api.Assignment, bool) {
	for _, old := range before {
		sameInstance := old.Service == a.Service && old.Instance != nil && old.Instance.Number == a.Instance.Number
		if sameInstance && !old.Once() && !old.Retires() {
			return old, true
		}
	}
	return api.Assignment{}, false
}

// oldPorts returns the published ports on which the predecessor of an instance has listened, until the instance has passed.
func (w *Watcher) oldPorts(a api.Assignment) []int {
	if c := w.comparisons[a.Unit]; c != nil {
		return c.old.ports
	}
	return nil
}

// stored returns the predecessor from before the agent's restart, or nil.
func (w *Watcher) stored(a api.Assignment) *predecessor {
	answer := w.node.OldAnswer(a.Unit)
	if answer.Hash != a.Hash {
		return nil
	}
	return &predecessor{page: answered(answer.Status), ports: answer.Ports}
}

// store keeps the old version's answer for the agent's next start, as soon as there is one.
func (w *Watcher) store(unit string) {
	c := w.comparisons[unit]
	if status, ended := c.old.page.result(); ended && !c.stored {
		c.stored = w.node.KeepOldAnswer(unit, OldAnswer{Hash: c.hash, Status: status, Ports: c.old.ports}) == nil
	}
}

func (w *Watcher) endComparison(unit string) {
	delete(w.comparisons, unit)
	_ = w.node.ForgetOldAnswer(unit) // a file that stays only repeats the comparison
}
