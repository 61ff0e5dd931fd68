package planview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
)

// Action is what happens to machines.
type Action string

// Actions, in the order of execution and output.
const (
	ActionCreate  Action = "create"
	ActionInstall Action = "install" // on the user's own server
	ActionReplace Action = "replace" // replaced by a machine with the same name
	ActionUpdate  Action = "update"  // in place
	ActionRestart Action = "restart" // turned off and on
	ActionResize  Action = "resize"  // the number of machines without fixed names changes
	ActionRemove  Action = "remove"
)

var actions = []Action{ActionCreate, ActionInstall, ActionReplace, ActionUpdate, ActionRestart, ActionResize, ActionRemove}

// Machines describes an action for some machines of a role.
type Machines struct {
	Action Action   `json:"action"`
	Nodes  []string `json:"nodes"` // in the order of the action; "the workers" if they have no fixed names
	// Order is "one by one", "at the same time" or "new ones first".
	Order string   `json:"order"`
	By    string   `json:"by"`            // devctl or a service of the cloud
	Why   []string `json:"why,omitempty"` // what changed

	grows bool // the size of the group changes
}

// Orders of an action.
const (
	oneByOne  = "one by one"
	together  = "at the same time"
	newFirst  = "new ones first"
	byDevctl  = "devctl"
	byRoll    = "devctl roll"
	byAllowed = "devctl up --allow-replace NODE"
)

// Notice is the effect on users of the stack, from nothing to the worst.
type Notice string

// Notices.
const (
	NoticeNothing   Notice = "nothing"
	NoticeAccess    Notice = "access"    // access rules change
	NoticeReconnect Notice = "reconnect" // clients must reconnect once or twice
	NoticePause     Notice = "pause"     // some keys reject writes for less than a second
	NoticeFailover  Notice = "failover"  // some keys reject writes for some seconds
	NoticeStall     Notice = "stall"     // clients of a service wait while it restarts
	NoticeOutage    Notice = "outage"    // the endpoint does not respond for a while, or gets a new address
	NoticeDataLoss  Notice = "data-loss" // data is deleted, or a service no longer gets it
	// NoticeProtection means that a login, a backup or a limit is gone or weaker.
	NoticeProtection Notice = "protection"
)

var notices = []Notice{
	NoticeNothing, NoticeAccess, NoticeReconnect, NoticePause, NoticeFailover, NoticeStall,
	NoticeProtection, NoticeOutage, NoticeDataLoss,
}

func (n Notice) worse(than Notice) bool {
	return slices.Index(notices, n) > slices.Index(notices, than)
}

// machines returns what a change of one resource does to machines.
func (b *builder) machines(e engine.Event, c Change) []Machines {
	switch resources.TypeOf(e.Type).Part {
	case driver.PartLocalNodes:
		if clouds.Driver(b.in.Provider).InPlace {
			return serverMachines(e)
		}
		return localMachines(e)
	case driver.PartTemplate:
		return templateMachines(e, c)
	case driver.PartScalingGroup:
		return scaledMachines(e, c)
	case driver.PartPool:
		if b.delegated && e.Op == engine.OpDelete { // its machines stay
			return nil
		}
		return append(poolMachines(e, c), scaledMachines(e, c)...)
	case driver.PartMachine:
		return singleMachine(e, c)
	case driver.PartConfig:
		if b.delegated && c.Role == api.RoleWorker {
			return delegatedWorkers(e, c)
		}
		return b.keptMachines(e, c)
	case driver.PartInterface:
		if e.Op == engine.OpReplace { // a machine is replaced together with its network interface
			return some(Machines{Action: ActionReplace, Nodes: nodesOr(c), Order: together, By: resources.TypeOf(e.Type).By, Why: []string{"network interface"}})
		}
	}
	return nil
}

