package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"devctl/test/poll"
)

func init() { logging.Disable() } // these tests expect failed connections, so do not log them

// client returns a standard cluster client that only knows the virtual IP. It waits half a second for a node, and
// retries up to four times. options can change that.
func (s *stack) client(t *testing.T, options ...func(*redis.ClusterOptions)) *redis.ClusterClient {
	t.Helper()
	o := s.outputs(t)
	settings := &redis.ClusterOptions{
		Addrs:         []string{net.JoinHostPort(o.Redis.Address, strconv.Itoa(o.Redis.Port))},
		Username:      o.Redis.Username,
		Password:      o.Redis.Password,
		DialTimeout:   500 * time.Millisecond,
		DialerRetries: 1,
		ReadTimeout:   500 * time.Millisecond,
		MaxRedirects:  4,
	}
	for _, change := range options {
		change(settings)
	}
	c := redis.NewClusterClient(settings)
	t.Cleanup(func() { c.Close() })
	return c
}

// patient makes a client report every error instead of retrying. Its long timeouts keep it from mistaking a busy
// machine for a dead one.
func patient(o *redis.ClusterOptions) {
	o.MaxRedirects, o.DialTimeout, o.ReadTimeout = -1, time.Minute, time.Minute
}

// persistent makes a client outlast a failover that a busy machine causes. A wrong password or certificate is still an error.
func persistent(o *redis.ClusterOptions) {
	o.MaxRedirects, o.DialTimeout, o.ReadTimeout = 20, time.Minute, time.Minute
}

// advised follows docs/guides/clients.md. After a handover, a member of Redis may answer CLUSTERDOWN for a second. Up
// to 0.3.0, an old primary may stop in that time, and so without a redirect.
func advised(o *redis.ClusterOptions) {
	o.ClusterStateReloadInterval = 200 * time.Millisecond
	o.MinRetryBackoff, o.MaxRetryBackoff = 250*time.Millisecond, 500*time.Millisecond
}

// withTLS makes a client trust the stack.
func (s *stack) withTLS(t *testing.T) func(*redis.ClusterOptions) {
	return func(o *redis.ClusterOptions) { o.TLSConfig = s.trust(t) }
}

// strict returns a patient client that knows the shards. Only for this, it needs the endpoint, which may move on a busy machine.
func (s *stack) strict(t *testing.T) *redis.ClusterClient {
	t.Helper()
	c := s.client(t, patient)
	poll.Until(t, "the client knows the shards", func() error { return errorOf(c.MasterForKey(t.Context(), "any")) })
	return c
}

// traffic repeats an operation until it is stopped, and records the results.
type traffic struct {
	name string
	end  func()

	mu     sync.Mutex
	served int
	errs   []error
	last   time.Time     // when the last operation succeeded
	pause  time.Duration // the longest time between two successes, including failed operations
	paused time.Time     // when that pause ended
}

// clock is the format of times in a test's log.
const clock = "15:04:05.000"

// pace returns the time between two operations of a client. Fast clients take much of the processors that the stacks need.
func pace() time.Duration {
	if soaking() {
		return 5 * time.Millisecond
	}
	return 50 * time.Millisecond
}

