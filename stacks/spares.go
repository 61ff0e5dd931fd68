package stacks

import (
	"slices"

	"devctl/api"
)

// Spares returns the nodes that only run while they are needed, in slot order. They are the workers beyond min on a local
// stack, and the data nodes beyond count on AWS.
func (s *Spec) Spares() []api.Identity {
	switch worker, data := s.Nodes.Worker, s.Nodes.Data; {
	case !s.Facts().ElasticWorkers && worker.Max > worker.Min:
		return s.slots(api.RoleWorker, worker.Max)[worker.Min:]
	case s.Provider == ProviderAWS && data.Max > data.Count:
		return s.slots(api.RoleData, data.Max)[data.Count:]
	}
	return nil
}

// AllNodes returns the Identities, followed by the Spares.
func (s *Spec) AllNodes() []api.Identity { return slices.Concat(s.Identities(), s.Spares()) }

// Slots returns the Group of a role, followed by its Spares.
func (s *Spec) Slots(role api.Role) []api.Identity {
	return append(s.Group(role), slices.DeleteFunc(s.Spares(), func(n api.Identity) bool { return n.Role != role })...)
}

func (l *loader) validateDataMax() {
	const path = "devctl:nodes.data.max"
	switch data := l.spec.Nodes.Data; {
	case data.Max == 0, !l.sound(path, "devctl:provider", "devctl:nodes.data.count", "devctl:nodes.data.disk", "devctl:network.cidr"):
	case !l.spec.Facts().Disks:
		l.invalid(path, data.Max, "must be left out on the local provider, whose workers run the Redis servers: use devctl:nodes.worker.max")
	case data.Disk == 0:
		l.invalid(path, data.Max, "must be left out without devctl:nodes.data.disk: on clouds, Redis servers need disks")
	case data.Max < data.Count || data.Max > l.spec.plan().maxData():
		l.invalid(path, data.Max, "must be a number from count, %d, to %d", data.Count, min(api.MaxMembers, l.spec.plan().maxData()))
	}
}
