package backups

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestThroughFailover(t *testing.T) {
	t.Parallel()
	noPrimary := errors.New("it has no primary")
	tests := map[string]struct {
		err      error
		lasts    time.Duration
		deadline time.Duration
		want     error
		takes    time.Duration
	}{
		"nothing fails":            {deadline: time.Hour},
		"a switchover":             {err: noPrimary, lasts: 2 * time.Second, deadline: time.Hour, takes: 2 * time.Second},
		"an outage":                {err: noPrimary, lasts: time.Hour, deadline: time.Hour, want: noPrimary, takes: 15 * time.Second},
		"a wait would not help":    {err: Lasting(noPrimary), lasts: time.Hour, deadline: time.Hour, want: noPrimary},
		"a user cancels meanwhile": {err: noPrimary, lasts: time.Hour, deadline: 3500 * time.Millisecond, want: noPrimary, takes: 3500 * time.Millisecond},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), test.deadline)
				defer cancel()
				begun := time.Now()

				err := ThroughFailover(ctx, time.After, func() error {
					if time.Since(begun) < test.lasts {
						return test.err
					}
					return nil
				})
				if took := time.Since(begun); !errors.Is(err, test.want) || took != test.takes {
					t.Errorf("got %v after %s, want %v after %s", err, took, test.want, test.takes)
				}
			})
		})
	}
}
