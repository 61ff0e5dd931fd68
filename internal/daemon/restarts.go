package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/units"
)

const (
	// steady is how long a unit has to run so that its end does not count as a failed start.
	steady = 10 * time.Second
	// recovered is how long it has to run so that its earlier failed starts no longer count. It is longer than steady,
	// because on a slow machine a failed start takes sometimes more and sometimes less than that.
	recovered = time.Minute
	// noticeTime is how long a unit must stay down so that its agent sees the failure, and reports its log.
	noticeTime = 2 * time.Second
	// lastRestart is the longest delay.
	lastRestart = 30 * time.Second

	restartFile = "restart.conf"
)

// failure is an end of a unit that systemd answers with a restart.
type failure struct {
	unit     string
	ran      time.Duration
	exited   bool   // with code 0, which is only a failure after a short run
	restarts uint32 // by systemd, since the unit was last started on request
	limited  bool   // the unit has a number of attempts
	hasSteps bool   // systemd knows RestartSteps=, from version 254
}

// streak returns how many restarts in a row have failed. before is the number without this failure. slowed means that
// the unit already has a longer delay.
func (f failure) streak(before uint32, slowed bool) uint32 {
	enough := steady
	if slowed && !f.exited {
		enough = recovered
	}
	if f.restarts == 0 || f.ran >= enough {
		return 0
	}
	return before + 1
}

// restartSettings returns the lines of a drop-in that delay the next start, or "" for the unit's own delay. Each change
// costs a reload of systemd, which takes seconds on a slow machine. So they change at most three times in a streak.
func (f failure) restartSettings(streak uint32) string {
	first := time.Second
	// A new version without a check would seem to work if the agent missed its crash.
	if units.IsFromCompose(f.unit) || f.limited {
		first = noticeTime
	}
	mustBeNoticed := f.limited || (units.IsFromCompose(f.unit) && f.ran < steady)
	delay := lastRestart
	switch {
	case streak == 0 && !mustBeNoticed:
		return ""
	case f.hasSteps && f.restarts <= streak+1: // systemd chooses the step by all restarts, also those of long ago
		return fmt.Sprintf("RestartSec=%s\nRestartSteps=5\nRestartMaxDelaySec=%s\n", first, lastRestart)
	case streak <= 3:
		delay = first
	case streak <= 6:
		delay = 8 * time.Second
	}
	return fmt.Sprintf("RestartSec=%s\n", delay)
}

// planRestart sets the next delay in a unit's folder of drop-ins. It reports whether systemd has to read them again.
func planRestart(dir string, f failure) (changed bool, _ error) {
	counter := filepath.Join(dir, "streak") // systemd only reads *.conf
	text, _ := os.ReadFile(counter)         // there is none before the first failure
	before, _ := strconv.ParseUint(string(text), 10, 32)
	_, missing := os.Stat(filepath.Join(dir, restartFile))
	streak := f.streak(uint32(before), missing == nil)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(counter, fmt.Append(nil, streak), 0o644)); err != nil {
		return false, fmt.Errorf("count the failures: %w", err)
	}
	return setRestart(dir, f.restartSettings(streak))
}

// setRestart writes settings to a unit's folder of drop-ins, and reports whether they are new.
func setRestart(dir, settings string) (changed bool, err error) {
	file, text := filepath.Join(dir, restartFile), ""
	if settings != "" {
		text = "# Written by devctld ended, because the unit has failed.\n[Service]\n" + settings
	}
	before, err := os.ReadFile(file)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
	case string(before) == text:
		return false, nil
	case text == "":
		err = os.Remove(file)
	default:
		err = errors.Join(os.MkdirAll(dir, 0o755), atomicfile.Write(file, []byte(text), 0o644))
	}
	if err != nil {
		return false, fmt.Errorf("set the delay of restarts: %w", err)
	}
	return true, nil
}
