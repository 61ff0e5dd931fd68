package externalbalancer

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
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

// noticePause is the time between two questions to the proxy.
const noticePause = 250 * time.Millisecond

// Leave fails this server's health port. It returns when the load balancer has noticed, and the open requests have ended.
// It returns at once if no other server could take the visitors.
func Leave(ctx context.Context, c kind.Call) error {
	self, err := c.Node()
	if err != nil {
		return fmt.Errorf("find the address of this server: %w", err)
	}
	return thisProxy.leave(ctx, self.Address, c.Log)
}

func (p proxy) leave(ctx context.Context, address string, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, units.LeaveTime)
	defer cancel()

	if others, _ := p.others(address); !others.anyServes(ctx) {
		return nil
	}

	before, err := p.fail(ctx)
	if err != nil {
		return fmt.Errorf("fail the health port: %w", err)
	}
	if before.Leaving || !before.Serving {
		return nil
	}

	if !p.awaitNotice(ctx) {
		log.Warn("the load balancer still sends visitors, stopping anyway; check it with devctl verify")
	}

	ctx, cancel = context.WithTimeout(ctx, units.LeaveTime-maxNotice)
	defer cancel()
	return p.health.Drain(ctx)
}

// fail lets the health port fail, and returns its state from before. It retries, because a proxy that reloads takes no order.
func (p proxy) fail(ctx context.Context) (before haproxy.HealthState, err error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()

	retry := func(attempt func() error) error {
		for {
			err := attempt()
			if err == nil || backoff.Sleep(ctx, noticePause) != nil {
				return err
			}
		}
	}

	err = retry(func() (err error) {
		before, err = p.health.State(ctx)
		return err
	})
	if err != nil {
		return before, err
	}
	return before, retry(func() error { return p.health.Fail(ctx) })
}

// awaitNotice reports whether the load balancer has stopped using this server in time.
func (p proxy) awaitNotice(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxNotice)
	defer cancel()

	watch := newNoticeWatch(time.Now())
	watch.last, _ = p.health.Contacts(ctx) // checks that have passed must not count; after a reload there are none
	for range backoff.Ticks(ctx, noticePause) {
		contacts, err := p.health.Contacts(ctx) // it fails during a reload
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
