package cmdutil

import (
	"context"
	"time"
)

// timeLimit is a context like that of context.WithTimeout, but its clock stops while the user answers a question.
type timeLimit struct {
	context.Context
	ended context.Context
	timer *time.Timer
	end   time.Time
}

func (l *timeLimit) Done() <-chan struct{} { return l.ended.Done() }

func (l *timeLimit) Err() error {
	if context.Cause(l.ended) == context.DeadlineExceeded {
		return context.DeadlineExceeded
	}
	return l.ended.Err()
}

type timeLimitKey struct{}

func withTimeLimit(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ended, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	ctx := &timeLimit{Context: parent, ended: ended, timer: timer, end: time.Now().Add(limit)}
	return context.WithValue(ctx, timeLimitKey{}, ctx), func() {
		timer.Stop()
		cancel(nil)
	}
}

// PauseTimeLimit stops the clock of the time limit in ctx, if it has one.
func PauseTimeLimit(ctx context.Context) (resume func()) {
	l, limited := ctx.Value(timeLimitKey{}).(*timeLimit)
	if !limited || !l.timer.Stop() {
		return func() {}
	}
	left := time.Until(l.end)
	return func() {
		l.end = time.Now().Add(left)
		l.timer.Reset(left)
	}
}
