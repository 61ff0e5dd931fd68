// Package status tells viewers how the stack is: its status, its problems, its inventory and its metrics.
package status

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// Of evaluates the state: which nodes are live, what is wrong, and whether everything in the deployment runs. It
// does not cover etcd's members.
func Of(s state.State, stack string, now time.Time) api.Status {
	st := api.Status{Stack: stack, Deployed: s.Base(), Problems: []string{}, Nodes: []api.NodeStatus{}, Missing: []api.NodeStatus{}, Backups: kind.Backups.In(s.Values)}
	st = kind.Complete(st, s.Values)
	st.App, st.Apps = s.App(), s.Apps().Names
	judged := s.Judge()
	for _, n := range s.Nodes {
		one := nodeStatus(n, s.Units[n.Name])
		one.Spare, one.Unsaved = s.Deployment.IsSpare(n.Name), slices.Contains(judged.Unsaved, n.Name)
		st.Nodes = append(st.Nodes, one)
	}
	missing := s.Missing()
	for _, id := range missing {
		t := s.Told.Nodes[id.Name] // empty if the node has never joined
		st.Missing = append(st.Missing, api.NodeStatus{
			Name: id.Name, ID: t.ID, Role: id.Role, Works: id.Works, Zone: id.Zone, Address: id.Address,
			State: api.NodeMissing, LastHeartbeat: t.Silent, Units: []api.UnitStatus{}, Spare: s.Deployment.IsSpare(id.Name),
		})
	}
	slices.SortFunc(st.Nodes, planner.CompareNodes)
	slices.SortFunc(st.Missing, planner.CompareNodes)
	problem := func(some ...string) { st.Problems = append(st.Problems, some...) }
	if s.Deployment == nil {
		problem("nothing is deployed yet")
		problem(unitProblems(s, false)...)
		return st
	}
	d := *s.Deployment
	st.Endpoint, st.Serving = endpoint(d, s.Holders())
	st.Services = services(s)
	st.Backups.Moved = d.Backups.Left(st.Backups.Last)
	judged.AddTo(&st)
	if s.Worked != nil {
		st.Rollback = s.OwnWorked().Undone
	}
	problem(NodeProblems(s, missing, now)...)
	for _, name := range s.Told.Floods {
		problem(FloodProblem(name))
	}
	// A machine that is back sends heartbeats before all of its units are active.
	running := slices.Concat(unitProblems(s, false), assignmentProblems(s, false), judged.Problems)
	problem(running...)
	ops := s.Operations()
	addProgress(st.Services, s, ops)
	awaited := s.Awaited(ops)
	ops = slices.DeleteFunc(ops, func(op planner.Operation) bool { return !awaited(op.Assignment) })
	if !s.Leading && s.Told.Settled == s.Deployed {
		ops = nil // the leader runs another version of devctl, which writes other files than this one
	}
	if left := slices.DeleteFunc(slices.Clone(ops), func(op planner.Operation) bool { return op.Assignment.Instance != nil || op.Assignment.Auxiliary }); len(left) > 0 {
		problem(fmt.Sprintf("the deployment is in progress, changes left: %d", len(left)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Told.Clocks)) {
		problem(ClockProblem(name, s.Told.Clocks[name]))
	}
	st.Healthy = len(st.Problems) == 0
	seen := s.Observed()
	st.Settled = len(ops) == 0 && len(running) == 0 && !lingers(s) && len(seen.Changed) == 0 && !s.Passwords.Waiting() && !slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return awaited(a) && !seen.Done(a) })
	if st.Applied = st.Settled; !st.Settled {
		st.Applied, st.Postponed = applied(s, seen)
	}
	starting := map[string]int{}
	for _, a := range s.Assignments {
		starting[a.Node] += kind.Bit(a.Instance != nil && !a.Once() && !seen.Done(a) && !s.Fails(a))
	}
	for i, n := range st.Nodes {
		st.Nodes[i].Starting = starting[n.Name]
	}
	return st
}

// applied reports whether the deployment runs as far as it can without the lost nodes. It also returns the services
// whose changes wait for these.
func applied(s state.State, now planner.Observed) (done bool, waiting []string) {
	possible, postponed := planner.Split(s.Operations(), s.Assignments, now)
	awaited := s.Awaited(possible)
	for _, op := range postponed {
		// The proxy of a lost node, for example, is always behind, and no user misses it.
		if a := op.Assignment; awaited(a) && !a.Auxiliary && (a.Instance != nil || !now.OnLost(a)) {
			waiting = append(waiting, kinds.ServiceOf(a))
		}
	}
	unready := func(a api.Assignment) bool {
		brokenCopy := kinds.PartOf(a) > 0 && s.Fails(a)
		return awaited(a) && !now.Done(a) && !now.OnLost(a) && !brokenCopy
	}
	holdsPasswords := func(a api.Assignment) bool { return kinds.ChecksPasswords(a) && now.OnLost(a) }
	switch {
	case s.Worked == nil, !reflect.DeepEqual(s.Own(s.Worked.Services), s.Own(s.Deployment.Services)):
	case slices.ContainsFunc(possible, func(op planner.Operation) bool { return awaited(op.Assignment) }):
	case slices.ContainsFunc(s.Assignments, unready), lingers(s):
	case s.Passwords.Waiting() && !slices.ContainsFunc(s.Assignments, holdsPasswords):
	default:
		done = true
	}
	slices.Sort(waiting)
	return done, slices.Compact(waiting)
}

