package routes

import (
	"slices"

	"devctl/api"
	"devctl/internal/network/mesh"
	"devctl/internal/postgres"
	"devctl/internal/proxy/haproxy"
)

// spareConnections let a full server answer with its own error, and take requests that cancel a query.
const spareConnections = 50

// toPrimaries returns the ports of the PostgreSQL servers at the endpoint. Each proxy finds the primary by itself, so a failover changes
// no file.
func toPrimaries(d api.Target) (out []haproxy.Listener) {
	for _, s := range d.Postgres {
		l := haproxy.Listener{Service: s.Service(), Port: s.Port, Published: []int{s.Port}, PrimaryPort: postgres.APIPort(s)}
		l.MaxConnections = postgres.MaxConnections(s) + spareConnections
		for _, n := range d.Nodes {
			if _, has := s.CopyOn(n.Name); has {
				l.Instances = append(l.Instances, haproxy.Instance{
					Name: n.Name, Addr: n.Address, Port: postgres.Port(s), Certified: postgres.CertificateName(n.Name),
				})
			}
		}
		if isOpen(d, s) {
			out = append(out, l)
		}
	}
	return out
}

// isOpen reports whether clients may reach a server.
func isOpen(d api.Target, s api.PostgresServer) bool {
	return !s.Deleted && !d.IsClosed(api.DropPostgres.Named(s.Name))
}

// atEndpoint returns listeners for a data node, which has the endpoint's address only for its own containers.
func atEndpoint(d api.Target, published []haproxy.Listener) []haproxy.Listener {
	out := slices.Clone(published)
	for i := range out {
		out[i].Address, out[i].Published = d.Endpoint.Address, nil
	}
	return out
}

// databasePorts returns the ports of the PostgreSQL server and of the Redis server that a service uses.
func databasePorts(d api.Target, service api.Service) (ports []int) {
	name, _ := api.SplitPostgres(service.Postgres)
	for _, s := range d.Postgres {
		if s.Name == name && isOpen(d, s) {
			ports = append(ports, s.Port)
		}
	}
	for _, s := range d.Servers {
		if s.Name == service.Server && s.Copies() > 1 && !s.Deleted {
			ports = append(ports, s.Port)
		}
	}
	return ports
}

// withDatabases tells the listeners of services for which databases their requests wait.
func withDatabases(d api.Target, all []haproxy.Listener) []haproxy.Listener {
	ports := map[string][]int{}
	for _, s := range d.Services {
		ports[s.Name] = databasePorts(d, s)
	}
	for i, l := range all {
		all[i].Databases = ports[l.Service]
	}
	return all
}

// localDatabases returns the ports of all databases if the endpoint's address moves between the nodes. Other nodes each
// have that address for their own containers.
func localDatabases(d api.Target) []mesh.LocalPorts {
	endpoint := address(d.Endpoint.Address)
	if !endpoint.IsValid() || d.Facts().MappedEndpoint || len(d.Endpoint.Servers) > 0 || d.HasDataDisks() {
		return nil
	}
	return []mesh.LocalPorts{
		{Address: endpoint, First: api.FirstServerPort, Last: api.LastServerPort},
		{Address: endpoint, First: api.FirstPostgresPort, Last: api.LastPostgresPort},
	}
}
