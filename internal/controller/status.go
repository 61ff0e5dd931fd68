package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/units"
)

// status evaluates the state: which nodes are live, what is wrong, and whether everything in the deployment runs. It
// does not cover etcd's members.
func (s state) status(stack string, now time.Time) api.Status {
	st := api.Status{Stack: stack, Deployed: s.deployed, Problems: []string{}, Nodes: []api.NodeStatus{}, Missing: []api.NodeStatus{}, Backups: kind.Backups.In(s.values)}
	st = kind.Complete(st, s.values)
	judged := s.judge()
	for _, n := range s.nodes {
		one := nodeStatus(n, s.units[n.Name])
		one.Spare, one.Unsaved = s.deployment.IsSpare(n.Name), slices.Contains(judged.Unsaved, n.Name)
		st.Nodes = append(st.Nodes, one)
	}
	missing := s.missing()
	for _, id := range missing {
		t := s.told.Nodes[id.Name] // empty if the node has never joined
		st.Missing = append(st.Missing, api.NodeStatus{
			Name: id.Name, ID: t.ID, Role: id.Role, Zone: id.Zone, Address: id.Address,
			State: api.NodeMissing, LastHeartbeat: t.Silent, Units: []api.UnitStatus{}, Spare: s.deployment.IsSpare(id.Name),
		})
	}
	slices.SortFunc(st.Nodes, plan.CompareNodes)
	slices.SortFunc(st.Missing, plan.CompareNodes)
	problem := func(some ...string) { st.Problems = append(st.Problems, some...) }
	if s.deployment == nil {
		problem("nothing is deployed yet")
		problem(s.unitProblems(false)...)
		return st
	}
	d := *s.deployment
	st.Endpoint = api.EndpointStatus{
		Address: d.Endpoint.Address, Port: d.Balancer.Port,
		StatsURL: fmt.Sprintf("%s://%s/stats", api.StatsScheme(d.Balancer.TLS), net.JoinHostPort(d.Endpoint.Address, strconv.Itoa(d.Balancer.StatsPort))),
	}
	if holders := s.holders(); len(holders) == 1 {
		st.Endpoint.Holder = holders[0]
	}
	st.Services = s.services()
	judged.AddTo(&st)
	if s.worked != nil {
		st.Rollback = s.worked.Undone
	}
	problem(s.nodeProblems(missing, now)...)
	for _, name := range s.told.Floods {
		problem(floodProblem(name))
	}
	// A machine that is back sends heartbeats before all of its units are active.
	running := slices.Concat(s.unitProblems(false), s.assignmentProblems(false), judged.Problems)
	problem(running...)
	ops := s.operations()
	awaited := s.awaited(ops)
	ops = slices.DeleteFunc(ops, func(op plan.Operation) bool { return !awaited(op.Assignment) })
	if !s.leading && s.told.Settled == s.deployed {
		ops = nil // the leader runs another version of devctl, which writes other files than this one
	}
	if left := slices.DeleteFunc(slices.Clone(ops), func(op plan.Operation) bool { return op.Assignment.Instance != nil || op.Assignment.Auxiliary }); len(left) > 0 {
		problem(fmt.Sprintf("the deployment is in progress, changes left: %d", len(left)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.told.Clocks)) {
		problem(clockProblem(name, s.told.Clocks[name]))
	}
	st.Healthy = len(st.Problems) == 0
	seen := s.observed()
	st.Settled = len(ops) == 0 && len(running) == 0 && !s.lingers() && len(seen.Changed) == 0 && !s.passwords.waiting() && !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return awaited(a) && !seen.Done(a) })
	if st.Applied = st.Settled; !st.Settled {
		st.Applied, st.Postponed = s.applied(seen)
	}
	starting := map[string]int{}
	for _, a := range s.assignments {
		starting[a.Node] += kind.Bit(a.Instance != nil && !a.Once() && !seen.Done(a) && !s.fails(a))
	}
	for i, n := range st.Nodes {
		st.Nodes[i].Starting = starting[n.Name]
	}
	return st
}

// lingers reports whether a node still has a unit that is no longer assigned to it. It may take a moment to stop.
func (s state) lingers() bool {
	assigned := map[string]bool{}
	for _, a := range s.assignments {
		assigned[discovery.AssignmentKey(a.Node, a.Unit)] = true
	}
	for node, reported := range s.units {
		for unit, u := range reported {
			if u.Hash != "" && !assigned[discovery.AssignmentKey(node, unit)] { // others came with the machine
				return true
			}
		}
	}
	return slices.ContainsFunc(s.nodes, func(n api.NodeRecord) bool { return n.Instances.Lingers(s.units[n.Name]) })
}

