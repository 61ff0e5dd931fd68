package cluster

import (
	"errors"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestDivert lets a primary fail the check of load balancers. It must pass again afterwards, also if the caller was killed.
func TestDivert(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".1")
	s.start()
	check := func() error {
		_, err := redis.Info(t.Context(), s.address, redis.Credentials{User: api.RedisUserCheck, Password: password(api.SecretRedisCheck)})
		return err
	}
	for _, killed := range []bool{false, true} {
		var restore func()
		poll.Until(t, "it fails the check", func() error {
			restore = divert(t.Context(), adminCreds, s.address)
			if err := check(); err == nil || !strings.Contains(err.Error(), "NOPERM") {
				return errors.Join(errors.New("it is not refused"), err)
			}
			return nil
		})
		poll.Until(t, "it passes the check", func() (err error) {
			if killed {
				_, err = s.monitor()
			} else {
				restore()
			}
			return errors.Join(err, check())
		})
	}
}
