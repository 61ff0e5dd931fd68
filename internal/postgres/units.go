package postgres

import (
	"fmt"
	"strings"

	"devctl/api"
	"devctl/units"
)

// BridgeName is the name of the unit that Bridge returns.
const BridgeName = "postgres-bridge.service"

// Bridge returns the unit through which all Patronis of a node reach etcd. mains are the addresses of the main nodes. The copies
// read their certificates again after each reload and each start, because the bridge may get its files while it does not run.
func Bridge(mains []string) units.Unit {
	s := units.Bridge("postgres-bridge", strings.Join(mains, ","))
	s.Description = "Lead the Patronis of this node to etcd"
	s.Documentation = "https://patroni.readthedocs.io/en/latest/yaml_configuration.html#etcdv3"
	s.Reload = units.Command{"-/usr/bin/systemctl", "reload", "--no-block", api.InstancePrefix + api.PostgresServer{Name: "*"}.Service() + "-*.service"}
	s.StartPost = s.Reload
	return s.Unit(BridgeName)
}

// ContainerVariable names the container of a copy.
const ContainerVariable = "DEVCTL_CONTAINER"

// stopGrace is how many seconds a primary has for its last checkpoint, and to hand over.
const stopGrace = 60

// Unit returns the unit of a copy. disk is the ID of the cloud's disk with its volume, or "".
//
// Patroni is the container's first process, so PostgreSQL never runs without it.
func (c Copy) Unit(image, disk string) units.Unit {
	name := UnitName(c.Server, c.Number)
	s := units.Container{
		Image:      image,
		Entrypoint: "patroni",
		Args:       []string{units.Config(name, configFile)},
		EnvFile:    units.Config(name, clientFile),
		Reads:      []string{units.Config(name), units.Config(BridgeName)},
		// With U, podman gives the volume to PostgreSQL's user at each start. On a new machine, it would belong to root.
		Volumes: []string{c.Server.Volume(c.Number) + ":" + Mount + ":U"},
		Grace:   stopGrace,
	}.Service()
	s.Description = fmt.Sprintf("Copy %d of the PostgreSQL server %s", c.Number, c.Server.Name)
	s.Documentation = "https://patroni.readthedocs.io"
	s.Host(api.Service{Name: c.Server.Service(), Memory: MemoryLimit(c.Server), Disk: disk})
	s.After = []string{BridgeName} // so it stops first, and can hand over
	s.StartTimeout = "infinity"    // a first copy of the data may take hours
	s.StartPost = units.Command{api.Daemon, "await-postgres", hostPort(c.Address, APIPort(c.Server))}
	s.Environment = append(s.Environment, FolderVariable+"="+units.VolumeFolder(c.Server.Volume(c.Number)))
	s.Environment = append(s.Environment, ContainerVariable+"=%N")
	s.Reload = ReloadCommand("%N")
	s.Mend = units.Command{api.Daemon, "release-postgres", "%n", member(c.Number)}
	return s.Unit(name)
}

// ReloadCommand returns the command that lets the copy in a container read its files again.
func ReloadCommand(container string) units.Command {
	return units.Command{units.Podman, "kill", "--signal=HUP", container}
}