// localMachines returns the actions for a local group. New machines boot at the same time. Changed machines are
// replaced one by one.
func localMachines(e engine.Event) []Machines {
	before, after := resources.Nodes(e.Old["nodes"]), resources.Nodes(e.New["nodes"])
	role := api.Role(e.Name)
	switch e.Op {
	case engine.OpCreate:
		return some(Machines{Action: ActionCreate, Nodes: after, Order: together, By: byDevctl})
	case engine.OpDelete:
		return some(Machines{Action: ActionRemove, Nodes: before, Order: together, By: byDevctl})
	case engine.OpReplace:
		return some(Machines{Action: ActionReplace, Nodes: after, Order: together, By: byDevctl, Why: reasons(e.Diff, replacingLocal, false)})
	}
	create := Machines{Action: ActionCreate, Nodes: lists.Without(after, before), Order: together, By: byDevctl}
	if role == api.RoleMain {
		create.Order = oneByOne // etcd adds one member at a time
	}
	remove := Machines{Action: ActionRemove, Nodes: lists.Without(before, after), Order: oneByOne, By: byDevctl}
	stay := lists.Filter(after, func(name string) bool { return slices.Contains(before, name) })
	replace := Machines{Action: ActionReplace, Order: oneByOne, By: byDevctl, Why: reasons(e.Diff, replacingLocal, false)}
	if len(replace.Why) > 0 {
		replace.Nodes = stay
	} else if moved := movedNodes(e); len(moved) > 0 {
		replace.Nodes, replace.Why = moved, []string{"address or zone"}
	}
	again := Machines{Action: ActionCreate, Order: create.Order, By: byDevctl, Why: []string{"it is missing or does not work"}}
	if there, known := e.OldOutputs["machines"].(map[string]any); known && len(replace.Nodes) == 0 {
		again.Nodes = lists.Filter(stay, func(name string) bool { return there[name] == nil })
	}
	return some(create, again, replace, remove)
}

// replacingLocal are the inputs of a local group whose changes replace its machines.
var replacingLocal = map[string]string{"config": "configuration", "image": "machine image", "store": "images", "secrets": "secrets", "network": "network", "stack": "stack", "role": "role"}

// movedNodes returns the nodes of a local group that get a new address or zone.
func movedNodes(e engine.Event) []string {
	where := func(inputs map[string]any) map[string]string {
		all := map[string]string{}
		list, _ := inputs["nodes"].([]any)
		for _, item := range list {
			node, _ := item.(map[string]any)
			name, _ := node["name"].(string)
			all[name] = fmt.Sprint(node["zone"], node["address"])
		}
		return all
	}
	before, after := where(e.Old), where(e.New)
	return lists.Filter(resources.Nodes(e.New["nodes"]), func(name string) bool { return before[name] != "" && before[name] != after[name] })
}

// replacingTemplate describes the parts of a launch template or a droplet.
var replacingTemplate = map[string]string{"userData": "configuration", "imageId": "machine image", "image": "machine image", "instanceType": "machine type", "size": "machine type"}

// templateMachines returns the machines with an older version of a launch template.
func templateMachines(e engine.Event, c Change) []Machines {
	if e.Op != engine.OpUpdate && e.Op != engine.OpReplace {
		return nil
	}
	why := reasons(c.Diff, replacingTemplate, false)
	for _, p := range c.Diff { // everything else that defines a machine
		top := strings.FieldsFunc(p.Path, func(r rune) bool { return r == '.' || r == '[' })[0]
		if _, named := replacingTemplate[top]; !named && p.New != unknown && top != "tags" && top != "description" && !followsOnly(resources.TypeOf(e.Type), p.Path) && !slices.Contains(why, top) {
			why = append(why, top)
		}
	}
	if len(why) == 0 {
		return nil
	}
	m := Machines{Action: ActionReplace, Nodes: nodesOr(c), Order: oneByOne, By: byRoll, Why: why}
	if c.Role == api.RoleWorker {
		m.Order, m.By = newFirst, byDevctl
	}
	return some(m)
}

// scaledMachines returns the action for a group whose size the cloud maintains.
func scaledMachines(e engine.Event, c Change) []Machines {
	m := Machines{Nodes: nodesOr(c), Order: together, By: resources.TypeOf(e.Type).By}
	switch e.Op {
	case engine.OpCreate:
		if e.New["desiredCapacity"] == 0.0 { // a spare
			return nil
		}
		m.Action = ActionCreate
	case engine.OpDelete:
		m.Action = ActionRemove
	case engine.OpReplace:
		m.Action = ActionReplace
		for _, p := range c.Diff {
			if p.Replaces {
				m.Why = append(m.Why, p.Path)
			}
		}
		if len(m.Why) == 0 && c.Role == api.RoleWorker {
			m.Why = []string{"network"}
		}
		if len(m.Why) == 0 { // its network interface already says why
			return nil
		}
	default:
		m.Action, m.grows = ActionResize, true
		for _, p := range c.Diff {
			if slices.Contains(resources.TypeOf(e.Type).Sizes, p.Path) {
				m.Why = append(m.Why, fmt.Sprintf("%s %s → %s", p.Path, p.Old, p.New))
				m.grows = m.grows && resources.ByNumber(p.Old, p.New) <= 0
			}
		}
		if len(m.Why) == 0 {
			return nil
		}
	}
	return some(m)
}

