package localcloud

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

// turns limits how many nodes do the first part of their boot at once. That part only needs the processor, so more
// nodes than processors would make all of them slower.
//
// Main nodes come first, because the others wait for their quorum. Data nodes are next, because their services take
// longest to start. The zero value is ready to use.
type turns struct {
	mu      sync.Mutex
	taken   int
	waiting []*turn // in the order of arrival
}

// turn is the turn of one node. It ends at the first call of done.
type turn struct {
	role api.Role
	come chan struct{} // closed when the turn starts
	over bool
	of   *turns
}

// bootOrder is the order in which roles get their turns.
var bootOrder = []api.Role{api.RoleMain, api.RoleData, api.RoleWorker}

// places returns how many nodes may have a turn at once. There is one more than processors, because a node sometimes
// waits for the disk.
func places() int { return runtime.NumCPU() + 1 }

// gather is how long other nodes wait for the main nodes to arrive. The groups of a stack start within milliseconds, in
// any order.
const gather = 100 * time.Millisecond

// take waits for the turn of a node.
func (t *turns) take(ctx context.Context, role api.Role) (*turn, error) {
	if role != bootOrder[0] {
		if backoff.Sleep(ctx, gather) != nil {
			return nil, ctx.Err()
		}
	}
	mine := &turn{role: role, come: make(chan struct{}), of: t}
	t.mu.Lock()
	t.waiting = append(t.waiting, mine)
	t.next()
	t.mu.Unlock()
	select {
	case <-mine.come:
		return mine, nil
	case <-ctx.Done():
		mine.done()
		return nil, ctx.Err()
	}
}

// next gives free places to waiting nodes. The caller holds the lock.
func (t *turns) next() {
	for t.taken < places() && len(t.waiting) > 0 {
		first := slices.MinFunc(t.waiting, func(a, b *turn) int {
			return slices.Index(bootOrder, a.role) - slices.Index(bootOrder, b.role)
		})
		t.waiting = slices.DeleteFunc(t.waiting, func(w *turn) bool { return w == first })
		t.taken++
		close(first.come)
	}
}

// done ends the turn, or the wait for it. It may be called more than once.
func (u *turn) done() {
	t := u.of
	t.mu.Lock()
	defer t.mu.Unlock()
	if u.over {
		return
	}
	u.over = true
	select {
	case <-u.come:
		t.taken--
	default:
		t.waiting = slices.DeleteFunc(t.waiting, func(w *turn) bool { return w == u })
	}
	t.next()
}
