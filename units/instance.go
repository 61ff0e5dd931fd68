package units

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/shellwords"
)

// Files of services from Compose files, in the folders of their units.
const (
	EnvironmentFile = "environment" // of an instance
	HostsFile       = "hosts"       // of the proxy; the /etc/hosts of all instances on its node
	EndedFile       = "ended"       // of a run; empty until it has succeeded
)

// FenceVariable is a variable of a singleton's environment. Its number is larger than that of every instance before it on another
// node. A store that refuses smaller numbers takes no writes from an old instance that was frozen.
const FenceVariable = "DEVCTL_FENCE"

// removeInstance also removes the volumes without a name, which an image asks for with VOLUME. podman has only 2,048 locks for
// containers and volumes.
var removeInstance = Command{Podman, "rm", "--force", "--volumes", "--ignore", "%N"}

// InstanceFile returns the name of an instance's i-th file, in the folder of its unit.
func InstanceFile(i int) string { return fmt.Sprintf("file-%d", i+1) }

// InstanceName returns the name of an instance's unit: app-web-1.service. If its successor starts first, each version has
// another name: app-web-1-3fa92b.service.
func InstanceName(s api.Service, number int) string {
	version := ""
	if s.StartFirst {
		// A new devctl may start the same service in another way.
		text := fmt.Append(ofInstances(s), Slice(s.Name), containerOptions(s, "", 0), healthScript(s.Health), removeInstance, sharedRules)
		version = fmt.Sprintf("-%.3x", sha256.Sum256(text))
	}
	return fmt.Sprintf("%s%s-%d%s.service", api.InstancePrefix, s.Name, number, version)
}

// AnyVersion matches the part of a name that InstanceName adds for a version, in a glob or a regular expression.
const AnyVersion = "-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]"

var unitEnd = regexp.MustCompile(`(` + AnyVersion + `)?\.service$`)

// VersionsOf returns a glob for the units that can run beside that of an instance during a release.
func VersionsOf(unit string) string { return unitEnd.ReplaceAllString(unit, AnyVersion+".service") }

// ofInstances returns the JSON of a service without the settings that change no instance.
func ofInstances(s api.Service) []byte {
	s = s.WithoutOrigin()
	s.Instances, s.DependsOn, s.Patience, s.Autoscale = 0, nil, 0, nil
	s.Sites, s.Front, s.Claims = nil, api.Front{}, api.Claims{}
	text, _ := json.Marshal(s) // it is plain data
	return text
}

// SameInstances reports whether two versions of a service run the same containers, in whichever order they start.
func SameInstances(a, b api.Service) bool {
	a.StartFirst, a.Archive, a.Copies.Archive = b.StartFirst, b.Archive, b.Copies.Archive
	return bytes.Equal(ofInstances(a), ofInstances(b))
}

// StopsFirst reports whether the unit of an instance has the name of a service whose old version stops first.
func StopsFirst(a api.Assignment) bool {
	return a.Instance != nil && a.Unit == InstanceName(api.Service{Name: a.Service}, a.Instance.Number)
}

// Patterns returns patterns for journalctl that match all units of a service.
func Patterns(s api.Service) []string {
	patterns := []string{Slice(s.Name)}
	if s.Trigger != nil {
		patterns = append(patterns, RunName(s.Name, "*"))
	}
	// An instance may have a higher number: a global service keeps its numbers, and s may differ from the deployment.
	numbers := []string{"[1-9]", "[1-9][0-9]"}
	for n := range max(1, s.MaxInstances()) { // a pattern does not follow instances that start later
		numbers = append(numbers, strconv.Itoa(n+1))
	}
	for _, number := range numbers {
		name := api.InstancePrefix + s.Name + "-" + number
		patterns = append(patterns, name+".service", name+"-??????.service") // see InstanceName
	}
	return patterns
}

