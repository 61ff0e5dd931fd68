package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/redis"
)

// rounds is how often one Reconcile observes and acts at most. Some steps can follow as soon as the previous ones are
// done.
const rounds = 4

const (
	// roundsTime is the time after which no further round starts.
	roundsTime = 3 * time.Second
	// fresh is the maximum age of a picture when its steps are sent. A stopped controller may have a successor after 3.3
	// s: its lease lasts 5 s and is renewed every 1.7 s.
	fresh = 3 * time.Second
)

// Reconcile brings the members closer to one complete cluster. It forms the cluster from blank members, adds new
// members as replicas of their shard, and forgets replaced members. It does what is possible now and returns. Call it
// again to continue, and soon while the state is forming. Calls must not overlap.
//
// It returns the status afterwards, and one sentence for each thing that it did. A member that does not respond is not
// an error but a problem in the status. An error says which step failed. The other steps were still done.
//
// Before each round of steps it calls confirm, which fails if the caller may no longer act. A process that was stopped
// after it had observed the members observes them again first.
func (k *Keeper) Reconcile(
	ctx context.Context, spec api.RedisSpec, members []Member, creds redis.Credentials, confirm func(context.Context) error,
) (api.RedisStatus, []string, error) {
	clients := map[string]*redis.Client{} // by address
	for _, m := range members {
		if clients[m.Address] == nil {
			c := redis.NewClient(m.Address, creds)
			defer c.Close()
			clients[m.Address] = c
		}
	}

	var done []string
	var lastSteps []step
	started := time.Now()
	for round := range rounds {
		observedAt := time.Now()
		seen, silent := k.observeAll(ctx, clients)
		if err := ctx.Err(); err != nil {
			return api.RedisStatus{}, done, fmt.Errorf("observe the Redis Cluster: %w", err)
		}

		now := time.Now()
		p := k.look(spec, members, seen, silent, now)
		steps := k.due(p, p.plan(), now)
		// The last steps need time to take effect, and in a large cluster every round takes long.
		if len(steps) == 0 || reflect.DeepEqual(steps, lastSteps) || round > 0 && time.Since(started) > roundsTime {
			return p.status(), done, nil
		}

		if err := confirm(ctx); err != nil {
			return p.status(), done, fmt.Errorf("confirm that this controller leads: %w", err)
		}
		lastSteps = steps
		targets := handingOver(steps, seen)
		restore := divert(ctx, creds, targets...)
		reasons, err := execute(ctx, clients, steps, observedAt.Add(fresh))
		if time.Since(observedAt) > fresh {
			lastSteps = nil // some may not have been sent
		}
		restore()

		for _, reason := range reasons {
			if !slices.Contains(done, reason) {
				done = append(done, reason)
			}
		}
		if err != nil {
			return p.status(), done, err
		}
	}

	seen, silent := k.observeAll(ctx, clients)
	return k.look(spec, members, seen, silent, time.Now()).status(), done, nil
}

// look draws the picture and adds what the keeper remembers.
func (k *Keeper) look(spec api.RedisSpec, members []Member, seen map[string]observation, silent map[string]error, now time.Time) *picture {
	p := draw(spec, members, seen, silent)
	k.note(p, now)
	p.moved = k.trackMoves(p, now)
	p.past = k.recall(p, now)
	return p
}

// errBusy marks a member that does not respond, although its process and its node work.
var errBusy = errors.New("it is busy with a slow command, or frozen")

// observeAll also finds out which of the silent members are only busy.
func (k *Keeper) observeAll(ctx context.Context, clients map[string]*redis.Client) (seen map[string]observation, silent map[string]error) {
	seen, silent = observeAll(ctx, clients)
	for address, err := range silent {
		if redis.RunsScript(err) || slow(err) && k.suspects.Presence(address) == redis.Busy {
			silent[address] = fmt.Errorf("%w: %w", errBusy, err)
		}
	}
	return seen, silent
}

// observeAll asks all members at the same time. Each member is in exactly one of the results.
func observeAll(ctx context.Context, clients map[string]*redis.Client) (seen map[string]observation, silent map[string]error) {
	var (
		mu    sync.Mutex
		group sync.WaitGroup
	)
	seen = map[string]observation{}
	silent = map[string]error{}
	for address, c := range clients {
		group.Go(func() {
			o, err := observe(ctx, c)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent[address] = err
			} else {
				seen[address] = o
			}
		})
	}
	group.Wait()
	return seen, silent
}

// errUnsent marks a step that was not sent, because its member does not respond or the deadline has passed.
var errUnsent = errors.New("not sent")

// execute sends the steps and returns the reasons of those that succeeded, each once. A failed step does not stop the
// others. No step is sent after the deadline.
//
// Consecutive steps with the same command do not depend on each other. All members get theirs at the same time, because
// a large cluster would take minutes otherwise.
func execute(ctx context.Context, clients map[string]*redis.Client, steps []step, deadline time.Time) ([]string, error) {
	errs := make([]error, len(steps))
	for first := 0; first < len(steps); {
		byAddress := map[string][]int{} // indexes of steps
		end := first
		for ; end < len(steps) && steps[end].kind() == steps[first].kind(); end++ {
			address := steps[end].address
			byAddress[address] = append(byAddress[address], end)
			errs[end] = errUnsent
		}

		var group sync.WaitGroup
		for address, indexes := range byAddress {
			group.Go(func() {
				for _, i := range indexes {
					if time.Now().After(deadline) {
						return
					}
					_, errs[i] = clients[address].Do(ctx, steps[i].command)
					if errs[i] != nil && !errors.As(errs[i], new(redis.ReplyError)) {
						return // the next one would time out as well
					}
				}
			})
		}
		group.Wait()
		first = end
	}

	var done []string
	var failed []error
	for i, s := range steps {
		switch {
		case errs[i] == nil && s.reason != "" && !slices.Contains(done, s.reason):
			done = append(done, s.reason)
		case errs[i] != nil && errs[i] != errUnsent:
			purpose := cmp.Or(s.reason, "update the other members")
			failed = append(failed, fmt.Errorf("%s: %s on %s: %w", purpose, strings.Join(s.command, " "), s.address, errs[i]))
		}
	}
	return done, errors.Join(failed...)
}

// kind returns what the step's command does, without its arguments.
func (s step) kind() string { return strings.Join(s.command[:min(2, len(s.command))], " ") }
