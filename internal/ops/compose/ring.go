package compose

import (
	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// noteRing notes a member of a Cassandra ring that would announce the first address of its container.
func (l *reader) noteRing(path string, s api.Service) {
	const listen = "CASSANDRA_LISTEN_ADDRESS"
	engine, _ := containers.EngineOf(s.Image)
	if engine.Name != "Cassandra" || s.Environment["CASSANDRA_SEEDS"] == "" {
		return
	}
	if address := s.Environment[listen]; address == "" || address == "auto" {
		l.note(path+".environment", "lets Cassandra announce an address that only works inside its node: "+
			"set %s to the instance's hostname, such as %s-1", listen, s.Name)
	}
}
