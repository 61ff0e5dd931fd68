package cluster

import (
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
)

// Behind the endpoint, all ports of a shard lead to its primary. One that has handed over would redirect its clients
// to itself, until the load balancers notice the change. So it first fails their check. They close its connections, and let new
// ones wait for the next primary.

const (
	// noticeTime is how long load balancers need for two failed checks.
	noticeTime = 900 * time.Millisecond
	// divertLimit is the time after which a member's node lets it pass the check again.
	divertLimit = 5 * time.Second
)

// allowChecks lets a member pass or fail the checks of load balancers.
func allowChecks(allow bool) redis.Command {
	rule := "-info"
	if allow {
		rule = "+info"
	}
	return redis.Command{"ACL", "SETUSER", api.RedisUserCheck, rule}
}

// divert takes the clients away from primaries that are about to hand over. Call restore after their replicas were asked to take
// over: it waits for that. Errors do not matter. A handover also works with clients, and endDiversion repairs what is left.
func divert(ctx context.Context, creds redis.Credentials, primaries ...string) (restore func()) {
	if len(primaries) == 0 {
		return func() {}
	}
	allow := func(ctx context.Context, allow bool) {
		for _, address := range primaries {
			_, _ = redis.Once(ctx, address, creds, allowChecks(allow))
		}
	}
	allow(ctx, false)
	_ = backoff.Sleep(ctx, noticeTime)
	return func() {
		waiting, cancel := context.WithTimeout(ctx, yieldAgain)
		defer cancel()
		leads := func(address string) bool {
			info, err := redis.Info(waiting, address, creds)
			return err == nil && info["role"] == "master"
		}
		for slices.ContainsFunc(primaries, leads) && backoff.Sleep(waiting, yieldLook) == nil {
		}
		allow(context.WithoutCancel(ctx), true)
	}
}

// handingOver returns the primaries behind the endpoint that hand over in these steps.
func handingOver(steps []step, seen map[string]observation) []string {
	var out []string
	for _, s := range steps {
		if replica := seen[s.address]; slices.Equal(s.command, redis.Command{"CLUSTER", "FAILOVER"}) && replica.self.host != "" {
			out = append(out, replica.primary())
		}
	}
	return out
}

// endDiversion lets the member pass the checks again if the process that called divert has not done so.
func (l *Local) endDiversion(ctx context.Context, c *redis.Client, now time.Time) error {
	replies, err := c.Do(ctx, redis.Command{"ACL", "DRYRUN", api.RedisUserCheck, "INFO"})
	switch {
	case err != nil:
	case replies[0] == "OK":
		l.checked = now
	case now.Sub(l.checked) > divertLimit:
		_, err = c.Do(ctx, allowChecks(true))
	}
	return err
}