// Instance returns the unit of one instance of a service from a Compose file. The container has its own network on the node.
// Each of the service's ports is reachable at the given ports of the node's address.
func Instance(s api.Service, address string, reach api.Instance) Unit {
	number := reach.Number
	name := InstanceName(s, number)
	options := []string{
		"--cgroups=" + cgroups,
		"--sdnotify=conmon",
		// Many programs open /dev/stdout, which is impossible with the socket that passthrough gives them.
		"--log-driver=journald", "--log-opt=tag=%N",
		quoted("--hostname=" + cmp.Or(s.Network.Hostname, fmt.Sprint(s.Name, "-", number))),
	}
	var published []string
	for _, ports := range []map[int]int{reach.Ports, reach.ReadyPorts} {
		for _, target := range slices.Sorted(maps.Keys(ports)) {
			published = append(published, strconv.Itoa(ports[target]))
			options = append(options, fmt.Sprintf("--publish=%s:%d:%d", address, ports[target], target))
		}
	}
	for _, target := range slices.Sorted(maps.Keys(reach.UDP)) {
		published = append(published, strconv.Itoa(reach.UDP[target]))
		options = append(options, fmt.Sprintf("--publish=%s:%d:%d/udp", address, reach.UDP[target], target))
	}
	options = append(options, "--stop-timeout="+strconv.Itoa(s.StopGrace))
	options = append(options, quotedAll(append(containerOptions(s, name, 0), healthOptions(s.Health)...))...)
	unit := run(append(options, streamOptions(s.Process)...), s.Image, quotedAll(s.Command), s.StopGrace)
	unit.stopPost = removeInstance
	unit.Description = fmt.Sprintf("Instance %d of the service %s", number, s.Name)
	unit.Documentation = "https://docs.podman.io/en/latest/markdown/podman-run.1.html"
	// podman prints the container's ID and name.
	unit.hardening = append([]setting{{"StandardOutput", "null"}, {"StandardError", "journal"}}, limits(s)...)
	unit.hardening = append(unit.hardening, textCommands(s, name)...)
	unit.wants = append(unit.wants, prerequisites(s)...)
	unit.StartTimeout = "infinity" // until it is healthy
	before := loadFirewall(s, name)
	if len(published) > 0 {
		before = dropRedirections(published) + before
	}
	before = literal(prepareVolumes(s)) + before
	if s.Singleton && prepareVolumes(s) != "" {
		before = extendLimit + before
	}
	unit.StartPre = Command{"/bin/sh", "-c", "'" + before + "'"}
	if s.Singleton {
		unit = fenced(unit)
	} else if len(reach.Ports) > 0 {
		unit.Admit, unit.Yield = admission(s, address, reach), Command{api.Daemon, "drain", "%N"}
		if slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.HTTP }) {
			unit.Environment = []string{fmt.Sprintf("%s=%ds", DrainVariable, s.StopGrace)}
		}
	}
	if s.Health != nil {
		unit = checked(unit, *s.Health, len(s.Volumes) > 0)
	}
	return unit.Unit(name)
}

// DrainVariable says how long `devctld drain` may wait for clients. Only services with HTTP have it: their proxies close each
// connection after its request, while others may never be idle.
const DrainVariable = "DEVCTL_DRAIN"

// FenceTimeout is how long a singleton may run without a proof that it is still assigned to its node.
const FenceTimeout = 5 * time.Second

// MonitorFile returns the file with the ID of the process that watches a singleton's container.
func MonitorFile(unit string) string {
	return path.Join(path.Dir(api.PlatformEnvFile), strings.TrimSuffix(unit, ".service")+".pid")
}

// extendLimit starts a script of a singleton that calls podman, which is slow on a busy node. It is only safe while no container runs.
const extendLimit = "systemd-notify EXTEND_TIMEOUT_USEC=60000000; "

