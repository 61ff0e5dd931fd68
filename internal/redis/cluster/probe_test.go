package cluster

import (
	"errors"
	"testing"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestProbe checks that only a Redis that hangs is silent.
func TestProbe(t *testing.T) {
	t.Parallel()
	host := program.Loopback() + ".1"
	s := newServer(t, t.TempDir(), api.RedisSpec{Shards: 3, MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", host)
	s.start()
	probe := redis.Probe(host, api.RedisPort(1))
	answers := func() error {
		if probe.Silent(t.Context()) {
			return errors.New("it is silent")
		}
		return nil
	}
	poll.Until(t, "it answers", answers)
	s.signal("STOP")
	poll.Until(t, "it is silent while it hangs", func() error {
		if answers() == nil {
			return errors.New("it answers")
		}
		return nil
	})
	s.signal("CONT")
	poll.Until(t, "it answers again", answers)
}
