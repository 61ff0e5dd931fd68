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
	"devctl/internal/api/owner"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/planner"
	"devctl/units"
)

// Of evaluates the state: which nodes are live, what is wrong, and whether everything in the deployment runs. It
// does not cover etcd's members.
func Of(cluster state.State, stack string, now time.Time) api.Status {
	status := api.Status{
		Stack:    stack,
		Deployed: cluster.Base(),
		Backups:  kind.Backups.In(cluster.Values),
	}
	status = kind.Complete(status, cluster.Values)
	status.App = cluster.App()
	status.Apps = cluster.Apps().Names

	judged := cluster.Judge()
	missing := cluster.Missing()
	status.Nodes = liveNodes(cluster, judged.Unsaved)
	status.Missing = missingNodes(cluster, missing)
	if cluster.Deployment == nil {
		status.Add(api.CodeNothingDeployed.Of("", "nothing is deployed yet"))
		status.Add(unitConditions(cluster, now)...)
		return status
	}

	status.Endpoint, status.Serving = endpoint(*cluster.Deployment, cluster.Holders())
	status.Services = services(cluster)
	status.Pauses = cluster.Runs.Pauses
	status.Backups.Moved = cluster.Deployment.Backups.Left(status.Backups.Last)
	judged.AddTo(&status)
	if worked := cluster.OwnWorked(); worked != nil && worked.Undone != nil && worked.Undone.Obstacle == "" {
		status.Rollback = worked.Undone
	}

	found := NodeProblems(cluster, missing, now)
	for _, name := range cluster.Told.Floods {
		found = append(found, FloodProblem(name))
	}
	// A machine that is back sends heartbeats before all of its units are active.
	ofUnits := slices.Concat(unitConditions(cluster, now), withoutFirstProxy(cluster, judged.Conditions))
	notRunning := ofUnits.Blocking()
	found = slices.Concat(found, unserved(cluster, status.Services), stopped(cluster, status.Services), paused(cluster), ofUnits)

	ops := cluster.Operations()
	addProgress(status.Services, cluster, ops)
	awaited := cluster.Awaited(ops)
	ops = slices.DeleteFunc(ops, func(op planner.Operation) bool { return !awaited(op.Assignment) })
	if !cluster.Leading && cluster.Told.Settled == cluster.Deployed {
		ops = nil // the leader runs another version of devctl, which writes other files than this one
	}
	ofServices := func(op planner.Operation) bool { return op.Assignment.Instance != nil || op.Assignment.Auxiliary }
	if left := slices.DeleteFunc(slices.Clone(ops), ofServices); len(left) > 0 {
		found = append(found, api.CodeDeploying.Of("", "the deployment is in progress, changes left: %d", len(left)))
	}

	for _, name := range slices.Sorted(maps.Keys(cluster.Told.Clocks)) {
		found = append(found, ClockProblem(name, cluster.Told.Clocks[name]))
	}
	status.Add(withOwners(cluster, found)...)

	observed := cluster.Observed()
	unready := func(a api.Assignment) bool { return awaited(a) && !observed.Done(a) }
	status.Settled = len(ops) == 0 && len(notRunning) == 0 && !lingers(cluster) && len(observed.Changed) == 0 &&
		!cluster.Passwords.Waiting() && !slices.ContainsFunc(cluster.Assignments, unready)
	status.Applied = status.Settled
	if !status.Settled {
		status.Applied, status.Postponed = applied(cluster, observed)
	}

	countStarting(status.Nodes, cluster, observed)
	return status
}

// liveNodes returns the nodes that send heartbeats, sorted.
func liveNodes(cluster state.State, unsaved []string) []api.NodeStatus {
	nodes := []api.NodeStatus{}
	for _, record := range cluster.Nodes {
		node := nodeStatus(record, cluster.Units[record.Name])
		node.Spare = cluster.Deployment.IsSpare(record.Name)
		node.Unsaved = slices.Contains(unsaved, record.Name)
		nodes = append(nodes, node)
	}
	slices.SortFunc(nodes, planner.CompareNodes)
	return nodes
}

// missingNodes returns what is known about the nodes that send none, sorted.
func missingNodes(cluster state.State, missing []api.Identity) []api.NodeStatus {
	nodes := []api.NodeStatus{}
	for _, id := range missing {
		last := cluster.Told.Nodes[id.Name] // empty if the node has never joined
		nodes = append(nodes, api.NodeStatus{
			Name: id.Name, ID: last.ID, Role: id.Role, Works: id.Works, Zone: id.Zone, Address: id.Address,
			State:         api.NodeMissing,
			LastHeartbeat: last.Silent,
			Units:         []api.UnitStatus{},
			Spare:         cluster.Deployment.IsSpare(id.Name),
		})
	}
	slices.SortFunc(nodes, planner.CompareNodes)
	return nodes
}

