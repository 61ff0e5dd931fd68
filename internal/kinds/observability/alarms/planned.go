package alarms

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

const (
	// patience is how long planned work may take until it counts as a fault.
	patience = 10 * time.Minute
	// settleTime is how long the members and instances of a node may need after its planned return.
	settleTime = 2 * time.Minute
	// shortestOutage lets Prometheus see the loss of a node that is back at once.
	shortestOutage = 45 * time.Second
	// reconnectTime is how long nodes may need to find a new main node.
	reconnectTime = 3 * time.Minute
)

// presence is what the leaders know about a node.
type presence struct {
	api.Identity
	Machine string    `json:"machine,omitempty"`
	Config  string    `json:"config,omitempty"`
	Started time.Time `json:"started,omitzero"` // of its agent
	Excused time.Time `json:"excused,omitzero"` // since when it is away as planned
	Back    time.Time `json:"back,omitzero"`    // from the last such absence
	Lost    time.Time `json:"lost,omitzero"`    // since when it is away otherwise
	Main    time.Time `json:"main,omitzero"`    // the start of the only main node, once it has reported to that
}

// excused reports whether the node is away as planned, or has just returned from that.
func (p presence) excused(now time.Time) bool {
	return p.Lost.IsZero() && (!p.Excused.IsZero() || now.Sub(p.Back) < settleTime)
}

// outages returns the nodes that are gone without a plan, or were a moment ago.
func (r Record) outages() (out []api.Identity) {
	for _, name := range slices.Sorted(maps.Keys(r.Nodes)) {
		if !r.Nodes[name].Lost.IsZero() {
			out = append(out, r.Nodes[name].Identity)
		}
	}
	return out
}

// planned reports whether nodes have just been changed as planned, and none is lost.
func (r Record) planned(now time.Time) bool {
	return now.Sub(r.Work) < patience && len(r.outages()) == 0
}

func metrics(s kind.State, st api.Status, to metric.Subject) {
	if !enabled(s.Deployment) {
		return
	}
	r := Key.In(s.Values)
	survey{state: s, target: s.Deployment.With(s.Stored()), status: st, record: r}.addTo(to)

	to.AddBool("devctl_planned_work", "Whether nodes have just been changed as planned, and none is lost.", r.planned(s.Time))
	for _, n := range r.outages() {
		node := to.With("node", n.Name).With("role", string(n.Role)).With("zone", n.Zone).With("address", n.Address)
		node.Add("devctl_node_lost", "A node that is gone without a plan, or was a moment ago.", 1)
	}
}

// watch notes planned work, and which nodes are lost. d has all expected nodes.
func (r *Record) watch(s kind.State, d api.Target) {
	if layout := layoutOf(*s.Deployment); layout != r.Layout {
		r.Layout, r.Work = layout, s.Time
	}
	nodes := map[string]presence{}
	for _, id := range d.Nodes {
		p, known := r.Nodes[id.Name]
		if p.Identity = id; !known {
			p.Excused = s.Time // it may still boot
		}
		nodes[id.Name] = p.next(s, d, r.Work)
		if id.Role != api.RoleWorker || d.Workers == nil { // workers of a cloud's group have no data
			r.Work = slices.MaxFunc([]time.Time{r.Work, nodes[id.Name].Excused}, time.Time.Compare)
		}
	}
	for name, p := range r.Nodes {
		if _, expected := nodes[name]; expected || p.Role != api.RoleWorker || d.Workers == nil {
			continue
		}
		// A worker of a cloud's group never returns. It is missed until another one has taken its place.
		p = p.next(s, d, r.Work)
		if s.Time.Sub(p.Lost) < shortestOutage || len(kind.Group(d.Nodes, api.RoleWorker)) < d.Workers.Min {
			nodes[name] = p
		}
	}
	r.Nodes = nodes
}

// layoutOf identifies the machines of a deployment. Changes of its services and settings take no node away.
func layoutOf(d api.Deployment) string {
	machines := api.Deployment{Nodes: d.Nodes, Endpoint: d.Endpoint, Workers: d.Workers}
	text, _ := json.Marshal(machines) // it is plain data
	return api.HashOf(string(text))
}

// next returns the presence after what the state shows. work is the time of the last planned work.
func (p presence) next(s kind.State, d api.Target, work time.Time) presence {
	n, live := s.Node(p.Name)
	away, restarted := !live || n.Leaving, live && !n.Started.Equal(p.Started)
	switch {
	case !away && !restarted, !p.Lost.IsZero():
	case !p.Excused.IsZero():
		if away && s.Time.Sub(p.Excused) >= patience {
			p.Lost = s.Time
		}
	case n.Leaving, live && n.Config != p.Config, p.mayLeave(s, d), p.reconnecting(s, d), p.redirected(s, d, work):
		p.Excused = s.Time
	default:
		p.Lost = s.Time
	}
	if away {
		return p
	}

	if !p.Excused.IsZero() {
		p.Back = s.Time
	}
	p.Machine, p.Config, p.Started, p.Excused = n.ID, n.Config, n.Started, time.Time{}
	if main, up := s.Node(onlyMain(d)); up && n.LastHeartbeat.After(main.Started) {
		p.Main = main.Started
	}
	if s.Time.Sub(p.Lost) >= shortestOutage {
		p.Lost = time.Time{}
	}
	return p
}

// onlyMain returns the name of a cloud stack's only main node, or "".
func onlyMain(d api.Target) string {
	if mains := kind.Group(d.Nodes, api.RoleMain); len(mains) == 1 && d.Facts().Rented {
		return mains[0].Name
	}
	return ""
}

// reconnecting reports whether the only main node has just come back, and this node has yet to find it.
func (p presence) reconnecting(s kind.State, d api.Target) bool {
	main, live := s.Node(onlyMain(d))
	searching := s.Time.Sub(main.Started) < reconnectTime && !p.Main.Equal(main.Started)
	return onlyMain(d) != "" && (!live || main.Leaving || searching)
}

// redirected reports whether the agent may have restarted because planned work has just given a main node another address. Its last
// heartbeat may then go to the machine that is gone.
func (p presence) redirected(s kind.State, d api.Target, work time.Time) bool {
	n, live := s.Node(p.Name)
	mainsMove := d.Facts().Rented && !facts.Of(d.Endpoint.Platform).FixedMains
	return live && n.ID == p.Machine && mainsMove && s.Time.Sub(work) < reconnectTime
}

// mayLeave reports whether a node may go without saying so. Some clouds delete machines without a shutdown, and no controller sees
// the shutdown of the only main node.
func (p presence) mayLeave(s kind.State, d api.Target) bool {
	return slices.Contains(d.Drained, p.Name) || slices.Contains(s.HaveTurn, p.Machine) ||
		p.Role == api.RoleMain && len(kind.Group(d.Nodes, api.RoleMain)) == 1
}
