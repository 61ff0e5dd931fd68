package units

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
)

// runInfix is in the names of all units that run once. No service has an underscore in its name.
const runInfix = "_run-"

// IsRun reports whether a unit runs once and ends by itself.
func IsRun(unit string) bool {
	return strings.HasPrefix(unit, api.InstancePrefix) && strings.Contains(unit, runInfix)
}

// IsFromCompose reports whether a unit is an instance of one of the stack's own services. Runs are not.
func IsFromCompose(unit string) bool { return api.IsInstance(unit) && !strings.Contains(unit, "_") }

// RunName returns the name of the unit of a run, and with the number "*" a pattern for all runs of a service.
func RunName(service, number string) string {
	return api.InstancePrefix + service + runInfix + number + ".service"
}

// Run returns the unit of a service that runs once. It is active when the program has ended with 0, and failed when it has
// used all attempts. After a restart of the node, a finished program does not run again.
//
// With hold, the unit runs no program. It waits a minute for the command of Held, and then until that has ended.
func Run(s api.Service, number int64, hold bool) Unit {
	name := RunName(s.Name, strconv.FormatInt(number, 10))
	unit := run(nil, s.Image, nil, s.StopGrace)
	unit.Description = fmt.Sprintf("Run %d of the service %s", number, s.Name)
	unit.Documentation = podmanRunManual
	unit.wants = append(unit.wants, prerequisites(s)...)

	unit.runOnce()
	unit.notifyAccess = ""
	unit.attempts = s.Trigger.Attempts
	unit.notAtBoot = true // the run may have moved to another node since

	unit.StartPre = shell(literal(prepareVolumes(s)) + loadFirewall(s, name))
	unit.Start = runUnlessEnded(s, name)
	unit.StartTimeout = strconv.Itoa(s.Trigger.Timeout)
	if hold {
		const await = `for i in $$(seq 300); do [ -s "$$0" ] || sleep 0.2; done; flock "$$0" true`
		unit.Start = shell(await, Config(name, EndedFile))
		unit.StartTimeout = "infinity"
	}

	unit.killMode = "control-group" // podman passes the signal on
	unit.stop = nil
	unit.stopPost = removeInstance
	unit.hardening = append(limits(s), textCommands(s, name)...)
	if s.StopSignal != "" {
		unit.hardening = append(unit.hardening, setting{"KillSignal", strings.ToUpper(s.StopSignal)})
	}
	return unit.Unit(name)
}

// runUnlessEnded returns the command that runs the container of a run, and notes its success in EndedFile.
func runUnlessEnded(s api.Service, unit string) Command {
	hostname := quoted("--hostname=" + cmp.Or(s.Network.Hostname, s.Name))
	options := []string{"--pull=never", "--cgroups=" + cgroups, "--log-driver=none", hostname}
	container := podmanRun(append(options, unitOptions(s, unit)...), s.Image, quotedAll(s.Command))
	return append(shell(`[ -s "$$0" ] || { "$$@" && echo ended >"$$0"; }`, Config(unit, EndedFile)), container...)
}

// Held returns a command that runs argv while the unit of a run holds its files. It waits up to a minute for the unit to start.
func Held(unit string, argv []string) []string {
	const script = `for i in $(seq 300); do
	case $(systemctl show --property=SubState --value "$0") in
	start) exec "$@" ;;
	failed | exited) break ;;
	esac
	sleep 0.2
done
echo "$0 did not start" >&2; exit 125`

	ended := Config(unit, EndedFile)
	return slices.Concat(
		[]string{"/bin/sh", "-c", script, unit},
		[]string{"flock", "--close", ended},
		[]string{"/bin/sh", "-c", `echo begun >"$0"; exec "$@"`, ended},
		argv,
	)
}

// DiscardName returns the name of the unit that Discard returns.
func DiscardName(volume string) string { return RunName(volume, "discard") }

// Discard returns the unit that deletes a service's volume of the same name, after the unit that uses it has stopped. It is
// active when the volume is gone. disk is as for RequireDisk.
func Discard(volume, user, disk string) Unit {
	// A machine that was killed may still have the old container.
	remove := "until " + RemoveVolume(volume, true) + "; do sleep 0.2; done"

	unit := Service{
		Description:   "Deletes the data of " + volume,
		Documentation: "https://docs.podman.io/en/latest/markdown/podman-volume-rm.1.html",
		After:         []string{user},
		Start:         shell(RequireDisk(disk) + remove),
		StartTimeout:  "1min",
		// After a reboot, the volume may be gone already. If the agent then stopped this unit halfway, a new one would be left.
		notAtBoot: true,
	}
	unit.runOnce()
	return unit.Unit(DiscardName(volume))
}
