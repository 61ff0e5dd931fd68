package redisservers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
)

// This file decides which servers the services of a deployment need. It is pure, so previews use it too.

// DefaultMemory is the size of a server for which the user has named none.
const DefaultMemory = 64 << 20

// Arrange returns the servers of d as they are once the controllers have seen its services. New ones have no password.
func Arrange(d api.Target) []api.RedisServer {
	var all List
	for _, one := range d.Servers {
		all.All = append(all.All, server{RedisServer: one})
		all.LastPort = one.Port
	}
	all.arrange(d, func(req api.RedisServerRequest) server {
		one := api.RedisServer{Name: req.Name, Memory: req.Memory, Replicas: *req.Replicas, Group: req.Name}
		return server{RedisServer: one}
	})
	return all.Requested()
}

// arrange adds the servers that services name, with their engines and settings. It deletes those of removed environments.
func (all *List) arrange(d api.Target, create func(api.RedisServerRequest) server) {
	all.published, _ = api.PublishedPorts(d.Services)
	for _, service := range d.Services {
		if api.CheckRedisServer(service.Server) != nil || all.index(service.Server) >= 0 {
			continue
		}
		one := create(api.RedisServerRequest{Name: service.Server, Memory: DefaultMemory, Replicas: new(replicasFor(d, service))})
		one.Engine = cmp.Or(namedEngine(d, one.Name), d.Redis.Engine).Stored()
		one.Environment = service.OfEnvironment
		_ = all.add(&one) // obstacles reports a stack without a free port
	}
	for i, one := range all.All {
		if namedEngine(d, one.Name) == api.EngineValkey {
			all.All[i].Engine = api.EngineValkey
		}
		all.All[i].ServiceSettings = namedSettings(d, one.Name)
		if gainsReplica(d, one.RedisServer) {
			grown := create(api.RedisServerRequest{Name: one.Name, Replicas: new(1)})
			all.All[i].Replicas = grown.Replicas
			all.All[i].Group = grown.Group
		}
		keeps := func(e api.Environment) bool { return e.Owns(one.Name) && !e.Removing }
		if one.Environment != "" && !slices.ContainsFunc(d.Environments, keeps) {
			all.All[i].Deleted = true
		}
	}
}

// index returns the position of a server, also of a deleted one, or -1.
func (all List) index(name string) int {
	return slices.IndexFunc(all.All, func(one server) bool { return one.Name == name })
}

// replicasFor returns 1 if the stack has the nodes for a failover. The data of an environment is not worth a replica.
func replicasFor(d api.Target, service api.Service) int {
	needed := 2 // a main node runs the third Sentinel
	if d.Facts().ElasticWorkers || d.MainsWork() {
		needed = api.Sentinels
	}
	return kind.Bit(service.OfEnvironment == "" && len(d.Regular(d.VolumeNodes())) >= needed)
}

// gainsReplica reports whether a server that services name only lacks its replica because the stack had a single node.
func gainsReplica(d api.Target, one api.RedisServer) bool {
	lacks := one.Replicas == 0 && !one.Single && !one.Deleted && one.Restoring == "" && one.Environment == ""
	return lacks && d.MainsWork() && !tooFewMains(&d.Deployment) && userOf(d, one.Name) != ""
}

// tooFewMains reports whether a stack without workers lacks the nodes for a failover.
func tooFewMains(d *api.Deployment) bool { return d.MainsWork() && len(d.Nodes) < api.Sentinels }

// namedEngine returns the engine that services ask of a server, or "".
func namedEngine(d api.Target, name string) api.Engine {
	for i := range d.Services {
		if service := &d.Services[i]; service.Server == name && service.ServerEngine != "" {
			return service.ServerEngine
		}
	}
	return ""
}

// userOf returns a service that names a server, or "".
func userOf(d api.Target, name string) string {
	for i := range d.Services {
		if name != "" && d.Services[i].Server == name {
			return d.Services[i].Name
		}
	}
	return ""
}

func namesServer(s api.Service) bool { return s.Server != "" }

// obstacles returns why services cannot get their servers.
func obstacles(d api.Target, current []api.Assignment) (out []string) {
	if !slices.ContainsFunc(d.Services, namesServer) {
		return nil
	}
	d.Servers = Arrange(d)
	for _, service := range d.Services {
		if !namesServer(service) {
			continue
		}
		if err := checkLink(d, current, service.ServerLink); err != nil {
			out = append(out, fmt.Sprintf("%s cannot get its Redis server: %v", service.Name, err))
		}
	}
	return out
}

// checkLink refuses what a service asks for. d has the arranged servers.
func checkLink(d api.Target, current []api.Assignment, link api.ServerLink) error {
	if err := cmp.Or(api.CheckRedisServer(link.Server), link.ServerEngine.Check(), link.ServerSettings.Check()); err != nil {
		return err
	}
	at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Name == link.Server })
	if at < 0 {
		return fmt.Errorf("the stack already has %d of them", len(d.Servers))
	}
	one := d.Servers[at]
	switch volume := redishost.Borrowed(d.Services, one); {
	case link.ServerEngine != "" && link.ServerEngine != namedEngine(d, one.Name):
		return fmt.Errorf("services name two engines for %s", one.Name)
	case link.ServerSettings.Contradicts(one.ServiceSettings):
		return fmt.Errorf("services name different settings for %s", one.Name)
	case link.ServerEngine == api.EngineRedis && one.Engine == api.EngineValkey && !one.Deleted:
		return fmt.Errorf("%s %s (remove `engine: redis`)", one.Name, noWayBack)
	case d.Facts().Disks && len(d.Disks) == 0:
		return errors.New("the stack has no disks (devctl:nodes.data.disk)")
	case volume != "":
		return fmt.Errorf("a service uses the volume %s", volume)
	case !one.Created.IsZero() || capacity.Roomy(d):
		return nil
	}
	if why := capacity.NoRoom(d, current, one); why != "" {
		return errors.New(why)
	}
	return nil
}