// countStarting sets how many instances are starting on each node.
func countStarting(nodes []api.NodeStatus, cluster state.State, observed planner.Observed) {
	starting := map[string]int{}
	for _, a := range cluster.Assignments {
		if a.Instance != nil && !a.Once() && !observed.Done(a) && !cluster.Fails(a) {
			starting[a.Node]++
		}
	}
	for i, node := range nodes {
		nodes[i].Starting = starting[node.Name]
	}
}

// applied reports whether the deployment runs as far as it can without the lost nodes. It also returns the services
// whose changes wait for these.
func applied(cluster state.State, observed planner.Observed) (done bool, waiting []string) {
	possible, postponed := planner.Split(cluster.Operations(), cluster.Assignments, observed)
	awaited := cluster.Awaited(possible)
	for _, op := range postponed {
		// The proxy of a lost node, for example, is always behind, and no user misses it.
		if a := op.Assignment; awaited(a) && !a.Auxiliary && (a.Instance != nil || !observed.OnLost(a)) {
			waiting = append(waiting, kinds.ServiceOf(a))
		}
	}

	unready := func(a api.Assignment) bool {
		brokenCopy := kinds.PartOf(a) > 0 && cluster.Fails(a)
		return awaited(a) && !observed.Done(a) && !observed.OnLost(a) && !brokenCopy
	}
	holdsPasswords := func(a api.Assignment) bool { return kinds.ChecksPasswords(a) && observed.OnLost(a) }

	switch {
	case cluster.Worked == nil, !reflect.DeepEqual(cluster.Own(cluster.Worked.Services), cluster.Own(cluster.Deployment.Services)):
	case slices.ContainsFunc(possible, func(op planner.Operation) bool { return awaited(op.Assignment) }):
	case slices.ContainsFunc(cluster.Assignments, unready), lingers(cluster):
	case cluster.Passwords.Waiting() && !slices.ContainsFunc(cluster.Assignments, holdsPasswords):
	default:
		done = true
	}
	slices.Sort(waiting)
	return done, slices.Compact(waiting)
}

// lingers reports whether a node still has a unit that is no longer assigned to it, or a cancelled run. It may take a
// moment to stop. Those of other owners do not count, nor do those that have retired.
func lingers(cluster state.State) bool {
	assigned := map[string]bool{}
	for _, a := range cluster.Assignments {
		assigned[discovery.AssignmentKey(a.Node, a.Unit)] = !cluster.Cancels(a)
	}
	for node, reported := range cluster.Units {
		for unit, u := range reported {
			ofMachine := u.Hash == ""
			if !ofMachine && !assigned[discovery.AssignmentKey(node, unit)] && !cluster.Foreign(unit) &&
				!hasRetired(cluster, u) {
				return true
			}
		}
	}
	return slices.ContainsFunc(cluster.Nodes, func(n api.NodeRecord) bool { return n.Instances.Lingers(cluster.Units[n.Name]) })
}

// hasRetired reports whether a unit without an assignment is an old instance of a service whose instances retire. Its
// successor has the clients, so no deployment waits until its last connections have ended. One with a volume is always
// awaited, as in planner.MayRetire.
func hasRetired(cluster state.State, u api.UnitStatus) bool {
	if cluster.Deployment == nil || u.Mounts || !api.IsInstance(u.Name) || units.IsRun(u.Name) {
		return false
	}
	s := cluster.Service(owner.ServiceOf(u.Name))
	if s == nil || s.Instances == 0 || s.Control.Stopped {
		return false
	}
	return s.StartFirst && len(s.Sites) > 0 && scheduler.ChecksFirst(*s) && len(s.UDP)+len(s.Stored()) == 0
}

// services returns the state of the services from Compose files.
func services(cluster state.State) []api.ServiceStatus {
	records := cluster.Records()
	ready := map[string]int{}
	for _, a := range cluster.Assignments {
		counts := !a.Once() && !a.Retires() && records[a.Node] != nil
		ready[a.Service] += kind.Bit(counts && kind.Units(cluster.Units).Done(a))
	}
	expires := map[string]time.Time{}
	for _, e := range cluster.Environments() {
		expires[e.Name] = e.Expires
	}

	var out []api.ServiceStatus
	starting := startingServices(cluster)
	for _, service := range cluster.Target().Services {
		st := api.ServiceStatus{
			Name:      service.Name,
			Instances: service.Instances,
			Ports:     service.Ports,
			UDP:       service.UDP,
			URLs:      service.URLs(),
			Trigger:   service.Trigger,
			Marked:    cluster.Runs.Marks[service.Name],
		}
		st.Running = cluster.Runs.First(service.Name)
		st.Stopped = service.Control.Stopped
		st.Closed = closedPorts(service, cluster.ClosedPorts)
		st.Redirects = service.RedirectURLs()
		st.App = cluster.Owners().Of(service.Name).App
		st.Starting = starting[service.Name]
		if last, known := cluster.Runs.Last[service.Name]; known {
			st.Last = &last
			st.LastSuccess = last.LastSuccess()
		}
		st.NextRun = nextRun(cluster, service)
		st.Done = service.Trigger.Once() && cluster.Succeeded(cluster.Runs, service)
		st.Ready = ready[service.Name]
		st.Environment = service.OfEnvironment
		st.Expires = expires[service.OfEnvironment]
		out = append(out, st)
	}
	return out
}

