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

// RemoveInstance also removes the volumes without a name, which an image asks for with VOLUME. podman has only 2,048 locks for
// containers and volumes.
func RemoveInstance(container string) Command {
	return Command{Podman, "rm", "--force", "--volumes", "--ignore", container}
}

var removeInstance = RemoveInstance("%N")

// InstanceFile returns the name of an instance's i-th file, in the folder of its unit.
func InstanceFile(i int) string { return fmt.Sprintf("file-%d", i+1) }

// InstanceName returns the name of an instance's unit: app-web-1.service. If its successor starts first, each version has
// another name: app-web-1-3fa92b.service.
func InstanceName(s api.Service, number int) string {
	version := ""
	if s.StartFirst {
		// A new devctl may start the same service in another way.
		text := fmt.Append(ofInstances(s),
			Slice(s.Name), containerOptions(s, "", 0), awaitHealth(s.Health).String(), removeInstance, sharedRules)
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
	s.Instances = 0
	s.DependsOn = nil
	s.Patience = 0
	s.Autoscale = nil
	s.Sites = nil
	s.Front = api.Front{}
	s.Claims = api.Claims{}

	text, _ := json.Marshal(s) // it is plain data
	return text
}

// SameInstances reports whether two versions of a service run the same containers, in whichever order they start.
func SameInstances(a, b api.Service) bool {
	a.StartFirst = b.StartFirst
	a.Archive = b.Archive
	a.Copies.Archive = b.Copies.Archive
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
	name := InstanceName(s, reach.Number)
	publishing, published := publishOptions(address, reach)
	options := slices.Concat(
		[]string{
			"--cgroups=" + cgroups,
			"--sdnotify=conmon",
			// Many programs open /dev/stdout, which is impossible with the socket that passthrough gives them.
			"--log-driver=journald", "--log-opt=tag=%N",
			quoted("--hostname=" + cmp.Or(s.Network.Hostname, fmt.Sprint(s.Name, "-", reach.Number))),
		},
		publishing,
		unitOptions(s, name),
	)

	unit := run(options, s.Image, quotedAll(s.Command), s.StopGrace)
	unit.Description = fmt.Sprintf("Instance %d of the service %s", reach.Number, s.Name)
	unit.Documentation = podmanRunManual
	unit.wants = append(unit.wants, prerequisites(s)...)
	unit.StartPre = prepareInstance(s, name, published)
	unit.StartPost = awaitHealth(s.Health)
	unit.StartTimeout = "infinity" // until it is healthy
	unit.stopPost = removeInstance
	output := []setting{{"StandardOutput", "null"}, {"StandardError", "journal"}} // podman prints the ID and the name
	unit.hardening = slices.Concat(output, limits(s), textCommands(s, name))

	switch {
	case s.Singleton:
		unit = fenced(unit)
	case len(reach.Ports) > 0:
		unit = balanced(unit, s, address, reach)
	}
	return unit.Unit(name)
}

// publishOptions returns podman's options for the ports of an instance, and the ports of the node that they take.
func publishOptions(address string, reach api.Instance) (options, nodePorts []string) {
	publish := func(ports map[int]int, protocol string) {
		for _, target := range slices.Sorted(maps.Keys(ports)) {
			nodePorts = append(nodePorts, strconv.Itoa(ports[target]))
			options = append(options, fmt.Sprintf("--publish=%s:%d:%d%s", address, ports[target], target, protocol))
		}
	}

	publish(reach.Ports, "")
	publish(reach.ReadyPorts, "")
	publish(reach.UDP, "/udp")
	return options, nodePorts
}

// prepareInstance returns the command that prepares the volumes, the ports and the firewall for an instance.
func prepareInstance(s api.Service, unit string, nodePorts []string) Command {
	script := literal(prepareVolumes(s))
	if s.Singleton && script != "" {
		script = extendLimit + script
	}
	if len(nodePorts) > 0 {
		script += dropRedirections(nodePorts)
	}
	return shell(script + loadFirewall(s, unit))
}

// balanced lets an instance take clients when it is ready, and hand them over before it stops.
func balanced(unit Service, s api.Service, address string, reach api.Instance) Service {
	unit.Admit = admission(s, address, reach)
	unit.Yield = Command{api.Daemon, "drain", "%N"}
	if slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.HTTP }) {
		unit.Environment = []string{fmt.Sprintf("%s=%ds", DrainVariable, s.StopGrace)}
	}
	return unit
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
	podmanRun := s.Start[:2]
	options := Command{"--env=" + FenceVariable, "--conmon-pidfile=" + MonitorFile("%N")}
	s.Start = slices.Concat(Command{api.Daemon, "fence", "%n"}, podmanRun, options, s.Start[len(podmanRun):])
	s.stopPost = shell(extendLimit + "exec " + strings.Join(s.stopPost, " "))

	limit := fmt.Sprint(FenceTimeout.Seconds())
	s.killMode = "control-group"
	s.StartTimeout = limit
	s.stopTimeout = limit
	s.hardening = append(s.hardening,
		setting{"WatchdogSec", limit},
		setting{"WatchdogSignal", "SIGKILL"},
		setting{"TimeoutStartFailureMode", "kill"},
		setting{"TimeoutStopFailureMode", "kill"},
	)
	return s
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
