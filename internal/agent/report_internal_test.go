package agent

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// woken reports whether the board has requested a heartbeat.
func woken(b *board) bool {
	select {
	case <-b.wake:
		return true
	default:
		return false
	}
}

func TestBoardWakesForWhatMatters(t *testing.T) {
	t.Parallel()
	b := newBoard(nil)
	report := b.reporter()
	for _, step := range []struct {
		name   string
		change func()
		want   bool
	}{
		{"a report", func() { report(kind.Report{}) }, false},
		{"a report with news", func() { report(kind.Report{News: true}) }, true},
		{"unit", func() { b.setUnits(nil, nil, []api.UnitStatus{{Name: "a"}}, nil) }, true},
		{"same unit", func() { b.setUnits(nil, nil, []api.UnitStatus{{Name: "a"}}, nil) }, false},
		{"unit of the machine", func() { b.setUnits(nil, []api.UnitStatus{{Name: "b"}}, []api.UnitStatus{{Name: "a"}}, nil) }, true},
	} {
		step.change()
		if got := woken(b); got != step.want {
			t.Errorf("%s: asks for a heartbeat: %v, want %v", step.name, got, step.want)
		}
	}
}

func TestPace(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*board)
		want   time.Duration
	}{
		{"nothing moves", func(*board) {}, lookInterval},
		{"a unit starts", func(b *board) { b.setUnits(nil, nil, []api.UnitStatus{{Active: "activating"}}, nil) }, hurryInterval},
		{"a unit failed", func(b *board) { b.setUnits(nil, nil, []api.UnitStatus{{Active: "failed"}}, nil) }, lookInterval},
		{"a service moves", func(b *board) { b.reporter()(kind.Report{Moves: true}); b.reporter()(kind.Report{}) }, hurryInterval},
		{"it rests", func(b *board) { r := b.reporter(); r(kind.Report{Moves: true}); r(kind.Report{}) }, lookInterval},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			b := newBoard(nil)
			tc.change(b)
			if got := b.pace(); got != tc.want {
				t.Errorf("looks again after %v, want %v", got, tc.want)
			}
		})
	}
}

func TestRecord(t *testing.T) {
	t.Parallel()
	b := newBoard(nil)
	b.setUnits(nil, []api.UnitStatus{{Name: "devctl-agent.service"}}, []api.UnitStatus{{Name: "redis-1.service", Hash: "h"}}, nil)
	b.reporter()(kind.Report{Fill: func(r *api.NodeRecord) { r.Redis = []api.RedisInstance{{Shard: 1}} }})
	b.reporter()(kind.Report{Fill: func(r *api.NodeRecord) { r.HoldsEndpoint = true }})
	want := api.NodeRecord{
		Stack: "local", Name: "data-1", Role: api.RoleData, Zone: "a", Address: "198.18.0.101",
		ID: "0123", LastHeartbeat: time.Unix(1, 0).UTC(), Memory: 1,
	}
	got := want
	b.record(&got)
	want.Units = []api.UnitStatus{{Name: "devctl-agent.service"}, {Name: "redis-1.service", Hash: "h"}}
	want.Redis, want.HoldsEndpoint = []api.RedisInstance{{Shard: 1}}, true
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("record (-want +got):\n%s", d)
	}
}
