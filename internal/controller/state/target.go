package state

import (
	"maps"
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// Target returns what should run. It needs a deployment.
func (s State) Target() api.Target { return planner.NewTarget(*s.Deployment, s.Known()) }

// Known returns all that a plan depends on. Previews get the same value.
func (s State) Known() api.Assigned {
	now := api.Assigned{Deployment: s.Deployment, Assignments: s.Assignments, StackFacts: s.Facts()}
	now.Live, now.Silent = s.Around()
	now.Spares = s.ExpectedSpares()
	return now
}

// Facts returns what the controllers know, and no spec says.
func (s State) Facts() api.StackFacts {
	f := kind.Complete(api.StackFacts{Volumes: s.Volumes, Passwords: s.Passwords.Valid(), Scaled: s.Scaled()}, s.Values)
	if s.Deployment == nil {
		return f
	}

	if !f.IsClosed(api.WholeStack) { // tasks write too
		f.Runs = s.unpausedRuns()
	}
	f.Paused = s.Paused()
	f.Replacing = s.replacing()
	f.ShardData = s.Deployment.LargestShard(s.Nodes)
	f.ShardUses = api.ShardUses(s.Nodes)

	f.Sizes = s.sizes()
	f.Lost = s.lost()
	f.Unjoined = s.unjoined()
	f.Suspects = s.Suspects
	f.Resting = kind.Resting(s.Values, s.Nodes)
	f.Drained = s.Avoided()
	f.Releases = map[string]string{}
	for _, n := range s.Nodes {
		f.Releases[n.Name] = n.Version
	}
	return f
}

// Closed reports whether the stack's services and ports are closed for its last backup.
func (s State) Closed() bool {
	return kind.Complete(api.StackFacts{}, s.Values).IsClosed(api.WholeStack)
}

// replacing returns the units of instances with hosts whose nodes have not applied their latest assignment yet.
func (s State) replacing() (units []string) {
	for _, a := range s.Assignments {
		u, reported := s.Units[a.Node][a.Unit]
		if a.Instance != nil && len(a.Instance.SitePorts) > 0 && reported && u.Hash != a.Hash {
			units = append(units, a.Unit)
		}
	}
	return units
}

// ownMemory is what a main node that works keeps for its system, etcd and devctl's programs.
const ownMemory = 512 << 20

// memoryForServices returns how many bytes services may reserve on a node. A data node keeps half of its memory free, because
// a server may hold its data twice while it saves it.
func (s State) memoryForServices(n api.NodeRecord) int64 {
	if n.Works {
		return max(1, int64(n.Memory)-ownMemory)
	}
	if n.Role != api.RoleData {
		return int64(n.Memory)
	}
	size := int64(n.Memory) / 2
	for _, a := range s.Assignments {
		if a.Node == n.Name {
			size -= kinds.Reserves(s.Deployment, a)
		}
	}
	return max(1, size) // 0 would mean that it is unknown
}

// ExpectedSpares returns the names of the spares that are part of the stack. An empty one only counts while it responds, so a
// machine that does not start holds up nothing else.
func (s State) ExpectedSpares() []string {
	if s.Deployment == nil {
		return nil
	}
	out := capacity.UsedSpares(s.Deployment.Spares, s.Volumes, s.Assignments)
	for _, name := range s.Spares {
		if _, live := s.Node(name); live && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// sizes returns the memory for services by node. A spare that is off has the machine type of its role.
func (s State) sizes() map[string]int64 {
	d := s.Deployment.WithSpares(s.ExpectedSpares())
	live, _ := s.Around()
	elastic := lists.Filter(live, func(n api.Identity) bool { return planner.IsElastic(d, n) })

	out := map[string]int64{}
	records := s.Records()
	for _, n := range slices.Concat(d.Nodes, elastic) {
		if record := records[n.Name]; record != nil && record.Memory > 0 && d.RunsInstances(n) {
			out[n.Name] = s.memoryForServices(*record)
		}
	}

	for _, spare := range lists.Without(d.Spares, d.Nodes) {
		var sizes []int64
		for _, n := range s.Nodes {
			if n.Role == spare.Role && n.Memory > 0 {
				sizes = append(sizes, s.memoryForServices(api.NodeRecord{Identity: spare, Memory: n.Memory}))
			}
		}
		if len(sizes) > 0 {
			out[spare.Name] = slices.Min(sizes)
		}
	}
	return out
}

// Scaled returns the decisions in the form that the planner needs.
func (s State) Scaled() api.Scaled {
	out := kind.Complete(api.Scaled{Moves: s.Scaling.Progress.Moves}, s.Values)
	if len(s.Scaling.Services) > 0 {
		out.Instances = map[string]int{}
	}
	for name, d := range s.Scaling.Services {
		out.Instances[name] = d.Count
	}
	return out
}

// LastPlan is a plan with its inputs.
type LastPlan struct {
	target  api.Target
	current []api.Assignment
	ops     []planner.Operation
}

// Operations returns what is left to do. Most passes and requests have the inputs of the last one, so it reuses that plan.
func (s State) Operations() []planner.Operation {
	if s.Planned == nil {
		return planner.Assignments(s.Target(), s.Assignments)
	}

	last := s.Planned.Load()
	target := s.Target()
	target.ShardData = 0 // these change with each key, and only obstacles depend on them
	target.ShardUses = nil
	if last == nil || !reflect.DeepEqual(last.target, target) || !slices.EqualFunc(last.current, s.Assignments, sameVersion) {
		target.Volumes = maps.Clone(target.Volumes) // the leader changes them
		last = &LastPlan{target, slices.Clone(s.Assignments), planner.Assignments(target, s.Assignments)}
		s.Planned.Store(last)
	}
	return slices.Clone(last.ops)
}

// sameVersion reports whether two assignments lead to the same plan. It compares their hashes, and what can change without these.
func sameVersion(a, b api.Assignment) bool {
	i, j := a.Instance, b.Instance
	return a.Node == b.Node && a.Unit == b.Unit && a.Hash == b.Hash && a.Retires() == b.Retires() &&
		(i == j || i != nil && j != nil && i.Address == j.Address && slices.Equal(i.Listens, j.Listens))
}

// Observed returns the state in the form that the planner needs.
func (s State) Observed() planner.Observed {
	judged := s.Judge()
	o := planner.Observed{Live: map[string]bool{}, Records: s.Nodes, Units: s.Units, Lagging: judged.Lagging, Emptied: judged.Emptied, Changed: s.Changed(), Ended: s.Ended()}
	for _, n := range s.Nodes {
		o.Live[n.Name] = true
	}
	o.Pinned = judged.Pinned
	o.Suspended = s.Suspended()
	o.Lost = s.lost()
	o.Owners = s.Owners()
	if holders := s.Holders(); len(holders) == 1 {
		o.Holder = holders[0]
	}
	return o
}

// Judge returns how the services are, apart from their units.
func (s State) Judge() kind.Status {
	var out kind.Status
	if s.Deployment == nil {
		return out
	}
	out = s.judgeScaling()
	d, current := planner.Sorted(s.Deployment.With(s.Facts()).WithEnvironments(), s.Assignments)
	v := kind.View{
		Deployment: d.Deployment, Facts: d.StackFacts, Assignments: current,
		Nodes: s.Nodes, Units: s.Units, Holders: s.Holders(), Values: s.Values,
	}
	out.Merge(kinds.Status(v))
	return out
}

// judgeScaling returns the last decisions, which become events, and the problem.
func (s State) judgeScaling() (out kind.Status) {
	add := func(service string, last Decision) {
		if last.Message != "" {
			out.Lines = append(out.Lines, kind.Line{About: "scaling/" + service, Event: api.Event{Level: kind.Info, Message: last.Message}})
		}
	}
	add("", s.Scaling.Workers)
	for _, service := range s.Deployment.Services {
		add(service.Name, s.Scaling.Services[service.Name])
	}
	if s.Scaling.Problem != "" {
		out.Add(api.CodeScalingStuck.Of("", "%s", s.Scaling.Problem))
	}
	return out
}

// Scales reports whether something follows the load, or has left decisions behind.
func (s State) Scales() bool {
	return s.Deployment != nil && (s.Deployment.Autoscale != nil || !reflect.DeepEqual(s.Scaling, Scaling{}) ||
		slices.ContainsFunc(s.Deployment.Services, func(service api.Service) bool { return service.Autoscale != nil }))
}

// WorkerLimits returns the deployment's limits, with the floor as their minimum.
func (s State) WorkerLimits() api.Autoscale {
	limits := *s.Deployment.Autoscale
	limits.Min = limits.Clamp(s.Scaling.Floor)
	return limits
}

// ScalingStatus returns the numbers that follow the load.
func (s State) ScalingStatus() (out []api.Scaling) {
	if !s.Scales() {
		return nil
	}
	add := func(service string, count int, limits api.Autoscale, last Decision) {
		out = append(out, api.Scaling{Service: service, Count: count, Min: limits.Min, Max: limits.Max, Last: last.Message, Time: last.Time})
	}
	d := s.Target()
	if d.Autoscale != nil {
		add("", len(d.ServiceWorkers()), s.WorkerLimits(), s.Scaling.Workers)
	}
	for _, service := range d.Services {
		if service.Autoscale != nil {
			add(service.Name, service.Instances, *service.Autoscale, s.Scaling.Services[service.Name])
		}
	}
	return out
}
