package localcloud

import (
	"context"
	"sync"
)

// rolls tracks the groups of a stack that are changed at the same time. All of them wait for a healthy stack. If one
// group fails, the stack may never become healthy, so rolls cancels the other waits. The zero value is ready to use.
type rolls struct {
	mu     sync.Mutex
	groups int // in progress
	ctx    context.Context
	fail   context.CancelCauseFunc
}

// begin returns a context for waits. Call end with the error of the group. If it is not nil, it cancels the contexts of
// the other groups, with reason as the cause.
func (r *rolls) begin(ctx context.Context) (waits context.Context, end func(reason error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups == 0 {
		r.ctx, r.fail = context.WithCancelCause(context.Background())
	}
	r.groups++
	waits, cancel := context.WithCancelCause(ctx)
	all, fail := r.ctx, r.fail
	context.AfterFunc(all, func() { cancel(context.Cause(all)) })
	return waits, func(reason error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		cancel(nil)
		r.groups--
		if reason != nil || r.groups == 0 {
			fail(reason)
		}
	}
}