// lingers reports whether a node still has a unit that is no longer assigned to it, or a cancelled run. It may take a
// moment to stop. Those of other owners do not count.
func lingers(s state.State) bool {
	assigned := map[string]bool{}
	for _, a := range s.Assignments {
		assigned[discovery.AssignmentKey(a.Node, a.Unit)] = !s.Cancels(a)
	}
	for node, reported := range s.Units {
		for unit, u := range reported {
			ofMachine := u.Hash == ""
			if !ofMachine && !assigned[discovery.AssignmentKey(node, unit)] && !s.Foreign(unit) {
				return true
			}
		}
	}
	return slices.ContainsFunc(s.Nodes, func(n api.NodeRecord) bool { return n.Instances.Lingers(s.Units[n.Name]) })
}

// services returns the state of the services from Compose files.
func services(s state.State) []api.ServiceStatus {
	records, ready := s.Records(), map[string]int{}
	for _, a := range s.Assignments {
		ready[a.Service] += kind.Bit(!a.Once() && records[a.Node] != nil && kind.Units(s.Units).Done(a))
	}
	expires := map[string]time.Time{}
	for _, e := range s.Environments() {
		expires[e.Name] = e.Expires
	}
	var out []api.ServiceStatus
	starting := startingServices(s)
	for _, service := range s.Target().Services {
		st := api.ServiceStatus{Name: service.Name, Instances: service.Instances, Ports: service.Ports, UDP: service.UDP, URLs: service.URLs(), Trigger: service.Trigger, Marked: s.Runs.Marks[service.Name]}
		st.Running, st.Stopped = s.Runs.First(service.Name), service.Control.Stopped
		st.Redirects = service.RedirectURLs()
		st.App = s.Owners().Of(service.Name).App
		st.Starting = starting[service.Name]
		if last, known := s.Runs.Last[service.Name]; known {
			st.Last = &last
		}
		st.Done = service.Trigger.Once() && s.Succeeded(s.Runs, service)
		st.Ready, st.Environment = ready[service.Name], service.OfEnvironment
		st.Expires = expires[service.OfEnvironment]
		out = append(out, st)
	}
	return out
}

// startingServices returns those that should get instances, and had none when their owner's services last worked.
func startingServices(s state.State) map[string]bool {
	if s.Worked == nil {
		return nil
	}
	proven := s.Worked.Proven()
	out := map[string]bool{}
	for _, service := range s.Deployment.Services {
		before, known := proven[service.Name]
		served := known && before.Instances > 0 && !before.Control.Stopped
		out[service.Name] = !served && service.Instances > 0 && !service.Control.Stopped
	}
	return out
}

func nodeStatus(n api.NodeRecord, observed map[string]api.UnitStatus) api.NodeStatus {
	out := api.NodeStatus{
		Name: n.Name, ID: n.ID, Role: n.Role, Works: n.Works, Zone: n.Zone, Address: n.Address,
		State: api.NodeReady, LastHeartbeat: n.LastHeartbeat, Units: []api.UnitStatus{}, Config: n.Config, Trust: n.Trust, Layers: n.Layers,
		UnitsSeen: n.UnitsSeen,
		Repairs:   n.Repairs,
		Stopping:  n.System.Stopping,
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

// AddEtcd adds the state of etcd's members to a status.
func AddEtcd(ctx context.Context, db *store.Store, s state.State, st *api.Status) error {
	members, err := db.Members(ctx)
	if err != nil {
		return err
	}
	st.Etcd.Members = len(members)
	if slices.ContainsFunc(members, func(m store.Member) bool { return m.Full }) {
		st.Problems = append(st.Problems, "etcd's database is full and rejects changes until the controllers have freed space")
	}
	for _, m := range members {
		switch {
		case m.Healthy:
			st.Etcd.Voters = append(st.Etcd.Voters, m.Name)
		case m.Full: // reported once for all members
		case m.Learner:
			st.Problems = append(st.Problems, fmt.Sprintf("etcd member %s is still a learner", m.Name))
		default:
			st.Problems = append(st.Problems, fmt.Sprintf("etcd member %s is unhealthy", m.Name))
		}
		if m.Leader {
			st.Etcd.Leader = m.Name
		}
	}
	slices.SortFunc(st.Etcd.Voters, planner.CompareNames)
	st.Etcd.Healthy = len(st.Etcd.Voters)
	expected := len(db.Mains)
	if s.Deployment != nil { // on clouds, this machine stays when others are removed, and its configuration still has them
		expected = min(expected, len(kind.Group(s.Deployment.Nodes, api.RoleMain)))
	}
	if len(members) < expected {
		st.Problems = append(st.Problems, fmt.Sprintf("etcd has %d members, expected %d", len(members), expected))
	}
	st.Healthy = len(st.Problems) == 0
	return nil
}

// endpoint returns where clients connect. If each server serves them, that is the first one that responds.
func endpoint(d api.Deployment, holders []string) (e api.EndpointStatus, serving []string) {
	e = api.EndpointStatus{Address: d.Endpoint.ForClients(), Port: d.Balancer.Port}
	switch {
	case d.Endpoint.Everywhere() && len(holders) > 0:
		e.Address, serving = d.Endpoint.Servers[holders[0]], holders
	case len(holders) == 1:
		e.Holder = holders[0]
	}
	stats := kind.HostPort(e.Address, d.Balancer.StatsPort)
	e.StatsURL = fmt.Sprintf("%s://%s/stats", api.StatsScheme(d.Balancer.TLS), stats)
	return e, serving
}
