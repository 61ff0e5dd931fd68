package redisservers

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

// batch is how many changes share one write.
const batch = 32

// serverChanges are the changes of the Redis servers that a controller has not stored yet.
type serverChanges struct {
	storing sync.Mutex
	mu      sync.Mutex
	waiting []*serverChange
}

type serverChange struct {
	apply func(*List) error
	done  bool
	err   error // its result
}

// changeServers changes the Redis servers. All of them are in one key, so requests that wait at the same time share one write. An
// error from apply refuses only this change.
func (k *keeper) changeServers(ctx context.Context, apply func(*List) error) error {
	q := &k.serving
	own := &serverChange{apply: apply}
	q.mu.Lock()
	q.waiting = append(q.waiting, own)
	q.mu.Unlock()

	q.storing.Lock()
	defer q.storing.Unlock()
	for !own.done { // another request may have stored it
		q.mu.Lock()
		changes := q.waiting[:min(batch, len(q.waiting))]
		q.waiting = q.waiting[len(changes):]
		q.mu.Unlock()
		k.storeServers(context.WithoutCancel(ctx), changes)
	}
	return own.err
}

func (k *keeper) storeServers(ctx context.Context, changes []*serverChange) {
	err := Key.Change(ctx, k.Store, func(all *List) {
		for _, change := range changes {
			changed := *all
			changed.All = slices.Clone(all.All)
			changed.Gone = slices.Clone(all.Gone)
			if change.err = change.apply(&changed); change.err == nil {
				*all = changed
			}
		}
	})
	if err != nil {
		err = k.Unavailable(ctx, err)
	}
	for _, change := range changes {
		change.done = true
		change.err = cmp.Or(err, change.err)
	}
}
