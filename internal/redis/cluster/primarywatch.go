package cluster

import (
	"cmp"
	"context"
	"time"

	"devctl/internal/redis"
)

// Redis declares a primary failed after two seconds of silence, also if it only runs a slow command. So replicas may not
// stand for election by default. Their nodes allow it when they find the primary gone. The other primaries still vote.

// pardonTime is how long the members may still call a primary failed that responds again. Redis takes two node timeouts.
const pardonTime = 8 * time.Second

// primaryWatch is what the node of a replica knows about its primary.
type primaryWatch struct {
	suspects redis.Suspects
	address  string
	asked    time.Time
	silent   time.Time // since when it has not responded; zero while it does
	busy     time.Time // when it was last silent without being gone
	gone     bool
	// idle is for how long it has been busy since its last response, up to the limit. It took no writes in that time.
	idle time.Duration
}

// ask returns the primary's replication offset, if it responds.
func (w *primaryWatch) ask(ctx context.Context, primary *redis.Client, now time.Time) (offset int64, responds bool) {
	if w.address != primary.Address() || now.Sub(w.asked) >= recent { // or this machine hung
		*w = primaryWatch{suspects: w.suspects, address: primary.Address(), asked: now}
	}
	passed := now.Sub(w.asked)
	w.asked = now

	if w.silent.IsZero() || w.suspects.Presence(w.address) != redis.Gone { // otherwise it would only wait
		if replies, err := primary.Do(ctx, redis.Command{"INFO", "replication"}); err == nil {
			w.silent = time.Time{}
			w.gone = false
			w.idle = 0
			return redis.ParseInfo(replies[0]).Number("master_repl_offset"), true
		}
	}

	w.silent = cmp.Or(w.silent, now)
	w.gone = w.suspects.Presence(w.address) == redis.Gone
	if !w.gone {
		w.busy = now
		w.idle = min(w.idle+passed, redis.BusyLimit+recent)
	}
	return 0, false
}

// mayBeReplaced reports whether the primary has lost the right to its role. missed means that the members miss it.
func (w *primaryWatch) mayBeReplaced(missed bool, now time.Time) bool {
	if w.silent.IsZero() { // only the bus between the members can be broken
		return missed && now.Sub(w.busy) > pardonTime
	}
	return w.gone || now.Sub(w.silent) >= redis.BusyLimit
}
