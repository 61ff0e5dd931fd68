package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/units"
)

const (
	// secondRestart is how long a unit waits after its second failure. The delay then doubles with every failure, up to
	// lastRestart.
	secondRestart, lastRestart = time.Second, 30 * time.Second
	// steady is how long a unit has to run so that its next failure counts as the first one again.
	steady = 10 * time.Second
	// noticeTime is how long a unit must stay down so that its agent sees the failure, and reports its log.
	noticeTime = 2 * time.Second

	endedTimeout = 5 * time.Second

	dropIns = "/run/systemd/system"
)

// restartDelay returns how long systemd has to wait before it restarts a unit that has failed:
//
//   - restarts is how often systemd has restarted the unit by itself since it was last started on request.
//   - ran is how long the unit ran.
//   - last is the delay before that run.
func restartDelay(restarts uint32, ran, last time.Duration) time.Duration {
	if restarts == 0 || ran >= steady {
		return units.FirstRestart
	}
	return min(max(2*last, secondRestart), lastRestart)
}

// noticeDelay keeps an instance that has crashed soon after its start down until its agent has noticed. A new version without a check
// would otherwise seem to work.
func noticeDelay(unit string, ran time.Duration) time.Duration {
	if units.IsFromCompose(unit) && ran < steady {
		return noticeTime
	}
	return 0
}

// ended runs when a unit has stopped, before systemd restarts it. A unit that keeps failing gets longer and longer
// delays.
//
// systemd 252 supports only one fixed delay. So ended writes the delay to a drop-in of the unit and makes systemd read
// it. You can still start the unit at once by hand, because systemd does the waiting. A unit that starts well the first
// time never runs this code.
func ended(ctx context.Context, unit string, get getter, log *slog.Logger) error {
	succeeded := get("SERVICE_RESULT") == "success" // it was asked to stop, or it exits by itself now and then
	if succeeded && !units.IsFromCompose(unit) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, endedTimeout)
	defer cancel()
	systemd, err := dbus.NewSystemdConnectionContext(ctx)
	if err != nil {
		return fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()
	properties, err := systemd.GetAllPropertiesContext(ctx, unit)
	if err != nil {
		return fmt.Errorf("ask systemd for %s: %w", unit, err)
	}
	restarts, known := properties["NRestarts"].(uint32)
	wait, alsoKnown := properties["RestartUSec"].(uint64)
	started, andKnown := properties["InactiveExitTimestampMonotonic"].(uint64)
	if !known || !alsoKnown || !andKnown {
		return fmt.Errorf("ask systemd for %s: it does not report the next start", unit)
	}
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return fmt.Errorf("read the clock: %w", err)
	}
	last := time.Duration(wait) * time.Microsecond
	ran := time.Duration(now.Nano()) - time.Duration(started)*time.Microsecond
	ofService := units.IsFromCompose(unit) || units.IsRun(unit)
	if ofService {
		if err := noteEnd(ctx, systemd, endOf(unit, ran, get, properties), log); err != nil {
			log.Warn("cannot note why the program has ended", "error", err)
		}
	}
	if succeeded {
		return nil
	}
	attempts := attemptsOf(properties)
	if attempts > 0 && restarts+1 >= attempts {
		return reconfigure(ctx, systemd, unit, giveUp)
	}
	delay := max(restartDelay(restarts, ran, last), noticeDelay(unit, ran))
	if attempts > 0 {
		delay = max(delay, noticeTime)
	}
	if delay > units.FirstRestart && !ofService {
		log.Warn("failed soon after its start", "ran", ran.Round(time.Millisecond), "starts again in", delay)
	}
	if delay == last {
		return nil
	}
	return reconfigure(ctx, systemd, unit, func(dir string) error { return writeRestartDelay(dir, delay) })
}

// attemptsOf returns how often a unit with these properties may start, or 0 if there is no limit. systemd 252 cannot
// enforce that: each reload resets its count of starts. Its count of restarts survives.
func attemptsOf(properties map[string]any) uint32 {
	if interval, _ := properties["StartLimitIntervalUSec"].(uint64); interval != math.MaxUint64 {
		return 0
	}
	attempts, _ := properties["StartLimitBurst"].(uint32)
	return attempts
}

// giveUp ends the restarts of a unit, in its folder of drop-ins.
func giveUp(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("end the restarts: %w", err)
	}
	const text = "# Written when the unit had used all attempts.\n[Service]\nRestart=no\n"
	return atomicfile.Write(filepath.Join(dir, "restart.conf"), []byte(text), 0o644)
}

// reconfigure changes the drop-ins of a unit, and lets systemd read them.
func reconfigure(ctx context.Context, systemd *dbus.Conn, unit string, write func(dir string) error) error {
	forgetDelays(dropIns, units.Dir)
	if err := write(filepath.Join(dropIns, unit+".d")); err != nil {
		return err
	}
	if err := systemd.ReloadContext(ctx); err != nil {
		return fmt.Errorf("reload systemd: %w", err)
	}
	return nil
}

// forgetDelays removes the drop-ins of instances whose unit files are gone. Each run of a task has another name.
func forgetDelays(dropIns, unitDir string) {
	dirs, _ := filepath.Glob(filepath.Join(dropIns, api.InstancePrefix+"*.service.d")) // only a wrong pattern fails
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(unitDir, strings.TrimSuffix(filepath.Base(dir), ".d"))); errors.Is(err, fs.ErrNotExist) {
			_ = os.RemoveAll(dir) // or the next time
		}
	}
}

// writeRestartDelay writes the delay to a unit's folder of drop-ins. The first delay is set in the unit itself.
func writeRestartDelay(dir string, delay time.Duration) error {
	file := filepath.Join(dir, "restart.conf")
	if delay == units.FirstRestart {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("set the delay of restarts: %w", err)
		}
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("set the delay of restarts: %w", err)
	}
	text := fmt.Sprintf("# Written when the unit failed again and again. What runs for %s starts at once again the next time.\n[Service]\nRestartSec=%dms\n",
		steady, delay.Milliseconds())
	return atomicfile.Write(file, []byte(text), 0o644)
}
