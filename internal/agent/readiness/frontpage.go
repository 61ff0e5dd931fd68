package readiness

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
)

const (
	oldAnswerWait = time.Second            // for which a slow old version delays its own stop
	requestPause  = 500 * time.Millisecond // between two requests to a new version
)

// comparison is what the old and the new version of an instance answer at its front page.
type comparison struct {
	hash      string // of the new version
	old, next *request
	status    int // of the new version's last answer
}

// request is one for a front page. It runs in the background, because the agent must not wait for a service.
type request struct {
	started time.Time
	status  int // 0 without an answer
	done    chan struct{}
}

func (w *Watcher) request(ctx context.Context, port int, page api.Site, now time.Time) *request {
	r := &request{started: now, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.status = w.node.Status(ctx, port, page)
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
// are by unit.
func (w *Watcher) Follow(ctx context.Context, before, after map[string]api.Assignment) {
	for unit, c := range w.comparisons {
		if after[unit].Hash != c.hash {
			delete(w.comparisons, unit)
		}
	}

	var asked []*request
	for unit, a := range after {
		if before[unit].Hash == a.Hash || a.Instance == nil || a.Instance.FrontPage.Host == "" {
			continue
		}
		if port := oldPort(a, before); port > 0 {
			old := w.request(ctx, port, a.Instance.FrontPage, time.Now())
			w.comparisons[unit] = &comparison{hash: a.Hash, old: old}
			asked = append(asked, old)
		}
	}

	wait, cancel := context.WithTimeout(ctx, oldAnswerWait)
	defer cancel()
	for _, r := range asked {
		select {
		case <-r.done:
		case <-wait.Done():
		}
	}
}

// oldPort returns the node's port at which the predecessor of an instance serves visitors, or 0.
func oldPort(a api.Assignment, before map[string]api.Assignment) int {
	for _, old := range before {
		if old.Service != a.Service || old.Instance == nil || old.Instance.Number != a.Instance.Number || old.Once() {
			continue
		}
		switch sites := old.Instance.SitePorts; {
		case slices.Contains(sites, a.Instance.FrontPage.Port):
			return old.Instance.Ports[a.Instance.FrontPage.Port]
		case len(sites) > 0:
			return old.Instance.Ports[sites[0]]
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
		delete(w.comparisons, a.Unit)
		return u
	}
	if ask {
		c.next = w.request(ctx, a.Instance.Ports[page.Port], page, now)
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
