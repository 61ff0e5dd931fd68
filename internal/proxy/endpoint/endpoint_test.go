package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
)

const address = "203.0.113.9"

// fakeCloud has one address, which takes a while to move.
type fakeCloud struct {
	mu      sync.Mutex
	delay   time.Duration // between an accepted move and the arrival of the address
	arrives time.Time     // zero: it is elsewhere
	silent  bool          // the metadata service does not respond
	refuses bool          // the API refuses moves
	lost    bool          // moves are accepted but have no effect
	moves   int
}

func (c *fakeCloud) Move(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.moves++
	if c.refuses {
		return errors.New("UnauthorizedOperation")
	}
	if !c.lost {
		c.arrives = time.Now().Add(c.delay)
	}
	return nil
}

func (c *fakeCloud) Address(context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.silent:
		return "", errors.New("timeout")
	case c.arrives.IsZero() || time.Now().Before(c.arrives):
		return "198.51.100.7", nil // one of the machine's own addresses
	}
	return address, nil
}

func (c *fakeCloud) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCloud) asked() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.moves
}

func TestHold(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		cloud  *fakeCloud
		story  func(c *fakeCloud, check func(what string, held bool, moves int))
		logged string
	}{
		{"it moves", &fakeCloud{delay: 3 * time.Second}, func(_ *fakeCloud, check func(string, bool, int)) {
			check("at once", false, 1)
			time.Sleep(2 * time.Second)
			check("on its way: nobody asks twice", false, 1)
			time.Sleep(2 * time.Second)
			check("arrived", true, 1)
			time.Sleep(time.Hour)
			check("it stays", true, 1)
		}, "this machine holds the address"},
		{"it is here already", &fakeCloud{arrives: time.Unix(1, 0)}, func(_ *fakeCloud, check func(string, bool, int)) {
			check("at once", true, 0)
		}, "this machine holds the address"},
		{"the API refuses for a while", &fakeCloud{refuses: true}, func(c *fakeCloud, check func(string, bool, int)) {
			time.Sleep(20 * time.Second)
			if n := c.asked(); n < 3 || n > 20 {
				t.Errorf("asked %d times in 20 s", n)
			}
			c.change(func() { c.refuses, c.moves = false, 0 })
			time.Sleep(10 * time.Second)
			check("allowed", true, 1)
		}, "UnauthorizedOperation"},
		{"the metadata service says nothing", &fakeCloud{silent: true}, func(c *fakeCloud, check func(string, bool, int)) {
			time.Sleep(time.Minute)
			check("no answer is not elsewhere", false, 0)
			c.change(func() { c.silent = false })
			time.Sleep(10 * time.Second)
			check("answered", true, 1)
			c.change(func() { c.silent = true })
			time.Sleep(time.Minute)
			check("no answer later changes nothing", true, 1)
		}, "timeout"},
		{"a move that comes to nothing", &fakeCloud{lost: true}, func(c *fakeCloud, check func(string, bool, int)) {
			time.Sleep(14 * time.Second)
			check("patience", false, 1)
			c.change(func() { c.lost = false })
			time.Sleep(2 * time.Second)
			check("again", true, 2)
		}, "this machine holds the address"},
		{"somebody takes it away", &fakeCloud{}, func(c *fakeCloud, check func(string, bool, int)) {
			time.Sleep(time.Second)
			check("here", true, 1)
			c.change(func() { c.arrives, c.delay = time.Time{}, time.Second })
			time.Sleep(2 * time.Second)
			check("away", false, 2)
			time.Sleep(2 * time.Second)
			check("back", true, 2)
		}, "the address was moved away"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "run", "endpoint")
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error, 1)
				go func() {
					done <- Keeper{Address: address, Cloud: tc.cloud, File: file, Log: slog.New(slog.NewTextHandler(&log, nil))}.Hold(ctx)
				}()
				tc.story(tc.cloud, func(what string, held bool, moves int) {
					t.Helper()
					synctest.Wait()
					if got := Reported(file) == address; got != held || tc.cloud.asked() != moves {
						t.Errorf("%s: held %v, asked %d times; want %v, %d", what, got, tc.cloud.asked(), held, moves)
					}
				})
				cancel()
				if err := <-done; !errors.Is(err, context.Canceled) {
					t.Errorf("ended with %v", err)
				}
				if Reported(file) != "" {
					t.Error("it still says that this machine holds the address")
				}
				if !strings.Contains(log.String(), tc.logged) || strings.Count(log.String(), "retrying") > 2 {
					t.Errorf("want %q, and every complaint once, in:\n%s", tc.logged, log.String())
				}
			})
		})
	}
}

