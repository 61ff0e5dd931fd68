package loopwatch

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/failures"
	"devctl/units"
)

// failFor lets a loop fail every ten seconds until now, while etcd accepts heartbeats or not.
func (w *Watch) failFor(length time.Duration, unit, message string, beats bool) {
	end := time.Now()
	for now := end.Add(-length); !now.After(end); now = now.Add(10 * time.Second) {
		if beats {
			w.Beaten(now)
		}
		w.tracker.Add(unit, failures.Failure{Message: message, Text: "old"}, now)
	}
}

func TestFailuresReachTheAgent(t *testing.T) {
	t.Parallel()
	w := &Watch{Socket: Socket(filepath.Join(t.TempDir(), "s")), Log: slog.New(slog.DiscardHandler)}
	if err := os.WriteFile(string(w.Socket), nil, 0o600); err != nil { // left by the last agent
		t.Fatal(err)
	}
	ignored := []string{"", "app-web-1.service", units.RunName("nightly", "1")}
	w.failFor(6*time.Minute, units.ControllerName, "cannot write", true)
	for _, unit := range ignored {
		w.failFor(6*time.Minute, unit, "cannot write", false)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	go func() { _ = w.Run(ctx) }()

	texts := map[string]string{}
	for tick := time.Tick(10 * time.Millisecond); texts[units.ControllerName] != "new" && ctx.Err() == nil; <-tick {
		for _, unit := range append(ignored, units.ControllerName) {
			w.Socket.send(note{Unit: unit, Failure: failures.Failure{Message: "cannot write", Text: "new"}})
		}
		for _, loop := range w.Failing(time.Now()) {
			texts[loop.Unit] = loop.Text
		}
	}
	for unit, text := range texts {
		if (text == "new") != (unit == units.ControllerName) || len(texts) != 4 {
			t.Errorf("the latest failures are %q", texts)
		}
	}
}

func TestLostQuorumExplainsFailures(t *testing.T) {
	t.Parallel()
	var w Watch
	w.Beaten(time.Now().Add(-time.Hour))
	w.failFor(time.Hour, units.AgentName, "etcd watch failed", false)

	first := w.Failing(time.Now())
	w.Beaten(time.Now())
	if second := w.Failing(time.Now()); len(first)+len(second) > 0 {
		t.Errorf("the first heartbeats have %v and %v", first, second)
	}
}

func TestHeartbeatStaysSmall(t *testing.T) {
	t.Parallel()
	var w Watch
	for i := range 20 {
		w.failFor(6*time.Minute, units.AgentName, fmt.Sprint("loop ", i), i == 0)
	}
	if got := w.Failing(time.Now()); len(got) != api.MaxFailingLoops {
		t.Errorf("got %v", got)
	}
}

func TestUnitOf(t *testing.T) {
	t.Parallel()
	for cgroups, want := range map[string]string{
		"0::/system.slice/devctl-agent.service\n":                   "devctl-agent.service",
		"0::/docker.service/1f/app.slice/app-web-1.service/runtime": "app-web-1.service",
		"0::/user.slice/user-0.slice/session-1.scope\n":             "",
	} {
		if got := unitOf(cgroups); got != want {
			t.Errorf("%q has the unit %q, want %q", cgroups, got, want)
		}
	}
}
