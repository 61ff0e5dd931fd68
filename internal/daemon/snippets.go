package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/systemctl"
	"devctl/internal/clouds/servers/install"
	"devctl/units"
)

const (
	// snippetsSteady is how long the units of snippets must stay up. Most broken programs exit sooner.
	snippetsSteady = 10 * time.Second
	// snippetsTimeout is how long they have until then. A local node must be ready within three minutes.
	snippetsTimeout = 2 * time.Minute
	// maxSnippetRestarts is how often one of them may restart meanwhile.
	maxSnippetRestarts = 2
)

// checkSnippets waits until the units of the snippets have started and stayed up. If one fails, it prints that unit's
// log, so that a roll can show it.
func checkSnippets(ctx context.Context, _ getter, _ *slog.Logger) error {
	list, err := os.ReadFile(units.SnippetUnitsFile)
	if err != nil {
		return fmt.Errorf("read the units of the snippets: %w", err)
	}

	trial := newSnippetTrial(time.Now())
	for {
		states, err := systemctl.Show(ctx, install.This.Output, strings.Fields(string(list)))
		if err != nil {
			return err
		}
		passed, failure := trial.judge(states, time.Now())
		if passed {
			return nil
		}
		if failure != nil {
			printLog(ctx, failure.unit)
			return failure
		}
		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// printLog prints the last lines of a unit's log, without the repeats of its restarts.
func printLog(ctx context.Context, unit string) {
	// Without them, the error still names the unit.
	log, _ := install.This.Output(ctx, "journalctl", "--boot", "--lines=12", "--output=cat", "--quiet", "--unit="+unit)
	lines := strings.Split(log, "\n")
	for i, line := range lines {
		if !slices.Contains(lines[i+1:], line) {
			fmt.Println(line)
		}
	}
}

// snippetFailure names a unit of a snippet that does not work.
type snippetFailure struct{ unit, how string }

func (f *snippetFailure) Error() string { return f.unit + " of a Butane snippet " + f.how }

// snippetTrial follows the units of the snippets from their start.
type snippetTrial struct {
	began, steadySince time.Time
	first, last        map[string]systemctl.Unit
}

func newSnippetTrial(now time.Time) *snippetTrial { return &snippetTrial{began: now, steadySince: now} }

// judge takes the next states. Without a result, the trial continues.
func (t *snippetTrial) judge(states map[string]systemctl.Unit, now time.Time) (passed bool, failure *snippetFailure) {
	if t.first == nil {
		t.first = states
		t.last = states
	}

	for _, name := range slices.Sorted(maps.Keys(states)) {
		u := states[name]
		switch {
		case u.ActiveState == "failed":
			return false, &snippetFailure{name, "has failed"}
		case u.Exists() && u.LoadState != "loaded":
			return false, &snippetFailure{name, "is not a valid unit"}
		case u.Restarts-t.first[name].Restarts > maxSnippetRestarts:
			return false, &snippetFailure{name, "keeps restarting"}
		case !isUnsteady(u, t.last[name]):
		case now.Sub(t.began) > snippetsTimeout:
			return false, &snippetFailure{name, fmt.Sprintf("has not started within %s", snippetsTimeout)}
		default:
			t.steadySince = now
		}
	}

	t.last = states
	return now.Sub(t.steadySince) >= snippetsSteady, nil
}

// isUnsteady reports whether a unit starts or restarts. One that a timer or a socket has started may take its time.
func isUnsteady(u, before systemctl.Unit) bool {
	starts := u.ActiveState == "activating" || u.HasJob
	return starts && u.StartsAtBoot() || u.SubState == "auto-restart" || u.Restarts != before.Restarts
}