// fenced lets systemd kill everything in a singleton's unit if `devctld fence` does not report a proof in time. While the unit
// starts or stops, the proofs extend systemd's time limit. While it runs, they are its watchdog.
func fenced(s Service) Service {
	limit := fmt.Sprint(FenceTimeout.Seconds())
	s.Start = slices.Concat(Command{api.Daemon, "fence", "%n"}, s.Start[:2], Command{"--env=" + FenceVariable, "--conmon-pidfile=" + MonitorFile("%N")}, s.Start[2:])
	s.killMode, s.StartTimeout, s.stopTimeout = "control-group", limit, limit
	s.stopPost = Command{"/bin/sh", "-c", "'" + extendLimit + "exec " + strings.Join(s.stopPost, " ") + "'"}
	s.hardening = append(s.hardening, setting{"WatchdogSec", limit}, setting{"WatchdogSignal", "SIGKILL"},
		setting{"TimeoutStartFailureMode", "kill"}, setting{"TimeoutStopFailureMode", "kill"})
	return s
}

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
	options := []string{"--pull=never", "--cgroups=" + cgroups, "--log-driver=none", quoted("--hostname=" + cmp.Or(s.Network.Hostname, s.Name)), "--stop-timeout=" + strconv.Itoa(s.StopGrace)}
	options = append(options, quotedAll(append(containerOptions(s, name, 0), healthOptions(nil)...))...)
	options = append(options, streamOptions(s.Process)...)
	unit := run(nil, s.Image, nil, s.StopGrace)
	unit.stopPost = removeInstance
	unit.Description = fmt.Sprintf("Run %d of the service %s", number, s.Name)
	unit.Documentation = "https://docs.podman.io/en/latest/markdown/podman-run.1.html"
	unit.kind, unit.notifyAccess, unit.remainAfterExit, unit.restart = "oneshot", "", true, "on-failure"
	unit.killMode, unit.stop = "control-group", nil // podman passes the signal on
	unit.attempts = s.Trigger.Attempts
	unit.notAtBoot = true // the run may have moved to another node since
	unit.StartTimeout = strconv.Itoa(s.Trigger.Timeout)
	unit.StartPre = Command{"/bin/sh", "-c", "'" + literal(prepareVolumes(s)) + loadFirewall(s, name) + "'"}
	unit.Start = append(Command{"/bin/sh", "-c", `'[ -s "$$0" ] || { "$$@" && echo ended >"$$0"; }'`, Config(name, EndedFile)},
		podmanRun(options, s.Image, quotedAll(s.Command))...)
	if hold {
		unit.StartTimeout = "infinity"
		unit.Start = Command{"/bin/sh", "-c", `'for i in $$(seq 300); do [ -s "$$0" ] || sleep 0.2; done; flock "$$0" true'`, Config(name, EndedFile)}
	}
	unit.hardening = append(limits(s), textCommands(s, name)...)
	if s.StopSignal != "" {
		unit.hardening = append(unit.hardening, setting{"KillSignal", strings.ToUpper(s.StopSignal)})
	}
	unit.wants = append(unit.wants, prerequisites(s)...)
	return unit.Unit(name)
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
	return append([]string{"/bin/sh", "-c", script, unit, "flock", "--close", ended, "/bin/sh", "-c", `echo begun >"$0"; exec "$@"`, ended}, argv...)
}

// DiscardName returns the name of the unit that Discard returns.
func DiscardName(volume string) string { return RunName(volume, "discard") }

// Discard returns the unit that deletes a service's volume of the same name, after the unit that uses it has stopped. It is
// active when the volume is gone. disk is as for RequireDisk.
func Discard(volume, user, disk string) Unit {
	unit := Service{
		Description: "Deletes the data of " + volume, Documentation: "https://docs.podman.io/en/latest/markdown/podman-volume-rm.1.html",
		After: []string{user},
		kind:  "oneshot", remainAfterExit: true, restart: "on-failure", StartTimeout: "1min",
		// After a reboot, the volume may be gone already. If the agent then stopped this unit halfway, a new one would be left.
		notAtBoot: true,
		// A new machine has the data, but podman only knows the volume after it was created there. A machine that was
		// killed may still have the old container, which --force removes.
		Start: Command{"/bin/sh", "-c",
			fmt.Sprintf("'%[3]suntil %[1]s volume rm %[2]s; do %[1]s volume create %[2]s || %[1]s volume rm --force %[2]s; sleep 0.2; done'", Podman, volume, RequireDisk(disk))},
	}
	return unit.Unit(DiscardName(volume))
}

