package readiness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/base/jsonfile"
	"devctl/units"
)

// stableRun is how long an instance must run so that its next crash counts as the first one again.
const stableRun = time.Minute

// Attempt is one start of a unit.
type Attempt struct {
	Invocation string    `json:"invocation"` // systemd's ID for it
	Started    time.Time `json:"started"`
	Ended      time.Time `json:"ended"` // zero while it runs
}

// Crash is an attempt that has ended by itself, although it should not have.
type Crash struct {
	Attempt
	Cause string `json:"cause"` // follows the service's name: "exited with code 1 after 6s"
	Count int    `json:"count"` // of crashes in a row
}

// suspicion is how long the next attempt may still end in the same way.
func (c Crash) suspicion() time.Duration { return 2*c.Ended.Sub(c.Started) + 5*time.Second }

// Crashes is a folder with the last crash of each instance, and the first one of each run. A unit writes it when it
// ends, because it may run again before the agent looks.
type Crashes string

// OfNode is the folder on a node. A reboot empties it.
const OfNode Crashes = "/run/devctl/crashes"

func (c Crashes) file(unit string) string { return filepath.Join(string(c), unit+".json") }

// Crash returns the crash of a unit. Its count is 0 if there was none.
func (c Crashes) Crash(unit string) Crash {
	var crash Crash
	_ = jsonfile.Read(c.file(unit), &crash) // most units have no file
	return crash
}

// Add counts and stores a crash.
func (c Crashes) Add(unit string, attempt Attempt, cause string) error {
	last := c.Crash(unit)
	crash := Crash{Attempt: attempt, Cause: cause, Count: last.Count + 1}
	switch {
	case units.IsRun(unit) && last.Count > 0: // later attempts often fail on what the first one has left
		crash.Attempt = last.Attempt
		crash.Cause = last.Cause
	case attempt.Ended.Sub(attempt.Started) >= stableRun:
		crash.Count = 1
	}
	if err := os.MkdirAll(string(c), 0o700); err != nil {
		return fmt.Errorf("note the crash of %s: %w", unit, err)
	}
	return jsonfile.Write(c.file(unit), crash)
}

// Forget removes the crash of a unit.
func (c Crashes) Forget(unit string) error {
	if err := os.Remove(c.file(unit)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("forget the crash of %s: %w", unit, err)
	}
	return nil
}
