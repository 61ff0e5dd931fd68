package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/redis"
)

const (
	// yieldLook is how long Yield waits between two checks. A takeover takes milliseconds.
	yieldLook = 50 * time.Millisecond
	// yieldAgain is the time after which Yield asks a replica again. Redis gives up a takeover without votes after twice
	// that time.
	yieldAgain = 2500 * time.Millisecond
	// redirectTime is how long an old primary redirects its clients before it stops. go-redis waits up to 512 ms between
	// two tries.
	redirectTime = 600 * time.Millisecond
	// redirectLimit ends the wait for redirects, because the new primary may have failed.
	redirectLimit = 4 * time.Second
)

// Yield lets a replica take over from the member at address (host:port) before that member stops. The other members do
// not have to detect a failure first, and no write is lost. Yield returns the address of the new primary once the old
// one has redirected its clients. It returns "" if the member has no slots to hand over. While a replica runs, Yield
// retries until ctx ends: that replica may have just started.
func Yield(ctx context.Context, address string, creds redis.Credentials) (heir string, err error) {
	own := redis.NewClient(address, creds)
	defer own.Close()
	var asked time.Time
	for {
		o, err := observe(ctx, own)
		switch {
		case slow(err):
		case err != nil:
			return "", fmt.Errorf("read the status of %s: %w", address, err)
		case !o.owns() && heir == "":
			return "", nil
		case !o.owns():
			awaitRedirects(ctx, own)
			return heir, nil
		case time.Since(asked) > yieldAgain:
			var replica string
			if replica, err = takeOver(ctx, o, creds); replica != "" {
				heir = replica
				asked = time.Now()
			}
		}
		if errors.Is(err, errNoReplica) || backoff.Sleep(ctx, yieldLook) != nil {
			return "", fmt.Errorf("hand over the slots of %s: %w", address, cmp.Or(err, fmt.Errorf("%s has not taken over in time", heir)))
		}
	}
}

// awaitRedirects waits until an old primary has redirected its clients for redirectTime. Many clients only learn of
// the new primary in this way. A late message can make the member forget the new owner of its slots until the next
// ping, and it answers CLUSTERDOWN meanwhile.
func awaitRedirects(ctx context.Context, old *redis.Client) {
	ctx, cancel := context.WithTimeout(ctx, redirectLimit)
	defer cancel()
	since := time.Now()
	for time.Since(since) < redirectTime && backoff.Sleep(ctx, yieldLook) == nil {
		o, err := observe(ctx, old)
		if redirects := err == nil && o.knowsSlots(o.self.primaryID); !redirects {
			since = time.Now()
		}
	}
}

// errNoReplica means that there is nothing to wait for.
var errNoReplica = errors.New("none of its replicas runs")

// slow reports whether a member did not answer in time.
func slow(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// takeOver asks the replica that is the least behind to take over, and returns its address.
func takeOver(ctx context.Context, primary observation, creds redis.Credentials) (string, error) {
	type candidate struct {
		*redis.Client
		offset int64
	}

	var candidates []candidate
	whyNot := errNoReplica
	for _, n := range primary.nodes {
		if n.primaryID != primary.self.id || n.address == "" { // one that counts as failing may just be back
			continue
		}
		client := redis.NewClient(n.address, creds)
		defer client.Close()
		seen, err := observe(ctx, client)
		switch {
		case err == nil && seen.linkUp && seen.open:
			candidates = append(candidates, candidate{client, seen.offset})
		case err == nil, errors.As(err, new(redis.ReplyError)), slow(err) && !n.failing:
			whyNot = errors.New("it has no replica in sync")
		}
	}
	if len(candidates) == 0 {
		return "", whyNot
	}

	best := slices.MaxFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.offset, b.offset) })
	if primary.self.host != "" {
		restore := divert(ctx, creds, primary.self.address)
		defer restore()
	}
	_, err := best.Do(ctx, redis.Command{"CLUSTER", "FAILOVER"})
	return best.Address(), err
}