// limits returns how much memory and processor time a container of a service may use. All are in app.slice, so devctl's own
// services get half of a busy node's processors, however many instances it has.
func limits(s api.Service) []setting {
	slice := "app.slice"
	if s.StartFirst || s.Trigger != nil {
		slice = Slice(s.Name)
	}
	return append([]setting{{"OOMScoreAdjust", oomScore}, {"Slice", slice}}, quotas(s)...)
}

// Slice returns the slice of a service whose units get new names. journalctl can follow it, and then also shows later units.
func Slice(service string) string {
	return "app-" + strings.ReplaceAll(service, "-", "_") + ".slice" // a hyphen would begin another level
}

// oomScore is that of podman's processes for a service, and of users' commands. Without memory, the kernel picks them
// before the databases and devctl's own services.
const oomScore = "500"

// quotas returns the limits that the service itself sets.
func quotas(s api.Service) (out []setting) {
	if s.Memory > 0 {
		out = append(out, setting{"MemoryMax", strconv.FormatInt(s.Memory, 10)})
	}
	if s.Process.Pids > 0 {
		out = append(out, setting{"TasksMax", fmt.Sprint(s.Process.Pids + podmanTasks)})
	}
	if s.CPUs > 0 {
		out = append(out, setting{"CPUQuota", fmt.Sprintf("%.0f%%", s.CPUs*100)})
	}
	return out
}

// containerOptions returns what podman must know for any container of a service. It uses the files of the given unit. number is 0
// for the unit's own container.
func containerOptions(s api.Service, unit string, number uint16) []string {
	out := []string{
		"--security-opt=label=disable",
		"--env-file=" + Config(unit, EnvironmentFile),
		"--volume=" + Config(ServicesProxyName, HostsFile) + ":/etc/hosts:ro",
	}
	add := func(option string, values ...string) {
		for _, value := range values {
			out = append(out, option+"="+value)
		}
	}
	add("--volume", mounts(s)...)
	for i, f := range s.Files {
		add("--volume", Config(unit, InstanceFile(i))+":"+f.Path+":ro")
	}
	add("--ulimit", ulimits(s.Ulimits)...)
	add("--cap-add", s.CapAdd...)
	add("--cap-drop", s.CapDrop...)
	add("--tmpfs", s.Tmpfs...)
	for _, server := range s.DNS {
		add("--dns", server.String())
	}
	if s.Egress != nil {
		add("--mac-address", hardwareAddress(s, unit, number))
	}
	if s.Init {
		out = append(out, "--init")
	}
	if s.ReadOnly {
		out = append(out, "--read-only", "--read-only-tmpfs=false")
	}
	if own := slices.ContainsFunc(s.Tmpfs, func(t string) bool { return strings.HasPrefix(t, "/dev/shm") }); s.ReadOnly && !own {
		add("--tmpfs", fmt.Sprint("/dev/shm:mode=1777,size=", cmp.Or(s.ShmSize, 64<<20))) // podman 5 would make its own read-only
	} else if s.ShmSize > 0 {
		add("--shm-size", strconv.FormatInt(s.ShmSize, 10)+"b")
	}
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		add("--label", key+"="+s.Labels[key])
	}
	for option, value := range map[string]string{"--user": s.User, "--workdir": s.WorkingDir, "--stop-signal": s.StopSignal} {
		if value != "" {
			add(option, value)
		}
	}
	if s.Entrypoint != nil {
		add("--entrypoint", list(s.Entrypoint))
	}
	out = append(out, processOptions(s.Process, unit)...)
	slices.Sort(out)
	return append(out, networkOptions(s.Network)...) // their order matters
}

func healthOptions(h *api.HealthCheck) []string {
	if h == nil {
		return []string{"--no-healthcheck"} // the image may have one of its own
	}
	command := list(h.Command)
	if len(h.Command) == 1 { // podman would give a list of one word to a shell, which the image may lack
		command = "CMD " + h.Command[0]
	}
	return []string{
		"--health-cmd=" + command, "--health-interval=disable", "--health-timeout=" + h.Timeout.String(),
		"--health-retries=" + strconv.Itoa(h.Retries), "--health-start-period=" + h.StartPeriod.String(),
		"--health-on-failure=kill", // systemd starts another container
	}
}

