package state

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/failures"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

var (
	zoneName = regexp.MustCompile(`^[\w.-]{1,63}$`)
	unitName = regexp.MustCompile(`^\w[\w.@-]{0,254}$`)
)

// Correct replaces what the nodes' records say about things that the controllers know better. An attacker on a node can
// write anything into its record. So a record only counts for the state of what is assigned to its node.
func (s *State) Correct() {
	s.Elsewhere = map[string]string{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		Plain(&n.ID, &n.Version, &n.Config, &n.Trust, (*string)(&n.Role), &n.Address, &n.System.Failure)
		if !zoneName.MatchString(n.Zone) { // watchers get it in their environment
			n.Zone = ""
		}
		n.FailingLoops = plainLoops(n.FailingLoops)
		n.Identity, n.ID = s.identity(*n)
		n.HoldsEndpoint = n.HoldsEndpoint && slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return a.Node == n.Name && kinds.Balances(a) })
		kinds.Correct(n, s.Assignments)
	}
}

// plainLoops returns the first loops, with short and plain texts.
func plainLoops(all []api.FailingLoop) (out []api.FailingLoop) {
	for _, loop := range all[:min(len(all), api.MaxFailingLoops)] {
		loop.Text = failures.Shorten(loop.Text)
		Plain(&loop.Text)
		if unitName.MatchString(loop.Unit) { // users copy it into a command
			out = append(out, loop)
		}
	}
	return out
}

// identity returns who a node is, and the ID of its machine. The deployment does not contain elastic workers. For them, the
// first record counts, with the address that a controller has checked.
func (s *State) identity(n api.NodeRecord) (api.Identity, string) {
	if s.Deployment != nil {
		for _, id := range s.Deployment.AllNodes() {
			if id.Name != n.Name {
				continue
			}
			if n.Address != id.Address {
				s.Elsewhere[n.Name] = n.Address
			}
			return id, n.ID
		}
	}
	if t := s.Told.Nodes[n.Name]; t.Elastic != nil { // its name belongs to one machine
		return *t.Elastic, t.ID
	}
	n.Address = cmp.Or(s.Joined[n.Name], s.Placement.Addresses()[n.Name], n.Address) // its data moves to other nodes
	return n.Identity, n.ID
}

// Around returns the live nodes, and the elastic workers that are silent but still expected.
func (s State) Around() (live, silent []api.Identity) {
	live = lists.Map(s.Nodes, func(n api.NodeRecord) api.Identity { return n.Identity })
	for _, name := range slices.Sorted(maps.Keys(s.Told.Nodes)) {
		if elastic := s.Told.Nodes[name].Elastic; elastic != nil {
			silent = append(silent, *elastic)
		}
	}
	return live, silent
}

// Expects reports whether the node is part of the stack. Before the first deployment, any node may be.
func (s State) Expects(name string) bool { return s.Expected()(name) }

// Expected returns expects, for callers that ask about many nodes.
func (s State) Expected() func(name string) bool {
	names := sync.OnceValue(func() map[string]bool {
		out := map[string]bool{}
		for _, n := range s.Target().Nodes {
			out[n.Name] = true
		}
		return out
	})
	return func(name string) bool { return s.Deployment == nil || names()[name] }
}

// Missing returns the expected nodes that send no heartbeats, by name.
func (s State) Missing() []api.Identity {
	if s.Deployment == nil {
		return nil
	}
	records := s.Records()
	missing := slices.DeleteFunc(slices.Clone(s.Target().Nodes), func(n api.Identity) bool { return records[n.Name] != nil })
	slices.SortFunc(missing, func(a, b api.Identity) int { return planner.CompareNames(a.Name, b.Name) })
	return missing
}

// A node keeps its name when it gets another machine. What the controllers know about the old machine must not count
// for the new one.

// lost returns the nodes that have joined, and no longer respond.
func (s State) lost() (names []string) {
	records := s.Records()
	for name := range s.Told.Nodes {
		if records[name] == nil {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, planner.CompareNames)
	return names
}

// unjoined returns the nodes of the deployment that have never responded, or that the controllers have forgotten.
func (s State) unjoined() (names []string) {
	records := s.Records()
	for _, n := range s.Deployment.AllNodes() {
		if _, joined := s.Told.Nodes[n.Name]; !joined && records[n.Name] == nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// Gone reports whether a machine has a successor, or its node has left the stack.
func (s State) Gone(node, machine string) bool {
	if n, live := s.Node(node); live {
		return n.ID != machine
	}
	if last, known := s.Told.Nodes[node]; known {
		return last.ID != machine
	}
	return s.Joined[node] == "" // an elastic worker can return until it has lost its etcd user
}

// Drained returns the workers that instances should leave. The next machine of the same name takes instances again.
func (s State) Drained() []string {
	out := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Drains)), func(name string) bool { return s.Gone(name, s.Drains[name]) })
	if idle := s.Scaling.Progress.Leaving; idle != "" && !slices.Contains(out, idle) {
		out = append(out, idle)
	}
	return out
}

// Avoided returns the drained workers, and the nodes that are about to reboot.
func (s State) Avoided() []string {
	return lists.Union(s.Drained(), kind.Resting(s.Values, s.Nodes))
}

// MissedBeat is how much older than another node's record one is when its node has missed a heartbeat. Heartbeats come
// every 3 s.
const MissedBeat = 4 * time.Second

// Holders returns the live nodes that hold the endpoint's address. The record of a killed node stays until its lease
// ends. If another node has taken the address since and still sends heartbeats, the claim of the killed node no longer
// counts.
func (s State) Holders() []string {
	claims := lists.Filter(s.Nodes, func(n api.NodeRecord) bool { return n.HoldsEndpoint })
	var latest time.Time
	for _, n := range claims {
		if n.LastHeartbeat.After(latest) {
			latest = n.LastHeartbeat
		}
	}
	var out []string
	for _, n := range claims {
		if latest.Sub(n.LastHeartbeat) < MissedBeat {
			out = append(out, n.Name)
		}
	}
	return out
}
