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
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/agent/healthcheck"
	"devctl/internal/agent/readiness"
	"devctl/internal/base/child"
	"devctl/units"
)

const (
	endedTimeout = 5 * time.Second

	dropIns = "/run/systemd/system"
)

// ended runs when a unit has stopped, before systemd restarts it. A unit that keeps failing gets longer and longer
// delays.
//
// ended writes the delays to a drop-in of the unit, and makes systemd read it if it has changed. You can still start the
// unit at once by hand, because systemd does the waiting. A unit that starts well the first time never runs this code.
func ended(ctx context.Context, unit string, get getter, log *slog.Logger) error {
	if api.IsInstance(unit) && get("EXIT_CODE") == "killed" {
		defer removeKilled(ctx, unit)
	}

	succeeded := get("SERVICE_RESULT") == "success" // it was asked to stop, or it exits by itself now and then
	if succeeded && !units.IsFromCompose(unit) {
		return nil
	}
	failedChecks := healthcheck.OfNode.End(unit)

	ctx, cancel := context.WithTimeout(ctx, endedTimeout)
	defer cancel()
	systemd, err := dbus.NewSystemdConnectionContext(ctx)
	if err != nil {
		return fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()
	requested, err := stopsOnRequest(ctx, systemd, unit)
	if err != nil {
		log.Warn("counting the end as a failure", "error", err)
	}
	if requested { // many programs answer a signal with an exit code
		return errors.Join(noteStop(endOf(unit, 0, get, nil)), readiness.OfNode.Forget(unit))
	}
	properties, err := systemd.GetAllPropertiesContext(ctx, unit)
	if err != nil {
		return fmt.Errorf("ask systemd for %s: %w", unit, err)
	}
	restarts, known := properties["NRestarts"].(uint32)
	started, alsoKnown := properties["InactiveExitTimestampMonotonic"].(uint64)
	if !known || !alsoKnown {
		return fmt.Errorf("ask systemd for %s: it does not report the next start", unit)
	}
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return fmt.Errorf("read the clock: %w", err)
	}
	ran := time.Duration(now.Nano()) - time.Duration(started)*time.Microsecond
	ofService := units.IsFromCompose(unit) || units.IsRun(unit)
	end := endOf(unit, ran, get, properties)
	end.failedChecks = failedChecks
	if err := noteEnd(end, ofService); err != nil {
		log.Warn("cannot note why the program has ended", "error", err)
	}

	dir, attempts := filepath.Join(dropIns, unit+".d"), attemptsOf(properties)
	_, hasSteps := properties["RestartSteps"]
	var changed bool
	if attempts > 0 && restarts+1 >= attempts {
		changed, err = setRestart(dir, "Restart=no\n")
	} else {
		changed, err = planRestart(dir, failure{unit: unit, ran: ran, exited: succeeded, restarts: restarts, limited: attempts > 0, hasSteps: hasSteps})
	}
	if restarts > 0 && ran < steady && !ofService {
		log.Warn("failed soon after its start", "ran", ran.Round(time.Millisecond))
	}
	forgetDelays(dropIns, units.Dir)
	if err != nil || !changed {
		return err
	}
	// systemd finishes a reload even if this process no longer waits for it.
	if err := systemd.ReloadContext(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("reload systemd: %w", err)
	}
	return nil
}

// removeKilled makes a first attempt to remove a container whose monitor was killed too. podman 5 fails then, and only
// notes that the container has ended. So the unit's own attempt would leave it behind, and it would hold its volumes.
func removeKilled(ctx context.Context, unit string) {
	remove := units.RemoveInstance(strings.TrimSuffix(unit, ".service"))
	_ = child.Run(ctx, remove[0], remove[1:]...)
}

func stopsOnRequest(ctx context.Context, systemd *dbus.Conn, unit string) (bool, error) {
	listed, err := systemd.ListUnitsByNamesContext(ctx, []string{unit})
	if err != nil {
		return false, fmt.Errorf("ask systemd for the job of %s: %w", unit, err)
	}
	return slices.ContainsFunc(listed, func(u dbus.UnitStatus) bool { return u.JobType == "stop" || u.JobType == "restart" }), nil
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

// forgetDelays removes the drop-ins of instances whose unit files are gone. Each run of a task has another name.
func forgetDelays(dropIns, unitDir string) {
	dirs, _ := filepath.Glob(filepath.Join(dropIns, api.InstancePrefix+"*.service.d")) // only a wrong pattern fails
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(unitDir, strings.TrimSuffix(filepath.Base(dir), ".d"))); errors.Is(err, fs.ErrNotExist) {
			_ = os.RemoveAll(dir) // or the next time
		}
	}
}