// startTraffic calls op with 0, 1, … until the traffic is stopped or the test ends.
func startTraffic(t *testing.T, name string, op func(ctx context.Context, i int) error) *traffic {
	t.Helper()
	w := &traffic{name: name, last: time.Now()}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	w.end = sync.OnceFunc(func() {
		cancel()
		<-ended
		w.took(nil)
		note(t, "%s: %d operations, %d errors, the longest pause %v (until %s)", name, w.served, len(w.errs),
			w.pause.Round(time.Millisecond), w.paused.Format(clock))
	})
	t.Cleanup(w.end)
	go func() {
		defer close(ended)
		tick := time.NewTicker(pace())
		defer tick.Stop()
		said := ""
		for i := 0; i == 0 || ctx.Err() == nil; i++ {
			err := op(context.WithoutCancel(ctx), i)
			w.took(err)
			if err != nil && err.Error() != said { // log a repeated error only once
				said = err.Error()
				note(t, "%s at %s: %v", name, time.Now().Format(clock), err)
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	}()
	return w
}

// took records the result of an operation.
func (w *traffic) took(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.errs = append(w.errs, err)
		return
	}
	w.served++
	now := time.Now()
	if pause := now.Sub(w.last); pause > w.pause {
		w.pause, w.paused = pause, now
	}
	w.last = now
}

// count returns how many operations have succeeded and how many have failed.
func (w *traffic) count() (served, failed int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.served, len(w.errs)
}

// more waits until n more operations have succeeded.
func (w *traffic) more(t *testing.T, n int) {
	t.Helper()
	begun, _ := w.count()
	poll.Until(t, w.name+" is served", func() error {
		if served, _ := w.count(); served-begun < n {
			return fmt.Errorf("only %d times", served-begun)
		}
		return nil
	})
}

// stop stops the traffic and checks that an operation succeeded. It sets no limit for pauses, because the machine may be busy.
func (w *traffic) stop(t *testing.T) {
	t.Helper()
	w.end()
	if w.served == 0 {
		t.Errorf("%s was never served", w.name)
	}
}

// faultless stops the traffic and checks that it had no errors.
func (w *traffic) faultless(t *testing.T) {
	t.Helper()
	w.stop(t)
	if len(w.errs) > 0 {
		t.Errorf("%s had %d errors, the first: %v", w.name, len(w.errs), w.errs[0])
	}
}

// setting returns an operation that writes a new key each time.
func setting(c *redis.ClusterClient, prefix string) func(context.Context, int) error {
	return func(ctx context.Context, i int) error { return c.Set(ctx, fmt.Sprint(prefix, i), i, 0).Err() }
}

// settingAndGetting returns an operation that writes a new key each time and reads it back.
func settingAndGetting(c *redis.ClusterClient, prefix string) func(context.Context, int) error {
	set := setting(c, prefix)
	return func(ctx context.Context, i int) error {
		if err := set(ctx, i); err != nil {
			return err
		}
		got, err := c.Get(ctx, fmt.Sprint(prefix, i)).Int()
		if err == nil && got != i {
			err = fmt.Errorf("%s%d is %d", prefix, i, got)
		}
		return err
	}
}

// ledger writes keys and records those that a replica confirmed (WAIT 1). These must never be lost.
type ledger struct {
	c         *redis.ClusterClient
	prefix    string
	confirmed []int // read it only after the traffic has stopped
}

// set writes a new key.
func (l *ledger) set(ctx context.Context, i int) error {
	_, confirmed, err := replace(ctx, l.c, fmt.Sprint(l.prefix, i), i)
	if confirmed {
		l.confirmed = append(l.confirmed, i)
	}
	return err
}

// replace writes a value to a key. It returns the value before, or 0, and whether a replica has confirmed the new one.
func replace(ctx context.Context, c *redis.ClusterClient, key string, value int) (before int, confirmed bool, err error) {
	primary, err := c.MasterForKey(ctx, key)
	if err != nil {
		return 0, false, err
	}
	var was *redis.StringCmd
	var copies *redis.Cmd
	_, err = primary.Pipelined(ctx, func(p redis.Pipeliner) error { // WAIT needs the same connection
		was = p.GetRange(ctx, key, 0, -1) // "" if the key does not exist
		p.Set(ctx, key, value, 0)
		copies = p.Do(ctx, "WAIT", 1, 100)
		return nil
	})
	if err != nil {
		c.ReloadState(ctx) // the primary may have changed
		return 0, false, err
	}
	before, _ = strconv.Atoi(was.Val())
	n, _ := copies.Int()
	return before, n > 0, nil
}

// check checks that every confirmed key still exists.
func (l *ledger) check(t *testing.T) {
	t.Helper()
	lost := 0
	for _, i := range l.confirmed {
		if got := get(t, l.c, fmt.Sprint(l.prefix, i)); got != strconv.Itoa(i) {
			lost++
			note(t, "%s%d is %q", l.prefix, i, got)
		}
	}
	if lost > 0 || len(l.confirmed) == 0 {
		t.Errorf("%d of %d confirmed writes are lost", lost, len(l.confirmed))
	}
	note(t, "%s: %d confirmed writes, %d lost", l.prefix, len(l.confirmed), lost)
}

// shardKey returns a key prefix that belongs to the shard of the primary at the address.
func shardKey(t *testing.T, c *redis.ClusterClient, name, address string) (prefix string) {
	t.Helper()
	poll.Until(t, "a key belongs to "+address, func() error {
		for n := range 1000 {
			prefix = fmt.Sprintf("%s{%d}-", name, n)
			if primary, err := c.MasterForKey(t.Context(), prefix); err != nil || primary.Options().Addr == address {
				return err
			}
		}
		c.ReloadState(t.Context())
		return errors.New("it is not a primary")
	})
	return prefix
}