// serviceProblems returns what is wrong with the services from Compose files. They do not make the stack unhealthy: no machine
// must wait for somebody's broken service.
func (s state) serviceProblems() []string {
	if s.deployment == nil {
		return nil
	}
	var out []string
	if s.worked != nil && s.worked.Undone != nil {
		out = append(out, undone(*s.worked.Undone))
	}
	for _, name := range s.drained() {
		if _, live := s.node(name); live && name != s.scaling.Progress.Leaving {
			out = append(out, fmt.Sprintf("%s is drained and gets no instances; `devctl drain %[1]s --undo` ends this", name))
		}
	}
	return slices.Concat(out, s.sizeProblems(), s.volumeProblems(), s.unitProblems(true), s.assignmentProblems(true))
}

// volumeProblems returns the services that cannot move away from a silent node, because it has their data.
func (s state) volumeProblems() []string {
	var out []string
	for _, service := range api.VolumeUsers(s.deployment.Services) {
		for _, v := range service.Volumes {
			node, _ := api.SplitLocation(s.volumes[v.Name])
			if _, live := s.node(node); node != "" && !live {
				out = append(out, fmt.Sprintf("%s waits for %s, which has its volume %s", service.Name, node, v.Name))
			}
		}
	}
	records := s.records()
	for _, op := range s.operations() {
		a := op.Assignment
		if records[a.Node] == nil && op.Kind == plan.Delete && units.IsFromCompose(a.Unit) && a.Instance != nil && len(a.Instance.Volumes) > 0 {
			out = append(out, fmt.Sprintf("%s may still write to its volume on %s, so nothing replaces it until that node is back or replaced", a.Service, a.Node))
		}
	}
	return out
}

// services returns the state of the services from Compose files.
func (s state) services() []api.ServiceStatus {
	records, ready := s.records(), map[string]int{}
	for _, a := range s.assignments {
		ready[a.Service] += kind.Bit(!a.Once() && records[a.Node] != nil && kind.Units(s.units).Done(a))
	}
	var out []api.ServiceStatus
	for _, service := range s.target().Services {
		st := api.ServiceStatus{Name: service.Name, Instances: service.Instances, Ports: service.Ports, UDP: service.UDP, URLs: service.URLs(), Trigger: service.Trigger, Marked: s.runs.Marks[service.Name]}
		st.Running, st.Stopped = s.runs.first(service.Name), service.Control.Stopped
		if last, known := s.runs.Last[service.Name]; known {
			st.Last = &last
		}
		st.Done = service.Trigger.Once() && s.succeeded(s.runs, service)
		st.Ready, st.Environment = ready[service.Name], service.OfEnvironment
		out = append(out, st)
	}
	return out
}

