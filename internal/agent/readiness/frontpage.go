package readiness

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/units"
)

// The pauses between two requests for a front page that does not work.
const (
	requestPause = 500 * time.Millisecond
	errorPause   = 5 * time.Second // after a minute, while a user may be repairing it
	lastingPause = time.Minute     // after lastingError
	lastingError = 15 * time.Minute
)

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

// answered returns a request that has ended.
func answered(status int) *request {
	r := &request{status: status, done: make(chan struct{})}
	close(r.done)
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

// visits are the repeated requests for the front page of one instance.
type visits struct {
	last   *request
	status int // of the last one that has ended
}

// visit returns the last status of an instance's front page. While that does not work, it asks again after a pause.
func (w *Watcher) visit(ctx context.Context, a api.Assignment, v *visits, pause time.Duration, now time.Time) int {
	due := v.last == nil
	if !due {
		if status, ended := v.last.result(); ended {
			v.status = status
			due = !works(status) && now.Sub(v.last.started) >= pause
		}
	}

	if page := a.Instance.FrontPage; due {
		v.last = w.request(ctx, "", a.Instance.Ports[page.Port], page, now)
	}
	return v.status
}

// withFrontPage returns the status of a ready instance. A new version is not ready while its front page fails, unless
// the old version's has failed too.
func (w *Watcher) withFrontPage(ctx context.Context, a api.Assignment, u api.UnitStatus, now time.Time) api.UnitStatus {
	c, page := w.comparisons[a.Unit], a.Instance.FrontPage
	if c == nil || !u.Ready() {
		return u
	}

	oldStatus, oldEnded := c.old.page.result()
	excused := page.Host == "" || oldEnded && !works(oldStatus)
	if excused || works(w.visit(ctx, a, &c.next, requestPause, now)) {
		w.endComparison(a.Unit)
		return u
	}
	w.store(a.Unit)

	u.Active = "activating"
	u.Sub = api.SubAnswer
	path := cmp.Or(page.Path, "/")
	u.Cause = fmt.Sprintf("%s has not answered GET %s yet", a.Service, path)
	if c.next.status > 0 && oldEnded {
		const text = "%s answers GET %s with status %d, and its old version with %d. If that is intended, give it an x-devctl.check"
		u.Cause = fmt.Sprintf(text, a.Service, path, c.next.status, oldStatus)
	}
	if c.next.status == http.StatusInternalServerError && oldEnded { // programs that still boot answer with other errors
		u.Active = "failed"
	}
	return u
}

// withFirstAnswer marks a ready instance without a check while its front page has only answered with status 500. It stays
// ready, because no better version exists, and a command in its container may be the repair.
func (w *Watcher) withFirstAnswer(ctx context.Context, a api.Assignment, b *boot, u api.UnitStatus, now time.Time) api.UnitStatus {
	page := a.Instance.FrontPage
	isCheck := func(f api.File) bool { return f.Path == units.Config(a.Unit, units.HealthFile) }
	hasCheck := len(a.Instance.ReadyPorts) > 0 || slices.ContainsFunc(a.Files, isCheck) // a singleton has no ready ports
	if b.served || page.Host == "" || hasCheck || !u.Ready() {
		return u
	}

	age := now.Sub(b.started)
	pause := min(max(requestPause, age/12), errorPause)
	if age > lastingError {
		pause = lastingPause
	}

	switch status := w.visit(ctx, a, &b.page, pause, now); {
	case status == http.StatusInternalServerError:
		u.Sub = api.SubError
		u.Cause = fmt.Sprintf("%s answers GET %s with status %d", a.Service, cmp.Or(page.Path, "/"), status)
	case works(status), age > hostWait:
		b.served = true
	}
	return u
}