// closedPorts returns those of the stack's closed ports that a service publishes.
func closedPorts(service api.Service, closed []string) (own []string) {
	add := func(ports []api.ServicePort, udp bool) {
		for _, port := range ports {
			if name := port.PublishedName(udp); slices.Contains(closed, name) {
				own = append(own, name)
			}
		}
	}
	add(service.Ports, false)
	add(service.UDP, true)
	return own
}

// stopped names the services that a user has stopped, because their clients get no answer either.
func stopped(cluster state.State, services []api.ServiceStatus) (out api.Conditions) {
	for _, s := range services {
		if own := cluster.Service(s.Name); own != nil && own.Control.Stopped && !cluster.Closed() { // a closed stack refuses to start it
			c := api.CodeServiceStopped.Of(s.Name, "service %s is stopped", s.Name)
			out = append(out, c.WithNext("`devctl service start %s` starts it", s.Name))
		}
	}
	return out
}

// startingServices returns those that should get instances, and had none when their owner's services last worked.
func startingServices(cluster state.State) map[string]bool {
	if cluster.Worked == nil {
		return nil
	}
	proven := cluster.Worked.Proven()
	out := map[string]bool{}
	for _, service := range cluster.Deployment.Services {
		before, known := proven[service.Name]
		served := known && before.Instances > 0 && !before.Control.Stopped
		out[service.Name] = !served && service.Instances > 0 && !service.Control.Stopped
	}
	return out
}

func nodeStatus(n api.NodeRecord, observed map[string]api.UnitStatus) api.NodeStatus {
	out := api.NodeStatus{
		Name: n.Name, ID: n.ID, Role: n.Role, Works: n.Works, Zone: n.Zone, Address: n.Address,
		State: api.NodeReady, LastHeartbeat: n.LastHeartbeat, Units: []api.UnitStatus{}, Config: n.Config, Trust: n.Trust,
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
func AddEtcd(ctx context.Context, db *store.Store, cluster state.State, status *api.Status) error {
	members, err := db.Members(ctx)
	if err != nil {
		return err
	}
	addEtcd(members, len(db.Mains), cluster, status)
	return nil
}

// addEtcd is AddEtcd for known members. expected is the number of main nodes in this machine's configuration.
func addEtcd(members []store.Member, expected int, cluster state.State, status *api.Status) {
	status.Etcd.Members = len(members)
	if slices.ContainsFunc(members, func(member store.Member) bool { return member.Full }) {
		status.Add(api.CodeEtcdFull.Of("", "etcd's database is full and rejects changes until the controllers have freed space"))
	}
	for _, member := range members {
		switch {
		case member.Healthy:
			status.Etcd.Voters = append(status.Etcd.Voters, member.Name)
		case member.Full: // reported once for all members
		case member.Learner:
			status.Add(api.CodeEtcdIncomplete.Of("", "etcd member %s is still a learner", member.Name).On(member.Name))
		default:
			status.Add(api.CodeEtcdIncomplete.Of("", "etcd member %s is unhealthy", member.Name).On(member.Name))
		}
		if member.Leader {
			status.Etcd.Leader = member.Name
		}
	}
	slices.SortFunc(status.Etcd.Voters, planner.CompareNames)
	status.Etcd.Healthy = len(status.Etcd.Voters)

	if cluster.Deployment != nil { // on clouds, this machine stays when others are removed, and its configuration still has them
		expected = min(expected, len(kind.Group(cluster.Deployment.Nodes, api.RoleMain)))
	}
	if len(members) < expected {
		status.Add(api.CodeEtcdIncomplete.Of("", "etcd has %d members, expected %d", len(members), expected))
	}
}

// endpoint returns where clients connect. If each server serves them, that is the first one that responds.
func endpoint(d api.Deployment, holders []string) (e api.EndpointStatus, serving []string) {
	e = api.EndpointStatus{Address: d.Endpoint.ForClients(), Port: d.Balancer.Port}
	switch {
	case d.Endpoint.Everywhere() && len(holders) > 0:
		e.Address = d.Endpoint.Servers[holders[0]]
		serving = holders
	case len(holders) == 1:
		e.Holder = holders[0]
	}
	stats := kind.HostPort(e.Address, d.Balancer.StatsPort)
	e.StatsURL = fmt.Sprintf("%s://%s/stats", api.StatsScheme(d.Balancer.TLS), stats)
	return e, serving
}
