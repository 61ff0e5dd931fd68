package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// yieldLook is how long Yield waits between two checks. A takeover takes milliseconds.
	yieldLook = 50 * time.Millisecond
	// yieldAgain is the time after which Yield asks a replica again. Redis gives up a takeover without votes after twice
	// that time.
	yieldAgain = 2500 * time.Millisecond
)

// Yield lets a replica take over from the member at address (host:port) before that member stops. The other members do
// not have to detect a failure first, and no write is lost. Yield returns the address of the new primary once the old
// one knows it. It returns "" if the member has no slots to hand over. It retries until ctx ends.
func Yield(ctx context.Context, address string, creds Credentials) (heir string, err error) {
	own := newClient(address, creds)
	defer own.Close()
	var asked time.Time
	for {
		o, err := observe(ctx, own)
		switch {
		case err != nil:
			return "", fmt.Errorf("read the status of %s: %w", address, err)
		case !o.self.primary || len(o.self.slots) == 0:
			return heir, nil
		case time.Since(asked) > yieldAgain:
			asked = time.Now()
			if heir, err = takeOver(ctx, o, creds); err != nil {
				return "", fmt.Errorf("hand over the slots of %s: %w", address, err)
			}
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("hand over the slots of %s to %s: %w", address, heir, ctx.Err())
		case <-time.After(yieldLook):
		}
	}
}

// takeOver asks the replica that is the least behind to take over, and returns its address.
func takeOver(ctx context.Context, primary observation, creds Credentials) (string, error) {
	type candidate struct {
		*client
		offset int64
	}
	var candidates []candidate
	for _, n := range primary.nodes {
		if n.primaryID != primary.self.id || n.failing || n.address == "" {
			continue
		}
		c := newClient(n.address, creds)
		defer c.Close()
		if o, err := observe(ctx, c); err == nil && o.linkUp && o.open {
			candidates = append(candidates, candidate{c, o.offset})
		}
	}
	if len(candidates) == 0 {
		return "", errors.New("it has no replica in sync")
	}
	best := slices.MaxFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.offset, b.offset) })
	if primary.self.host != "" {
		defer divert(ctx, creds, primary.self.address)()
	}
	_, err := best.do(ctx, command{"CLUSTER", "FAILOVER"})
	return best.address, err
}