// Once returns the command that runs a program in a new container of a service, on a node with one of its units. The
// container is deleted when the program ends. number is not 0, and differs for containers that run at the same time.
func Once(s api.Service, unit string, number uint16, terminal bool, argv []string) []string {
	out := []string{Podman, "run", "--rm", "--interactive", "--pull=never", "--cgroups=disabled", "--log-driver=none", "--hostname=" + cmp.Or(s.Network.Hostname, s.Name+"-run"),
		"--oom-score-adj=" + oomScore, "--name=" + onceName(unit, number)}
	if terminal {
		out = append(out, "--tty")
	}
	if prepare := createTexts(s.Process, unit) + prepareVolumes(s); prepare != "" {
		out = append([]string{"/bin/sh", "-c", prepare + `exec "$@"`, "sh"}, out...)
	}
	return scoped(quotas(s), slices.Concat(out, containerOptions(s, unit, number), healthOptions(nil), []string{s.Image}, argv))
}

// CancelOnce returns the command that ends the command of Once, also if that has not created its container yet.
func CancelOnce(unit string, number uint16) []string {
	return []string{"/bin/sh", "-c", `pkill -f "[-]-name=$0\b"; exec ` + Podman + ` rm --force --volumes --ignore "$0"`, onceName(unit, number)}
}

func onceName(unit string, number uint16) string {
	return fmt.Sprintf("%s_once-%d", strings.TrimSuffix(unit, ".service"), number)
}

// scoped returns a command that runs argv within limits. argv is in the environment, because some versions of systemd-run replace
// variables in their arguments.
func scoped(limits []setting, argv []string) []string {
	if len(limits) == 0 {
		return argv
	}
	script := "exec " + shellwords.Join(argv)
	out := []string{"env", "DEVCTL_RUN=" + script, "systemd-run", "--scope", "--quiet", "--collect"}
	for _, limit := range limits {
		out = append(out, "--property="+limit.name+"="+limit.value)
	}
	return append(out, "/bin/sh", "-c", "eval \"`printenv DEVCTL_RUN`\"")
}

// list returns a list of words as podman expects it in one option.
func list(words []string) string {
	text, _ := json.Marshal(words) // strings cannot fail
	return string(text)
}

func quotedAll(words []string) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = quoted(word)
	}
	return out
}

// quoted returns a word as one argument of a command in a unit. systemd then finds no specifiers, variables or
// separators in it. No argument can contain a zero byte, at which systemd would end the line.
func quoted(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_=./:,@+", r)
	}
	if word != "" && strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`, "\r", `\r`, "%", "%%", "$", "$$", "\x00", "").Replace(word) + `"`
}

// ServicesReachable is a target of systemd. At boot, instances wait for it, and it waits for the proxy. If they waited for the
// proxy itself, systemd would start none of them during a reload.
const ServicesReachable = "nss-lookup.target"

// ServicesProxyName is the name of the unit that ServicesProxy returns.
const ServicesProxyName = "services-proxy.service"

// DatabaseProxyName is the name of the unit of the proxy in front of PostgreSQL and Redis.
const DatabaseProxyName = "database-proxy.service"

// Networks inside the nodes. No other machine can reach them.
const (
	// ServiceNetwork contains an address for each service from a Compose file.
	ServiceNetwork = "198.19.0.0/17"
	// ContainerNetwork contains the addresses of the containers. The node's containers.conf names it too.
	ContainerNetwork = "198.19.128.0/17"
)

// ulimits returns the limits of a container. podman's default for processes is higher than some hosts allow, and it cannot take
// only this limit from the host.
func ulimits(own []string) []string {
	switch {
	case len(own) == 0:
		return []string{"host"}
	case slices.ContainsFunc(own, func(limit string) bool { return strings.HasPrefix(limit, "nproc=") }):
		return own
	}
	return append(slices.Clip(own), "nproc=16384:16384")
}
