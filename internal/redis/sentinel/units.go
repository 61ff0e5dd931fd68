package sentinel

import (
	"fmt"
	"path"
	"strconv"

	"devctl/api"
	"devctl/units"
)

// ServerSocket is where a Redis server on request also listens, inside its container.
const ServerSocket = "/tmp/redis.sock"

// ServerUnit returns the unit of one copy of a Redis server on request. It uses the node's network: a separate network would take
// longer to create than the container.
func ServerUnit(server api.Service, number int) units.Unit {
	name := units.InstanceName(server, number)
	file := server.Files[0].Path
	volume := server.Volumes[0]
	// With U, podman gives the volume to Redis' user at each start. On a new machine, it would belong to root.
	data := volume.Name + ":" + volume.Target + ":U"

	service := units.Container{
		Image:      server.Image,
		Entrypoint: "redis-server",
		Args:       []string{file, "--unixsocket", ServerSocket, "--supervised", "systemd"},
		Volumes:    []string{units.Config(name, units.InstanceFile(0)) + ":" + file + ":ro", data},
		Notifies:   true,
		Grace:      server.StopGrace,
	}.Service()

	service.Description = fmt.Sprintf("Copy %d of the Redis server %s", number, server.Name)
	service.Documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/replication/"
	service.Host(server)
	// podman ends after a moment, and would spend a fifth of it collecting garbage. The limit leaves room in the smallest unit.
	// A second thread only costs time when many copies start at once.
	service.Environment = []string{"GOGC=off", "GOMEMLIMIT=40MiB", "GOMAXPROCS=1"}
	service.StartTimeout = "infinity" // loading the data may take long

	if server.Instances > 1 {
		service.StartPost = units.Command{api.Daemon, "join", "%n"}
		service.Mend = units.Command{api.Daemon, "step-aside", "%n", volume.Name}
		service.Yield = units.Command{api.Daemon, "switch-over", "%n"}
	} else {
		service.Mend = units.Command{api.Daemon, "repair-log", volume.Name}
	}
	return service.Unit(name)
}

// UnitName is the unit of a Sentinel.
const UnitName = "sentinel.service"

// stateFile is where a Sentinel writes what it knows.
var stateFile = path.Join(units.Data(UnitName), "sentinel.conf")

// SentinelUnit returns the unit of a Redis Sentinel, which replaces the primaries of Redis servers on request. It writes what it knows
// to a file with its data. Its users.acl is in api.ServicesDir.
func SentinelUnit(image string) units.Unit {
	const name = UnitName
	s := units.Container{
		Image:      image,
		Entrypoint: "/bin/sh",
		// It rewrites this file, which must exist.
		Args: []string{"-c", `touch "$0" && exec redis-server "$0" --sentinel "$@"`, stateFile,
			"--port", strconv.Itoa(api.SentinelPort), "--aclfile", units.Config(name, "users.acl"), "--dir", units.Data(name), "--supervised", "systemd", "--daemonize", "no"},
		Reads:    []string{units.Config(name)},
		Writes:   []string{units.Data(name)},
		Notifies: true,
		Grace:    5,
	}.Service()
	s.Description = "Redis Sentinel for the Redis servers with replicas"
	s.Documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/"
	return s.Unit(name)
}