func nodeStatus(n api.NodeRecord, observed map[string]api.UnitStatus) api.NodeStatus {
	out := api.NodeStatus{
		Name: n.Name, ID: n.ID, Role: n.Role, Zone: n.Zone, Address: n.Address,
		State: api.NodeReady, LastHeartbeat: n.LastHeartbeat, Units: []api.UnitStatus{}, Config: n.Config, Trust: n.Trust, Layers: n.Layers,
	}
	for _, u := range observed {
		out.Units = append(out.Units, u)
		if !u.Ready() && !kinds.Dispensable(u.Name) {
			out.State = api.NodeDegraded
		}
	}
	slices.SortFunc(out.Units, func(a, b api.UnitStatus) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// missing returns the expected nodes that send no heartbeats, by name.
func (s state) missing() []api.Identity {
	if s.deployment == nil {
		return nil
	}
	records := s.records()
	missing := slices.DeleteFunc(slices.Clone(s.target().Nodes), func(n api.Identity) bool { return records[n.Name] != nil })
	slices.SortFunc(missing, func(a, b api.Identity) int { return plan.CompareNames(a.Name, b.Name) })
	return missing
}

// nodeProblems returns since when nodes are missing, and whether there are too few elastic workers.
func (s state) nodeProblems(missing []api.Identity, now time.Time) []string {
	var out []string
	for _, n := range missing {
		t, known := s.told.Nodes[n.Name]
		switch {
		case !known:
			out = append(out, n.Name+" has not joined yet")
		case t.Silent.IsZero(): // it has just gone
			out = append(out, n.Name+" stopped sending heartbeats")
		default:
			out = append(out, fmt.Sprintf("%s has been silent for %s", n.Name, now.Sub(t.Silent).Round(time.Second)))
		}
	}
	if e := s.deployment.Workers; e != nil {
		live := len(slices.DeleteFunc(slices.Clone(s.nodes), func(n api.NodeRecord) bool { return n.Role != api.RoleWorker }))
		if live < e.Min {
			out = append(out, fmt.Sprintf("%d of at least %d workers are running", live, e.Min))
		}
	}
	return out
}

// floodProblem describes a node that writes too much to etcd.
func floodProblem(node string) string {
	return fmt.Sprintf("%s writes too much to etcd and is slowed down; find the cause: devctl logs %s", node, node)
}

// unitProblems returns the units on live nodes that do not work: the dispensable ones, or all others.
func (s state) unitProblems(own bool) []string {
	var out []string
	for _, n := range s.nodes {
		if len(s.units[n.Name]) == 0 && !own {
			out = append(out, fmt.Sprintf("%s has not reported its units yet", n.Name))
		}
		for _, u := range nodeStatus(n, s.units[n.Name]).Units {
			if !u.Ready() && !units.IsRun(u.Name) && own == kinds.Dispensable(u.Name) {
				out = append(out, u.On(n.Name)) // its own message is in its status
			}
		}
	}
	return out
}

// because turns a message of several lines into the end of a sentence.
func because(message string) string {
	if message = strings.TrimSpace(message); message == "" {
		return ""
	}
	return ": " + strings.Join(strings.Split(message, "\n"), "; ")
}

// assignmentProblems returns the assigned units on live nodes that their agent has not started or updated yet, selected as
// in unitProblems.
func (s state) assignmentProblems(own bool) []string {
	records := s.records()
	var out []string
	for _, a := range s.assignments {
		u, known := s.units[a.Node][a.Unit]
		switch {
		case records[a.Node] == nil: // the node itself is a problem
		case own != (a.Instance != nil || kinds.Dispensable(a.Unit)), a.Once():
		case !known:
			out = append(out, fmt.Sprintf("%s on %s has not been started yet", a.Unit, a.Node))
		case u.Ready() && u.Hash != a.Hash:
			out = append(out, fmt.Sprintf("%s on %s has not applied the last change yet%s", a.Unit, a.Node, because(u.Message)))
		}
	}
	return out
}

// judge returns how the services are, apart from their units.
func (s state) judge() kind.Status {
	var out kind.Status
	if s.deployment == nil {
		return out
	}
	out = s.judgeScaling()
	v := kind.View{Nodes: s.nodes, Holders: s.holders(), Values: s.values}
	v.Deployment, v.Assignments = plan.Sorted(*s.withEnvironments().deployment, s.assignments)
	out.Merge(kinds.Status(v))
	return out
}

// addEtcd adds the state of etcd's members to a status.
func (c *controller) addEtcd(ctx context.Context, s state, st *api.Status) error {
	members, err := c.members(ctx)
	if err != nil {
		return err
	}
	st.Etcd.Members = len(members)
	if slices.ContainsFunc(members, func(m member) bool { return m.full }) {
		st.Problems = append(st.Problems, "etcd's database is full and rejects changes until the controllers have freed space")
	}
	for _, m := range members {
		switch {
		case m.healthy:
			st.Etcd.Voters = append(st.Etcd.Voters, m.name)
		case m.full: // reported once for all members
		case m.learner:
			st.Problems = append(st.Problems, fmt.Sprintf("etcd member %s is still a learner", m.name))
		default:
			st.Problems = append(st.Problems, fmt.Sprintf("etcd member %s is unhealthy", m.name))
		}
		if m.leader {
			st.Etcd.Leader = m.name
		}
	}
	slices.SortFunc(st.Etcd.Voters, plan.CompareNames)
	st.Etcd.Healthy = len(st.Etcd.Voters)
	expected := len(c.mains)
	if s.deployment != nil { // on clouds, this machine stays when others are removed, and its configuration still has them
		expected = min(expected, len(kind.Group(s.deployment.Nodes, api.RoleMain)))
	}
	if len(members) < expected {
		st.Problems = append(st.Problems, fmt.Sprintf("etcd has %d members, expected %d", len(members), expected))
	}
	st.Healthy = len(st.Problems) == 0
	return nil
}