// later reports whether `up` keeps the machines until you ask for their replacement.
func (m Machines) later() bool { return m.By == byRoll || m.By == byAllowed }

const whyZone = "the spec no longer lists the zone"

// wait adds the machines that up keeps: displaced ones, and outdated ones that no other change mentions.
func (b *builder) wait(outdated []string) {
	if !api.Platform(b.in.Provider).Facts().Rented {
		return
	}
	for _, node := range b.in.Displaced {
		role, _, _ := strings.Cut(node, "-")
		b.fates[role] = append(b.fates[role], Machines{Action: ActionReplace, Nodes: []string{node}, Order: oneByOne, By: byAllowed, Why: []string{whyZone}})
	}
	for _, node := range outdated {
		role, _, _ := strings.Cut(node, "-")
		known := func(m Machines) bool { return slices.Contains(m.Nodes, node) }
		if role == string(api.RoleWorker) || slices.ContainsFunc(b.fates[role], known) {
			continue
		}
		b.fates[role] = append(b.fates[role], Machines{Action: ActionReplace, Nodes: []string{node}, Order: oneByOne, By: byRoll, Why: []string{"older configuration"}})
	}
}

// keptMachines returns the droplets of a role with an older version of the role's configuration. The configuration is
// an object.
func (b *builder) keptMachines(e engine.Event, c Change) []Machines {
	if e.Op != engine.OpUpdate && e.Op != engine.OpReplace || !holdsConfig(e) {
		return nil
	}
	return some(Machines{Action: ActionReplace, Nodes: b.kept[c.Role], Order: oneByOne, By: byRoll, Why: []string{"configuration"}})
}

// delegatedWorkers returns the action for workers that have no resource except for their configuration.
func delegatedWorkers(e engine.Event, c Change) []Machines {
	switch {
	case !holdsConfig(e):
		return nil
	case e.Op == engine.OpCreate:
		return some(Machines{Action: ActionCreate, Nodes: nodesOr(c), Order: together, By: byDevctl})
	}
	return some(Machines{Action: ActionReplace, Nodes: nodesOr(c), Order: newFirst, By: byDevctl, Why: []string{"configuration"}})
}

// poolMachines returns the action for a pool of droplets with a changed template.
func poolMachines(e engine.Event, c Change) []Machines {
	if e.Op != engine.OpUpdate {
		return nil
	}
	var why []string
	for _, p := range c.Diff {
		if rest, inTemplate := strings.CutPrefix(p.Path, resources.TypeOf(e.Type).Template+"."); inTemplate && rest != "tags" {
			why = append(why, cmp.Or(replacingTemplate[rest], rest))
		}
	}
	if len(why) == 0 {
		return nil
	}
	return some(Machines{Action: ActionReplace, Nodes: nodesOr(c), Order: newFirst, By: byDevctl, Why: why})
}

// singleMachine returns the action for a machine that is a resource.
func singleMachine(e engine.Event, c Change) []Machines {
	m := Machines{Nodes: nodesOr(c), Order: together, By: byDevctl}
	switch e.Op {
	case engine.OpCreate:
		m.Action = ActionCreate
	case engine.OpDelete:
		m.Action = ActionRemove
	case engine.OpReplace:
		m.Action, m.Order = ActionReplace, oneByOne
		if slices.ContainsFunc(c.Diff, func(p engine.PropertyChange) bool { return p.Path == "vpcUuid" && p.Replaces }) {
			m.Order = together // with all others in that network
		}
		m.Why = reasons(c.Diff, replacingTemplate, true)
	default:
		m.Action, m.Order = ActionRestart, oneByOne
		if m.Why = reasons(c.Diff, map[string]string{"size": "machine type", "instanceType": "machine type"}, false); len(m.Why) == 0 {
			return nil
		}
	}
	return some(m)
}

// nodesOr returns the nodes that a resource belongs to.
func nodesOr(c Change) []string {
	switch {
	case c.Node != "":
		return []string{c.Node}
	case c.Role != "":
		return []string{all(c.Role)}
	}
	return []string{c.Name}
}

// all names all machines of a role.
func all(role api.Role) string {
	if role == api.RoleWorker {
		return "the workers"
	}
	return "the " + string(role) + " nodes"
}

