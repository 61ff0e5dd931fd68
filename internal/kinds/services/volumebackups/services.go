package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/base/systemctl"
	"devctl/units"
)

// services pauses and restarts the users of volumes.
type services struct {
	output func(ctx context.Context, name string, args ...string) (string, error)
	// owedFile is units.OwedFile.
	owedFile string
}

// show returns the units of the users. A new version that starts first is a user too, even if the controller did not know it yet.
func (s services) show(ctx context.Context, users []user) (all []systemctl.Unit, err error) {
	for _, u := range users {
		text, err := s.output(ctx, "systemctl", "show", "--property=Id,MainPID,ControlPID", u.Unit, units.VersionsOf(u.Unit))
		if err != nil {
			return nil, fmt.Errorf("find the processes of %s: %w", u.Unit, err)
		}
		all = append(all, systemctl.ParseShow(text)...)
	}
	return all, nil
}

// running returns the main process of each user that has one, by unit.
func (s services) running(ctx context.Context, users []user) (map[string]string, error) {
	all, err := s.show(ctx, users)
	out := map[string]string{}
	for _, unit := range all {
		if unit.MainPID != "0" {
			out[unit.ID] = unit.MainPID
		}
	}
	return out, err
}

// unitNames returns the sorted names of units.
func unitNames(all []systemctl.Unit) []string {
	return lists.Union(lists.Map(all, func(u systemctl.Unit) string { return u.ID }))
}

// fences matches the fence of each singleton. It must continue during a pause, or systemd kills the unit.
const fences = "^" + api.Daemon + " fence "

// paused calls do while those users wait that can write and have no command. The caller has locked the file lock.
func (s services) paused(ctx context.Context, lock string, users []user, do func() error) error {
	users = lists.Filter(users, user.isPaused)
	if err := s.delayStarts(ctx, lock, users); err != nil {
		return err
	}
	all, err := s.show(ctx, users)
	if err != nil {
		return err
	}

	names := unitNames(lists.Filter(all, func(u systemctl.Unit) bool { return u.MainPID != "0" || u.ControlPID != "0" }))
	begun := time.Now()
	defer func() {
		for _, name := range names {
			logFor(name, journal.PriInfo, fmt.Sprintf("devctl: the pause for a backup took %.2fs", time.Since(begun).Seconds()))
		}
	}()

	return s.owing(ctx, []string{"kill", "--signal=CONT"}, names, func() error {
		for _, name := range names {
			logFor(name, journal.PriInfo, "devctl: paused for a backup of its volumes")
			if _, err := s.output(ctx, "systemctl", "kill", "--signal=STOP", name); err != nil {
				return err
			}
			_, _ = s.output(ctx, "pkill", "-CONT", "-f", fences+name) // it fails if there is none
		}

		before, err := s.running(ctx, users)
		if err != nil {
			return err
		}
		if err := do(); err != nil {
			return err
		}
		after, err := s.running(ctx, users)
		if err == nil && !maps.Equal(before, after) {
			err = errors.New("a service started or stopped during the copy")
		}
		return err
	})
}

// logFor adds a line to the log of a unit.
func logFor(unit string, priority journal.Priority, line string) {
	fields := map[string]string{"SYSLOG_IDENTIFIER": strings.TrimSuffix(unit, ".service"), "OBJECT_SYSTEMD_UNIT": unit}
	_ = journal.Send(line, priority, fields) // a backup does not depend on it
}

// delayStarts keeps systemd from restarting users while the file lock is locked. It orders them after a unit that waits
// for the lock, so their own time limits do not run yet.
func (s services) delayStarts(ctx context.Context, lock string, users []user) error {
	all, err := s.show(ctx, users)
	if err != nil || len(all) == 0 {
		return err
	}
	_, err = s.output(ctx, "systemd-run", "--quiet", "--collect", "--no-block", "--service-type=oneshot",
		"--description=Wait for the backup of a volume", "--property=Before="+strings.Join(unitNames(all), " "),
		"flock", "--shared", lock, "true")
	if err != nil {
		return fmt.Errorf("delay the restarts of services: %w", err)
	}
	return nil
}

// restartAfter calls do, restarts the users that run, and waits until new containers have replaced theirs.
func (s services) restartAfter(ctx context.Context, users []user, do func() error) error {
	before, err := s.running(ctx, users)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(before))
	for _, u := range users {
		if before[u.Unit] == "" && !units.IsRun(u.Unit) { // it may be about to start
			names = append(names, u.Unit)
		}
	}
	if err := s.owing(ctx, []string{"try-restart", "--no-block"}, names, do); err != nil {
		return err
	}
	for {
		now, err := s.running(ctx, users)
		if err != nil {
			return err
		}
		isOld := func(unit string) bool { return now[unit] != "" && now[unit] == before[unit] }
		if !slices.ContainsFunc(names, isOld) {
			return s.awaitStart(ctx, slices.Sorted(maps.Keys(before)))
		}
		if err := backoff.Sleep(ctx, 300*time.Millisecond); err != nil {
			return err
		}
	}
}

// stopFor calls do while the users are stopped. The caller has locked the file lock, and they start when it unlocks that.
func (s services) stopFor(ctx context.Context, lock string, users []user, do func() error) (stopped []string, err error) {
	if err := s.delayStarts(ctx, lock, users); err != nil {
		return nil, err
	}
	running, err := s.running(ctx, users)
	if err != nil {
		return nil, err
	}

	stopped = slices.Sorted(maps.Keys(running))
	return stopped, s.owing(ctx, []string{"start", "--no-block"}, stopped, func() error {
		if len(stopped) > 0 {
			if _, err := s.output(ctx, "systemctl", append([]string{"stop"}, stopped...)...); err != nil {
				return fmt.Errorf("stop the services: %w", err)
			}
		}
		return do()
	})
}

func (s services) awaitStart(ctx context.Context, names []string) error {
	if _, err := s.output(ctx, "sh", append([]string{"-c", awaitScript, "sh"}, names...)...); err != nil {
		return fmt.Errorf("wait until the services have started: %w", err)
	}
	return nil
}

// awaitScript waits until those of the units in the shell's arguments that are starting have a container. It gives up
// without an error after 30 seconds: the data is in place, even if a service cannot start with it.
const awaitScript = `end=$(($(date +%s) + 30))
starts() { [ "$(systemctl is-active "$1")" = activating ] || [ -n "$(systemctl show --property=Job --value "$1")" ]; }
runs() { [ "$(podman container inspect --format '{{.State.Running}}' "${1%.service}" 2>/dev/null)" = true ]; }
for unit; do
	while starts "$unit" && ! runs "$unit" && [ "$(date +%s)" -lt $end ]; do sleep 0.3; done
done`

// owing calls do, and then a command of systemctl for some units. If this process is killed, its unit runs that command.
func (s services) owing(ctx context.Context, command, names []string, do func() error) error {
	if len(names) == 0 {
		return do()
	}
	args := slices.Concat(command, names)
	if err := os.WriteFile(s.owedFile, []byte(strings.Join(args, " ")), 0o600); err != nil {
		return fmt.Errorf("note what the services still need: %w", err)
	}
	failed := do()
	if _, err := s.output(context.WithoutCancel(ctx), "systemctl", args...); err != nil {
		return errors.Join(failed, err)
	}
	return errors.Join(failed, os.Remove(s.owedFile))
}
