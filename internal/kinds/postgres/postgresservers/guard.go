package postgresservers

import (
	"context"
	"slices"
	"sync"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/etcd/leased"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// guardPause is the longest time between two rounds of guard.
const guardPause = 5 * time.Second

// guard looks for lost primaries until ctx ends.
func (k keeper) guard(ctx context.Context, etcd leased.Keys) {
	for pause := time.Second; backoff.Sleep(ctx, pause) == nil; {
		servers, err := synchronous(ctx, etcd)
		if err != nil {
			continue // the status reports a member of etcd that is down
		}
		pauses, errs := make([]time.Duration, len(servers)), make([]error, len(servers))
		var steps sync.WaitGroup
		for i, s := range servers {
			takeover := postgres.Takeover{Admin: s.admin(), Etcd: etcd, Log: k.Log}
			steps.Go(func() { pauses[i], errs[i] = takeover.Step(ctx) })
		}
		steps.Wait()
		for i, s := range servers {
			if errs[i] != nil && ctx.Err() == nil {
				k.Log.Warn("cannot check a PostgreSQL primary, retrying", "server", s.Name, "error", errs[i])
			}
		}
		pause = slices.Min(append(pauses, guardPause))
	}
}

// synchronous returns the servers whose commits wait for a replica.
func synchronous(ctx context.Context, etcd leased.Keys) ([]Server, error) {
	stored, err := etcd.Peek(ctx, Key.String())
	if err != nil {
		return nil, err
	}
	values := kind.Values{}
	if err := Key.Decode(values, stored.Value); err != nil {
		return nil, err
	}
	other := func(s Server) bool { return s.Deleted || s.Async || len(s.Copies) < 2 }
	return slices.DeleteFunc(Key.In(values).All, other), nil
}
