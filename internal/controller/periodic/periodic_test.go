package periodic

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestLongGone(t *testing.T) {
	t.Parallel()
	const grace = 60
	absences := map[string]int{}
	for look := range grace {
		absent := []string{"worker-0aaaaaaa", "worker-0bbbbbbb"}
		if look == grace/2 {
			absent = absent[:1] // the other one is found once
		}
		got := LongGone(absent, absences, func(string) int { return grace })
		if want := look == grace-1; want != (len(got) == 1) || want && got[0] != "worker-0aaaaaaa" {
			t.Errorf("after look %d %v are long gone", look+1, got)
		}
	}
}

func TestEachFailureIsLogged(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	results := []error{io.EOF, io.EOF, nil, io.EOF, io.ErrClosedPipe}
	job := Job{Goal: "work", Interval: time.Millisecond, Check: func(context.Context) (err error) {
		if len(results) == 0 {
			cancel()
			return ctx.Err()
		}
		err, results = results[0], results[1:]
		return err
	}}
	var log strings.Builder
	err := job.Run(ctx, slog.New(slog.NewTextHandler(&log, nil)))
	if !errors.Is(err, context.Canceled) || strings.Count(log.String(), "cannot work, retrying") != 4 {
		t.Errorf("it ends with %v, after:\n%s", err, &log)
	}
}
