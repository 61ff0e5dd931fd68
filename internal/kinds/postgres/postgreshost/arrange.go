package postgreshost

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// Defaults of a server.
const (
	DefaultMemory = 512 << 20
	// DefaultReplicas lets commits continue, each on two disks, while one copy is away.
	DefaultReplicas = 2
)

// Unstored is the ID of a server that the controllers have not stored yet.
const Unstored = "new"

// Hosts returns the nodes that can have a copy.
func Hosts(d api.Deployment) []api.Identity { return d.Regular(d.VolumeNodes()) }

// New returns a server with the defaults. It has no port and no copies yet.
func New(name string) api.PostgresServer {
	return api.PostgresServer{
		Name: name, ID: Unstored, Archive: Unstored, Version: postgres.Version, Memory: DefaultMemory, Grows: true, Founder: 1,
		Databases: []api.PostgresDatabase{{Name: name}},
	}
}

// FreePort returns the preferred port if no server has it, or else the first free one. It returns 0 if there is none.
func FreePort(servers []api.PostgresServer, preferred int) int {
	free := func(port int) bool {
		return port >= api.FirstPostgresPort && port <= api.LastPostgresPort && !slices.ContainsFunc(servers, func(s api.PostgresServer) bool { return s.Port == port })
	}
	for port := api.FirstPostgresPort; !free(preferred) && port <= api.LastPostgresPort+1; port++ {
		preferred = port
	}
	return preferred * kind.Bit(free(preferred))
}

// Arrange returns the servers of d, followed by the new ones that services name. All have the databases that services name, and copies on
// d's nodes. It removes no server and no database.
func Arrange(d api.Target) []api.PostgresServer {
	if !On(d.Deployment) {
		return d.Postgres
	}
	d.Postgres = withDatabases(slices.Clone(d.Postgres), d.Services)
	for i, s := range d.Postgres {
		if !s.Deleted {
			d.Postgres[i] = withCopies(d, s)
		}
	}
	return d.Postgres
}

func withDatabases(servers []api.PostgresServer, services []api.Service) []api.PostgresServer {
	for _, service := range services {
		if api.CheckPostgres(service.Postgres) != nil {
			continue
		}
		name, database := api.SplitPostgres(service.Postgres)
		at := slices.IndexFunc(servers, func(s api.PostgresServer) bool { return s.Name == name })
		if at < 0 {
			s := New(name)
			if s.Port = FreePort(servers, 0); s.Port == 0 {
				continue
			}
			at, servers = len(servers), append(servers, s)
		}
		if s := &servers[at]; !slices.ContainsFunc(s.Databases, func(db api.PostgresDatabase) bool { return db.Name == database }) {
			s.Databases = append(slices.Clip(s.Databases), api.PostgresDatabase{Name: database})
		}
	}
	return servers
}

// staying returns the copies of a server whose nodes are part of d.
func staying(d api.Target, s api.PostgresServer) []api.PostgresCopy {
	hosts := Hosts(d.Deployment)
	return slices.DeleteFunc(slices.Clone(s.Copies), func(c api.PostgresCopy) bool {
		return !kind.HasNode(hosts, c.Node)
	})
}

// withCopies gives a server as many copies as it should have. A copy stays on a node that does not respond, because another machine
// gets its disk.
func withCopies(d api.Target, s api.PostgresServer) api.PostgresServer {
	hosts := Hosts(d.Deployment)
	if s.Grows {
		s.Replicas = max(0, min(DefaultReplicas, len(hosts)-1))
	}
	s.Copies = staying(d, s)
	if _, leads := s.Primary(); leads || s.Founder > 0 { // otherwise it is unknown which copies have all data
		for len(s.Copies) > 1+s.Replicas {
			surplus := leastUseful(s.Copies)
			s.Copies = slices.DeleteFunc(s.Copies, func(c api.PostgresCopy) bool { return c == surplus })
		}
	}
	for len(s.Copies) < 1+s.Replicas {
		hosts = slices.DeleteFunc(hosts, func(n api.Identity) bool {
			_, has := s.CopyOn(n.Name)
			return has
		})
		if len(hosts) == 0 {
			break
		}
		n := bestHost(d, s, hosts)
		s.Copies = append(s.Copies, api.PostgresCopy{Number: freeNumber(d, s), Node: n.Name, Zone: n.Zone, State: api.CopyDown})
	}
	if _, exists := s.Copy(s.Founder); s.Founder > 0 && !exists && len(s.Copies) > 0 {
		s.Founder = s.Copies[0].Number
	}
	return s
}

func inZone(copies []api.PostgresCopy, zone string) int {
	return lists.Count(copies, func(c api.PostgresCopy) bool { return c.Zone == zone })
}

// leastUseful returns the copy that should go first. It is never the primary.
func leastUseful(copies []api.PostgresCopy) api.PostgresCopy {
	rank := func(c api.PostgresCopy) []int {
		return []int{kind.Bit(c.State == api.CopyPrimary), kind.Bit(c.InSync()), -inZone(copies, c.Zone), -c.Number}
	}
	return kind.Best(copies, rank)
}

// bestHost prefers another zone to all else, because a copy does not move later.
func bestHost(d api.Target, s api.PostgresServer, hosts []api.Identity) api.Identity {
	rank := func(n api.Identity) []int64 {
		away := slices.Contains(d.Drained, n.Name) || slices.Contains(d.Silent, n.Name)
		return []int64{int64(inZone(s.Copies, n.Zone)), int64(kind.Bit(away)), capacity.Held(d, n.Name)}
	}
	return kind.Best(hosts, rank)
}

// freeNumber returns a number that no copy has, and whose volume does not exist.
func freeNumber(d api.Target, s api.PostgresServer) int {
	for number := 1; ; number++ {
		if _, taken := s.Copy(number); !taken && d.Volumes[s.Volume(number)] == "" {
			return number
		}
	}
}
