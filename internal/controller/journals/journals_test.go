package journals

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
)

func describe(l api.JournalLine) string {
	if l.Problem != "" {
		return l.Node + ": " + l.Problem
	}
	return fmt.Sprint(l.Node, " ", l.Time.Format(time.TimeOnly), " ", l.Text)
}

func TestOneNodeFails(t *testing.T) {
	t.Parallel()
	m := Merge{Open: func(_ context.Context, req api.LogsRequest) (io.ReadCloser, error) {
		if req.Node == "b" {
			return nil, errors.New("refused")
		}
		return io.NopCloser(strings.NewReader("2026-01-31T09:00:00+0100 a web[1]: one\nx two\n2026-01-31T08:00:05+00:00 a web[1]: three")), nil
	}}
	var got []string
	for line := range m.Lines(t.Context(), []string{"a", "b"}) {
		got = append(got, describe(line))
	}
	slices.Sort(got)
	if want := []string{"a 08:00:00 web[1]: one", "a 08:00:00 x two", "a 08:00:05 web[1]: three", "b: refused"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFollow follows an instance through a restart of its agent, and the loss of its node. No reader may outlast the stream.
func TestFollow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var nodes atomic.Pointer[[]string]
		nodes.Store(&[]string{"a"})
		m := Merge{Request: api.LogsRequest{Follow: true}, Pause: time.Second}
		m.Nodes = func(context.Context) ([]string, []string, error) { return *nodes.Load(), *nodes.Load(), nil }
		m.Open = func(ctx context.Context, req api.LogsRequest) (io.ReadCloser, error) {
			if req.Since.IsZero() {
				return io.NopCloser(strings.NewReader("2026-01-31T08:00:00Z node old\n")), nil
			}
			r, w := io.Pipe()
			go fmt.Fprintln(w, req.Since.Format(time.RFC3339), "node new")
			context.AfterFunc(ctx, func() { _ = r.Close() })
			return r, nil
		}
		lines := m.Lines(t.Context(), []string{"a"})
		expect := func(all ...string) {
			t.Helper()
			for _, want := range all {
				if got := describe(<-lines); got != want {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
		}
		expect("a 08:00:00 old", "a: its agent has ended the stream", "a 08:00:01 new")
		nodes.Store(&[]string{"b"})
		expect("a: it sends no heartbeats", "b 08:00:00 old")
	})
}
