package failures_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
)

// daemon is a logger with its journal, and the tracker that gets its failures.
type daemon struct {
	*slog.Logger
	journal strings.Builder
	tracker failures.Tracker
}

func newDaemon() *daemon {
	d := &daemon{}
	report := func(f failures.Failure) { d.tracker.Add("a.service", f, time.Now()) }
	d.Logger = slog.New(failures.NewHandler(slog.NewTextHandler(&d.journal, nil), report))
	return d
}

func (d *daemon) failing() []failures.Loop { return d.tracker.Failing(time.Now()) }

// repeat calls log and pauses, until the time is over. It returns when a loop was first reported, or 0.
func (d *daemon) repeat(length time.Duration, pause func() time.Duration, log func()) (reported time.Duration) {
	for start := time.Now(); ; time.Sleep(pause()) {
		log()
		if reported == 0 && len(d.failing()) > 0 {
			reported = time.Since(start)
		}
		if time.Since(start) >= length {
			return reported
		}
	}
}

// inTurn returns the pauses one after another, and then starts again.
func inTurn(pauses ...time.Duration) func() time.Duration {
	at := -1
	return func() time.Duration {
		at++
		return pauses[at%len(pauses)]
	}
}

func backingOff(limit time.Duration) func() time.Duration {
	retry := backoff.Backoff{Max: limit, Random: rand.New(rand.NewPCG(1, 2)).Float64}
	return retry.Next
}

var errDenied = errors.New("read-only file system")

func TestRhythms(t *testing.T) {
	t.Parallel()
	const second, minute = time.Second, time.Minute
	halfAMinute := slices.Repeat([]time.Duration{second}, 30)
	for name, c := range map[string]struct {
		pause      func() time.Duration
		reportedBy time.Duration // 0 for never
		endedBy    time.Duration
	}{
		"each second":                  {inTurn(second), 5*minute + 10*second, 51 * second},
		"a backoff to 5 seconds":       {backingOff(5 * second), 5*minute + 15*second, minute},
		"a backoff to a minute":        {backingOff(minute), 7 * minute, 151 * second},
		"each minute":                  {inTurn(minute), 5 * minute, 151 * second},
		"three servers each minute":    {inTurn(0, second, minute), 6 * minute, 153 * second},
		"each five minutes":            {inTurn(5 * minute), 20 * minute, 11 * minute},
		"each hour":                    {pause: inTurn(time.Hour)},
		"short outages":                {pause: inTurn(append(halfAMinute, 3*minute)...)},
		"short outages, long apart":    {pause: inTurn(append(halfAMinute, 12*minute)...)},
		"single failures now and then": {pause: inTurn(minute, 9*minute, 2*minute, 14*minute)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDaemon()
				reported := d.repeat(6*time.Hour, c.pause, func() { d.Warn("cannot write, retrying", "error", errDenied) })
				if c.reportedBy == 0 && reported == 0 {
					return
				}
				if reported < failures.Lasting || reported > c.reportedBy || len(d.failing()) != 1 {
					t.Errorf("it was reported after %s, and at the end the loops are %v", reported, d.failing())
				}

				time.Sleep(c.endedBy)
				if got := d.failing(); len(got) > 0 {
					t.Errorf("%s after the last failure, the loops are %v", c.endedBy, got)
				}
			})
		})
	}
}

func TestWhatCounts(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ü", 1000)
	for name, c := range map[string]struct {
		log  func(*slog.Logger)
		want string // a part of the text; empty if it does not count
	}{
		"attributes": {
			func(l *slog.Logger) { l.With("node", "a").Error("cannot ask", "server", "shop", "error", errDenied) },
			"cannot ask (node a, server shop): read-only file system",
		},
		"another error each time": {
			func(l *slog.Logger) { l.Warn("cannot ask", "error", fmt.Errorf("port %d", time.Now().Unix())) },
			"cannot ask: port ",
		},
		"secrets in URLs": {
			func(l *slog.Logger) { l.Warn("cannot ask", "error", "https://me:hunter2@a.test/?X-Amz-Signature=abc") },
			"cannot ask: https://me:[secret]@a.test/?X-Amz-Signature=[secret]",
		},
		"a long error": {
			func(l *slog.Logger) { l.Warn("cannot ask", "error", errors.Join(errors.New(long), errDenied)) },
			"ü read-only file system",
		},
		"no error":             {log: func(l *slog.Logger) { l.Warn("restarting it", "error", nil) }},
		"no warning":           {log: func(l *slog.Logger) { l.Info("it has ended", "error", errDenied) }},
		"a condition":          {log: func(l *slog.Logger) { l.Warn("cannot ask", "error", errDenied, failures.HasCondition) }},
		"a logger of requests": {log: func(l *slog.Logger) { l.With(failures.OfRequest).Warn("bad login", "error", errDenied) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDaemon()
				d.repeat(6*time.Minute, inTurn(time.Second), func() { c.log(d.Logger) })

				switch got := d.failing(); {
				case c.want == "" && len(got) == 0:
				case c.want == "", len(got) != 1, !strings.Contains(got[0].Text, c.want), len(got[0].Text) > failures.MaxText:
					t.Errorf("the loops are %v, want %q", got, c.want)
				}
			})
		})
	}
}

func TestJournalGetsEachLineOnceInTenSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDaemon()
		d.repeat(time.Minute, inTurn(100*time.Millisecond), func() {
			d.Warn("cannot ask", "server", "a", "error", errDenied)
			d.Warn("cannot ask", "server", "b", "error", errDenied, failures.HasCondition)
		})

		for _, server := range []string{"a", "b"} {
			line := `msg="cannot ask" server=` + server + ` error="read-only file system"` + "\n"
			if got := strings.Count(d.journal.String(), line); got != 7 {
				t.Errorf("server %s has %d lines:\n%s", server, got, &d.journal)
			}
		}
	})
}

func TestManyLoops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDaemon()
		d.repeat(6*time.Minute, inTurn(time.Minute), func() {
			for i := range 1000 {
				d.Warn(fmt.Sprint("loop ", i), "error", errDenied)
			}
		})
		if got := len(d.failing()); got != 200 {
			t.Errorf("it follows %d loops", got)
		}
	})
}