// elasticCloud is a cloud with one address and several machines. It takes two seconds to move the address.
type elasticCloud struct {
	mu     sync.Mutex
	holder int
	since  time.Time
	moves  int
}

// machine is one machine of an elasticCloud.
type machine struct {
	*elasticCloud
	number int
}

func (m machine) Move(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holder != m.number {
		m.holder, m.since = m.number, time.Now()
		m.moves++
	}
	return nil
}

func (m machine) Address(context.Context) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holder != m.number || time.Since(m.since) < 2*time.Second {
		return "", nil // it has no public address
	}
	return address, nil
}

// TestTwoWantTheAddress lets two load balancers that cannot hear each other both want the address for an hour. One of
// them may stop serving for a while. Or they learn nothing of each other, because one or both have also lost etcd.
func TestTwoWantTheAddress(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		failing int
		cut     []int         // from etcd
		late    time.Duration // delay until the second one claims the address
	}{
		"both serve":                   {},
		"the first fails":              {failing: 1},
		"the second fails":             {failing: 2},
		"both without etcd":            {cut: []int{1, 2}},
		"both without etcd, one later": {cut: []int{1, 2}, late: 90 * time.Second},
		"the first without etcd":       {cut: []int{1}, late: 90 * time.Second},
		"the second without etcd":      {cut: []int{2}, late: 90 * time.Second},
		"the one without etcd fails":   {cut: []int{2}, failing: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := func(number int) string { return filepath.Join(dir, fmt.Sprint(number)) }
			synctest.Test(t, func(t *testing.T) {
				cloud, start := &elasticCloud{}, time.Now()
				dead := func(number int) bool {
					since := time.Since(start)
					return number == tc.failing && since > 20*time.Minute && since < 40*time.Minute
				}
				ctx, cancel := context.WithCancel(t.Context())
				var done sync.WaitGroup
				for number := 1; number <= 2; number++ {
					done.Go(func() {
						k := Keeper{Address: address, Cloud: machine{cloud, number}, File: file(number), Log: slog.New(slog.DiscardHandler)}
						k.Serves = func(context.Context) error {
							if dead(number) {
								return errors.New("connection refused")
							}
							return nil
						}
						heard, said := start.Add(tc.late), "" // other machines hear about changes after a second
						k.Elsewhere = func() bool {
							if time.Since(heard) > time.Second && !slices.Contains(tc.cut, number) {
								heard = time.Now()
								if tc.cut == nil {
									said = Reported(file(3 - number))
								}
							}
							return Rival(said, heard) != ""
						}
						if number == 2 {
							time.Sleep(tc.late)
						}
						_ = k.Hold(ctx)
					})
				}
				outages := 0
				for time.Since(start) < time.Hour {
					time.Sleep(time.Minute)
					synctest.Wait()
					cloud.mu.Lock()
					if cloud.holder == 0 || dead(cloud.holder) || Reported(file(cloud.holder)) == "" {
						outages++
					}
					cloud.mu.Unlock()
				}
				cancel()
				done.Wait()
				if outages > 0 || cloud.moves > 3 {
					t.Errorf("the address moved %d times, and nothing served it in %d of 60 minutes", cloud.moves, outages)
				}
			})
		})
	}
}

// holding counts how often the address is held.
type holding struct {
	mu   sync.Mutex
	now  bool
	ever int
}

func (h *holding) hold(ctx context.Context) error {
	h.mu.Lock()
	h.now = true
	h.ever++
	h.mu.Unlock()
	<-ctx.Done()
	h.mu.Lock()
	h.now = false
	h.mu.Unlock()
	return context.Cause(ctx)
}

func (h *holding) is(t *testing.T, what string, now bool, ever int) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.now != now || h.ever != ever {
		t.Errorf("%s: holds %v, for the %d. time; want %v, %d", what, h.now, h.ever, now, ever)
	}
}

func TestWhileMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var marked bool
		var broken error
		set := func(m bool, err error) {
			mu.Lock()
			marked, broken = m, err
			mu.Unlock()
			time.Sleep(time.Second)
			synctest.Wait()
		}
		var h holding
		done := make(chan error, 1)
		go func() {
			done <- WhileMarked(t.Context(), func() (bool, error) { mu.Lock(); defer mu.Unlock(); return marked, broken }, h.hold)
		}()
		set(false, nil)
		h.is(t, "not marked", false, 0)
		set(true, nil)
		h.is(t, "marked", true, 1)
		set(true, nil)
		h.is(t, "still marked", true, 1)
		set(false, nil)
		h.is(t, "the mark is gone", false, 1)
		set(true, nil)
		h.is(t, "marked again", true, 2)
		set(false, errors.New("no netlink"))
		h.is(t, "nobody can tell", false, 2)
		if err := <-done; err == nil || err.Error() != "no netlink" {
			t.Errorf("ended with %v", err)
		}
	})
}

func TestWhileElected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		dead := errors.New("connection refused")
		var health error = dead
		var turn = make(chan struct{}, 1) // the election: the node that has the turn is elected
		var over context.CancelCauseFunc
		elect := func(ctx context.Context, elected func(context.Context) error) error {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-turn:
			}
			ctx, cancel := context.WithCancelCause(ctx)
			mu.Lock()
			over = cancel
			mu.Unlock()
			return elected(ctx)
		}
		set := func(err error) {
			mu.Lock()
			health = err
			mu.Unlock()
			time.Sleep(5 * time.Second)
			synctest.Wait()
		}
		var h holding
		var log bytes.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- WhileElected(ctx, elect, func(context.Context) error { mu.Lock(); defer mu.Unlock(); return health }, h.hold, slog.New(slog.NewTextHandler(&log, nil)))
		}()
		turn <- struct{}{}
		set(dead)
		h.is(t, "nothing is served", false, 0)
		set(nil)
		h.is(t, "elected", true, 1)
		set(dead)
		h.is(t, "HAProxy died", false, 1)
		set(nil)
		h.is(t, "HAProxy is back, another node is elected", false, 1)
		turn <- struct{}{}
		set(nil)
		h.is(t, "elected again", true, 2)
		over(errors.New("the election's lease is lost"))
		set(nil)
		h.is(t, "the election is over", false, 2)
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
		for _, want := range []string{"connection refused", "this machine's load balancer does not work: connection refused", "the election's lease is lost"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("no %q in:\n%s", want, log.String())
			}
		}
	})
}

// TestOneFailureIsForgiven checks that a machine that stops for a moment keeps the address.
func TestOneFailureIsForgiven(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		answers := []error{nil, errors.New("late"), nil, errors.New("late"), errors.New("dead")}
		asked := 0
		err := watchServing(t.Context(), func(context.Context) error { asked++; return answers[asked-1] })
		if asked != len(answers) || err == nil || !strings.HasSuffix(err.Error(), ": dead") {
			t.Errorf("%v after %d questions", err, asked)
		}
	})
}

func TestFiles(t *testing.T) {
	t.Parallel()
	for platform, want := range map[api.Platform][]api.File{
		facts.AWS: {
			{Path: "/etc/devctl/services/devctl-endpoint.service/endpoint.env", Mode: 0o644,
				Content: "DEVCTL_ENDPOINT=203.0.113.9\nDEVCTL_STATS_PORT=7020\nDEVCTL_ALLOCATION=eipalloc-1\n"},
		},
		facts.DigitalOcean: {
			{Path: "/etc/devctl/services/devctl-endpoint.service/endpoint.env", Mode: 0o644, Content: "DEVCTL_ENDPOINT=203.0.113.9\nDEVCTL_STATS_PORT=7020\n"},
			{Path: "/etc/devctl/services/devctl-endpoint.service/token", Mode: 0o600, Content: "${secret:digitalocean-token}"},
		},
	} {
		got := Files(api.EndpointSpec{Address: address, Platform: platform, Allocation: "eipalloc-1"}, 7020)
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", platform, d)
		}
	}
}
