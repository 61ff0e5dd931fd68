package externalbalancer

import (
	"context"
	"log/slog"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// devctl cannot ask a load balancer, so it concludes from the checks and the visitors that arrive.
const (
	// failedChecks is one more than load balancers need by default.
	failedChecks = 4
	// minNotice is for load balancers that check from several machines. It also lets the previous server come back.
	minNotice = 10 * time.Second
	// unchecked is how long no check may come before the load balancer counts as gone.
	unchecked = 20 * time.Second
	quietTime = 3 * time.Second // without a new visitor
	maxNotice = 75 * time.Second
)

// Leave fails this server's health port. It returns when the load balancer has noticed, and the open requests have ended.
// It returns at once if the server gets no visitors that others could take.
func Leave(ctx context.Context, log *slog.Logger) error { return thisProxy.leave(ctx, log) }

func (p proxy) leave(ctx context.Context, log *slog.Logger) error {
	if !haproxy.HasStandIn(p.config()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, units.LeaveTime)
	defer cancel()
	state, err := p.health().State(ctx)
	if err != nil || state == haproxy.Leaving {
		return err
	}
	if err := p.health().Fail(ctx); err != nil || state == haproxy.Starting {
		return err
	}
	if !p.awaitNotice(ctx) {
		log.Warn("the load balancer still sends visitors, stopping anyway; check it with devctl verify")
	}
	ctx, cancel = context.WithTimeout(ctx, units.LeaveTime-maxNotice)
	defer cancel()
	return p.health().Drain(ctx)
}

// awaitNotice reports whether the load balancer has stopped using this server in time.
func (p proxy) awaitNotice(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxNotice)
	defer cancel()
	watch := newNoticeWatch(time.Now())
	for range backoff.Ticks(ctx, lookPause/4) {
		contacts, err := p.health().Contacts(ctx) // it fails during a reload
		if err == nil && watch.noticed(contacts, time.Now()) {
			return true
		}
	}
	return false
}

// noticeWatch follows the contacts of a load balancer since the health port fails.
type noticeWatch struct {
	began, checked, visited time.Time
	checks                  int
	last                    haproxy.Contacts
}

func newNoticeWatch(now time.Time) *noticeWatch {
	return &noticeWatch{began: now, checked: now, visited: now}
}

func (w *noticeWatch) noticed(c haproxy.Contacts, now time.Time) bool {
	if c.Check != "" && c.Check != w.last.Check {
		w.checks++
		w.checked = now
	}
	if c.Visit != "" && c.Visit != w.last.Visit {
		w.visited = now
	}
	w.last = c
	told := w.checks >= failedChecks && now.Sub(w.began) >= minNotice
	gone := now.Sub(w.checked) >= unchecked
	return (told || gone) && now.Sub(w.visited) >= quietTime
}
