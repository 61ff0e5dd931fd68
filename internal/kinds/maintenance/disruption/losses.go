package disruption

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/balancer"
)

// Losses says what the other nodes could not take over from these. The nodes themselves may be broken.
func (s Stack) Losses(cause Cause, nodes ...api.Identity) (out []string) {
	mains := namesWith(nodes, api.RoleMain)
	if len(mains) > 0 && !s.acceptsPause(cause) && !s.KeepsQuorum(mains...) {
		out = append(out, "there would be no majority of etcd's members")
	}
	if workers := namesWith(nodes, api.RoleWorker); len(workers) > 0 {
		out = append(out, s.endpointLosses(workers)...)
	}
	for _, n := range nodes {
		if needed, _ := s.Needs(s.Status, n); needed {
			out = append(out, "a service cannot do without "+n.Name+" now")
		}
	}
	return out
}

// acceptsPause reports whether etcd may pause, because it has too few members to do without one. Their disks stay.
func (s Stack) acceptsPause(cause Cause) bool {
	members := s.Status.Etcd.Members
	return cause == Update && members == 1 || cause == Reboot && members <= 2
}

// KeepsQuorum reports whether etcd has a quorum without these main nodes. A node may vote although its agent or its
// controller fails.
func (s Stack) KeepsQuorum(without ...string) bool {
	etcd := s.Status.Etcd
	leaving := lists.Count(without, func(name string) bool {
		return slices.Contains(etcd.Voters, name) || etcd.Voters == nil && s.isReady(name)
	})
	return etcd.Healthy-leaving > etcd.Members/2
}

// endpointLosses says why no other worker can serve the clients of these, if the stack has another.
func (s Stack) endpointLosses(workers []string) []string {
	others := lists.Filter(slices.Concat(s.Status.Nodes, s.Status.Missing), func(n api.NodeStatus) bool {
		return n.Has(api.RoleWorker) && !n.Spare && !slices.Contains(workers, n.Name)
	})
	ready := lists.Filter(others, func(n api.NodeStatus) bool { return n.State == api.NodeReady })
	if len(ready) == len(others) { // if none of them balances, the stack has only one load balancer
		return nil
	}
	own, balances := lists.Find(s.Status.Nodes, func(n api.NodeStatus) bool {
		return slices.Contains(workers, n.Name) && n.State == api.NodeReady && balancer.RunsOn(n)
	})
	switch {
	case balances && !slices.ContainsFunc(ready, balancer.RunsOn):
		return []string{own.Name + " has the only load balancer that works"}
	case len(ready) == 0 && s.Status.Deployed != "":
		return []string{"no other worker is ready"}
	}
	return nil
}

func (s Stack) isReady(node string) bool {
	return slices.ContainsFunc(s.Status.Nodes, func(n api.NodeStatus) bool {
		return n.Name == node && n.State == api.NodeReady
	})
}

func namesWith(nodes []api.Identity, role api.Role) (names []string) {
	for _, n := range nodes {
		if n.Has(role) {
			names = append(names, n.Name)
		}
	}
	return names
}

func includes(nodes []api.Identity, name string) bool {
	return slices.ContainsFunc(nodes, func(n api.Identity) bool { return n.Name == name })
}