// reasons describes the properties that differ. If replacing is set, it only includes those that force a replacement.
func reasons(diff []engine.PropertyChange, words map[string]string, replacing bool) []string {
	var why []string
	for _, p := range diff {
		top, _, _ := strings.Cut(p.Path, "[")
		word, known := words[top]
		if !known && replacing {
			word = p.Path
		}
		if word != "" && (p.Replaces || !replacing) && !slices.Contains(why, word) {
			why = append(why, word)
		}
	}
	return why
}

// some returns the actions that affect any machines.
func some(fates ...Machines) []Machines {
	return lists.Filter(fates, func(m Machines) bool { return len(m.Nodes) > 0 })
}

// settledBy reports whether another action makes this one unnecessary, because it creates the machines or replaces all
// of them at once.
func (m Machines) settledBy(other Machines) bool {
	more := other.Action == ActionCreate || other.Action == ActionReplace && other.Order == together && m.Order != together
	return more && slices.Contains(other.Nodes, m.Nodes[0])
}

// sum merges equal actions for several machines.
func sum(all []Machines) []Machines {
	var out []Machines
	for _, m := range all {
		if m.Action == ActionReplace && slices.ContainsFunc(all, m.settledBy) {
			continue
		}
		i := slices.IndexFunc(out, func(o Machines) bool {
			return o.Action == m.Action && o.Order == m.Order && o.By == m.By && slices.Equal(o.Why, m.Why)
		})
		if i < 0 {
			m.Nodes = slices.Clone(m.Nodes)
			out = append(out, m)
			continue
		}
		out[i].Nodes = append(out[i].Nodes, m.Nodes...)
	}
	for i := range out {
		out[i].Nodes = sorted(out[i].Nodes)
	}
	slices.SortStableFunc(out, func(a, b Machines) int { return slices.Index(actions, a.Action) - slices.Index(actions, b.Action) })
	return out
}

// notice returns the effect on users of the actions for a role's machines.
func (b *builder) notice(role api.Role, fates []Machines) (Notice, string) {
	worst, why := NoticeNothing, ""
	down := map[string]bool{} // at the same time
	for _, m := range fates {
		if m.Order == together && m.Action != ActionCreate {
			for _, node := range m.Nodes {
				down[node] = true
			}
		}
	}
	for _, m := range fates {
		notice, because := b.noticeOf(role, m, len(down))
		if notice.worse(worst) || why == "" {
			worst, why = notice, because
		}
	}
	return worst, why
}

// NoticedOfRoll describes the effect on users when machines of a role are shut down cleanly and replaced one by one.
func (in Input) NoticedOfRoll(role api.Role) string {
	b := builder{in: in}
	notice, why := b.noticeOf(role, Machines{Action: ActionReplace, Order: oneByOne}, 0)
	return Group{Notice: notice, Why: why}.sentence()
}

// noticeOf returns the effect of one action. down is the number of the role's nodes that go at the same time.
func (b *builder) noticeOf(role api.Role, m Machines, down int) (Notice, string) {
	atOnce := m.Order == together
	switch {
	case clouds.Driver(b.in.Provider).InPlace:
		return serverNotice(m)
	case m.Action == ActionCreate, m.grows:
		return NoticeNothing, ""
	case b.in.MainsWork && m.Action == ActionReplace && !atOnce && len(b.mains) == 1:
		return NoticeOutage, "all services stop until the node is back; their data stays"
	case b.in.MainsWork && m.Action == ActionReplace && !atOnce:
		return NoticeReconnect, "etcd keeps its quorum; the clients of each node reconnect to another one"
	case role == api.RoleMain && len(b.mains) == 1 && m.Action == ActionReplace && !atOnce:
		return NoticeReconnect, "etcd keeps its data; the controller and singletons stop until the main node is back"
	case role == api.RoleMain && down > 0 && down >= len(b.mains):
		return NoticeOutage, "the control plane loses its data and is created again"
	case role == api.RoleMain && down > (len(b.mains)-1)/2:
		return NoticeOutage, "etcd loses its quorum, and the controllers stop"
	case role == api.RoleMain:
		return NoticeNothing, "etcd keeps its quorum; when its leader is replaced, another node takes over"
	case role == api.RoleWorker && atOnce && m.Action == ActionReplace:
		return NoticeOutage, "the endpoint does not respond until the first worker is back"
	case role == api.RoleWorker && m.Action == ActionResize:
		return NoticeReconnect, "when the group shrinks, clients of a removed load balancer reconnect"
	case role == api.RoleWorker:
		return NoticeReconnect, "clients reconnect when the endpoint's address moves to another worker"
	case role == api.RoleData && !b.in.NoShards:
		return dataNodeNotice(m, b.in.Replicas)
	}
	return NoticeNothing, ""
}
