package readiness

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/units"
)

const (
	oldAnswerWait = time.Second            // for which a slow old version delays its own stop
	haltedWait    = time.Hour              // for the successor of a halted instance, which may have gone to another node
	requestPause  = 500 * time.Millisecond // between two requests to a new version
)

// comparison is what the old and the new version of an instance answer at its front page.
type comparison struct {
	hash      string // of the new version
	old, next *request
	status    int // of the new version's last answer
	stored    bool
}

// slot identifies an instance in all its versions.
type slot struct {
	service string
	number  int
}

// OldAnswer is the status with which the predecessor of a unit's version has answered.
type OldAnswer struct {
	Hash   string `json:"hash"`
	Status int    `json:"status"`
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

// request is one for a front page. It runs in the background, because the agent must not wait for a service.
type request struct {
	started time.Time
	status  int // 0 without an answer
	done    chan struct{}
}

func (w *Watcher) request(ctx context.Context, node string, port int, page api.Site, now time.Time) *request {
	r := &request{started: now, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.status = w.node.Status(ctx, node, port, page)
	}()
	return r
}

// result returns the status, and reports whether the request has ended.
func (r *request) result() (status int, ended bool) {
	select {
	case <-r.done:
		return r.status, true
	default:
		return 0, false
	}
}

func works(status int) bool { return status > 0 && status < http.StatusInternalServerError }

// Follow asks the instances that get a new version for their front pages. Call it before they stop. The assignments
// are by unit, and before is nil when the agent starts.
func (w *Watcher) Follow(ctx context.Context, before, after map[string]api.Assignment) {
	for unit, c := range w.comparisons {
		if after[unit].Hash != c.hash {
			w.endComparison(unit)
		}
	}
	maps.DeleteFunc(w.halted, func(_ slot, r *request) bool { return time.Since(r.started) > haltedWait })

	var started []string // units
	for unit, a := range after {
		if before[unit].Hash == a.Hash || a.Instance == nil || a.Instance.FrontPage.Host == "" {
			continue
		}
		if old := w.oldAnswer(ctx, a, before); old != nil {
			w.comparisons[unit] = &comparison{hash: a.Hash, old: old}
			started = append(started, unit)
		}
	}

	wait, cancel := context.WithTimeout(ctx, oldAnswerWait)
	defer cancel()
	for _, unit := range started {
		select {
		case <-w.comparisons[unit].old.done:
			w.store(unit)
		case <-wait.Done():
		}
	}
}

// oldAnswer returns the request to the predecessor of a new version, or nil if it has none.
func (w *Watcher) oldAnswer(ctx context.Context, a api.Assignment, before map[string]api.Assignment) *request {
	if before == nil {
		return w.stored(a)
	}

	page, at := a.Instance.FrontPage, slot{a.Service, a.Instance.Number}
	old := w.halted[at]
	delete(w.halted, at)
	switch port := oldPort(a, before); {
	case old != nil:
	case port > 0:
		old = w.request(ctx, "", port, page, time.Now())
	case a.Instance.Predecessor.IsValid():
		old = w.request(ctx, a.Instance.Predecessor.Addr().String(), int(a.Instance.Predecessor.Port()), page, time.Now())
	}

	if old != nil && units.IsHalted(a.Text) { // its successor is only assigned when it has stopped
		w.halted[at] = old
	}
	return old
}

// stored returns the old version's answer from before the agent's restart, or nil.
func (w *Watcher) stored(a api.Assignment) *request {
	answer := w.node.OldAnswer(a.Unit)
	if answer.Hash != a.Hash {
		return nil
	}
	r := &request{status: answer.Status, done: make(chan struct{})}
	close(r.done)
	return r
}

// store keeps the old version's answer for the agent's next start, as soon as there is one.
func (w *Watcher) store(unit string) {
	c := w.comparisons[unit]
	if status, ended := c.old.result(); ended && !c.stored {
		c.stored = w.node.KeepOldAnswer(unit, OldAnswer{Hash: c.hash, Status: status}) == nil
	}
}

func (w *Watcher) endComparison(unit string) {
	delete(w.comparisons, unit)
	_ = w.node.ForgetOldAnswer(unit) // a file that stays only repeats the comparison
}

// oldPort returns the node's port at which the predecessor of an instance serves visitors, or 0.
func oldPort(a api.Assignment, before map[string]api.Assignment) int {
	for _, old := range before {
		sameInstance := old.Service == a.Service && old.Instance != nil && old.Instance.Number == a.Instance.Number
		if sameInstance && !old.Once() && !old.Retires() {
			return old.Instance.PortFor(a.Instance.FrontPage)
		}
	}
	return 0
}

// withFrontPage returns the status of a ready instance. A new version is not ready while its front page fails, unless
// the old version's has failed too.
func (w *Watcher) withFrontPage(ctx context.Context, a api.Assignment, u api.UnitStatus, now time.Time) api.UnitStatus {
	c, page := w.comparisons[a.Unit], a.Instance.FrontPage
	if c == nil || page.Host == "" || !u.Ready() {
		return u
	}

	ask := c.next == nil
	if !ask {
		if status, ended := c.next.result(); ended {
			c.status = status
			ask = now.Sub(c.next.started) >= requestPause
		}
	}

	oldStatus, oldEnded := c.old.result()
	if works(c.status) || oldEnded && !works(oldStatus) {
		w.endComparison(a.Unit)
		return u
	}
	w.store(a.Unit)
	if ask {
		c.next = w.request(ctx, "", a.Instance.Ports[page.Port], page, now)
	}

	u.Active = "activating"
	u.Sub = api.SubAnswer
	path := cmp.Or(page.Path, "/")
	u.Cause = fmt.Sprintf("%s has not answered GET %s yet", a.Service, path)
	if c.status > 0 && oldEnded {
		const text = "%s answers GET %s with status %d, and its old version with %d. If that is intended, give it an x-devctl.check"
		u.Cause = fmt.Sprintf(text, a.Service, path, c.status, oldStatus)
	}
	if c.status == http.StatusInternalServerError && oldEnded { // programs that still boot answer with other errors
		u.Active = "failed"
	}
	return u
}
