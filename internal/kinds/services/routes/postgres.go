package routes

import (
	"slices"

	"devctl/api"
	"devctl/internal/postgres"
	"devctl/internal/proxy/haproxy"
)

// toPrimaries returns the ports of the PostgreSQL servers at the endpoint. Each proxy finds the primary by itself, so a failover changes
// no file.
func toPrimaries(d api.Deployment) (out []haproxy.Listener) {
	for _, s := range d.Postgres {
		l := haproxy.Listener{Service: s.Service(), Port: s.Port, Published: []int{s.Port}, PrimaryPort: postgres.APIPort(s)}
		l.Transport = d.Transport
		for _, n := range d.Nodes {
			if _, has := s.CopyOn(n.Name); has {
				l.Instances = append(l.Instances, haproxy.Instance{
					Name: n.Name, Addr: n.Address, Port: postgres.Port(s), Certified: postgres.CertificateName(n.Name),
				})
			}
		}
		if !s.Deleted {
			out = append(out, l)
		}
	}
	return out
}

// atEndpoint returns listeners for a data node, which has the endpoint's address only for its own containers.
func atEndpoint(d api.Deployment, published []haproxy.Listener) []haproxy.Listener {
	out := slices.Clone(published)
	for i := range out {
		out[i].Address, out[i].Published = d.Endpoint.Address, nil
	}
	return out
}
