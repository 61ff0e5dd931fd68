package planview

import (
	"cmp"
	"slices"
	"strings"

	"devctl/internal/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
)

// precious are the types of resources whose data is lost with them, and the names of the losses. "" stands for the node
// that the resource belongs to.
var precious = map[driver.Part]string{
	driver.PartNetwork: ops.LossNetwork, driver.PartBucket: ops.LossBucket,
	driver.PartScalingGroup: "", driver.PartMachine: "", driver.PartInterface: "", driver.PartDisk: "",
}

// losses lists what the changes delete or replace: first the network, then main and data nodes by number, then
// their disks and the bucket.
func losses(changes []Change, events []engine.Event) []ops.Loss {
	found := map[string]ops.Loss{}
	note := func(l ops.Loss) {
		was, known := found[l.Name]
		if known && was.Action == engine.OpDelete {
			return
		}
		if known && l.Action == was.Action {
			l.Why, l.Together = append(was.Why, l.Why...), l.Together || was.Together
			slices.Sort(l.Why)
			l.Why = slices.Compact(l.Why)
		}
		found[l.Name] = l
	}
	for _, c := range changes {
		if of(c.Type).Part == driver.PartLocalNodes {
			i := slices.IndexFunc(events, func(e engine.Event) bool {
				// With a refresh, there is another event for the same resource before the planned one.
				return e.Kind == engine.KindPlanned && e.Op == c.Op && e.URN == c.URN && e.Name == c.Name && e.Type == c.Type
			})
			for _, l := range localLosses(events[i], c) {
				note(l)
			}
			continue
		}
		name, isPrecious := precious[of(c.Type).Part]
		if !isPrecious || c.Op != engine.OpDelete && c.Op != engine.OpReplace {
			continue
		}
		if part := of(c.Type).Part; engine.IsExtra(c.Name) && (part == driver.PartNetwork || part == driver.PartInterface) {
			continue // they have no data, and the cloud refuses to delete one that a machine uses
		}
		if name == "" {
			if c.Role != api.RoleMain && c.Role != api.RoleData {
				continue
			}
			name = cmp.Or(c.Node, c.Name)
		}
		if of(c.Type).Part == driver.PartDisk { // allowing a node's machine must not allow its disk
			name = c.Name
		}
		machine := of(c.Type).Part == driver.PartMachine || of(c.Type).Part == driver.PartScalingGroup // each node has its own group
		note(ops.Loss{Name: name, Action: c.Op, Why: forcing(c), Together: c.Op == engine.OpReplace && machine})
	}
	var all []ops.Loss
	for _, l := range found {
		all = append(all, l)
	}
	rank := func(l ops.Loss) int {
		order := []string{ops.LossNetwork, string(api.RoleMain), string(api.RoleData), api.DiskPrefix, ops.LossBucket}
		return slices.IndexFunc(order, func(prefix string) bool { return strings.HasPrefix(l.Name, prefix) })
	}
	slices.SortFunc(all, func(a, b ops.Loss) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), byNumber(a.Name, b.Name)) })
	return all
}

// localLosses returns the main or data nodes of a local group that are deleted, or all replaced at once.
func localLosses(e engine.Event, c Change) []ops.Loss {
	if role := api.Role(e.Name); role != api.RoleMain && role != api.RoleData {
		return nil
	}
	after := nodesOf(e.New["nodes"])
	var all []ops.Loss
	for _, node := range nodesOf(e.Old["nodes"]) {
		switch stays := slices.Contains(after, node); {
		case e.Op == engine.OpDelete, !stays:
			all = append(all, ops.Loss{Name: node, Action: engine.OpDelete})
		case e.Op == engine.OpReplace:
			all = append(all, ops.Loss{Name: node, Action: engine.OpReplace, Why: forcing(c)})
		}
	}
	return all
}

func forcing(c Change) []string {
	var why []string
	for _, p := range c.Diff {
		if c.Op == engine.OpReplace && p.Replaces {
			why = append(why, p.Path)
		}
	}
	return why
}

// LossText says what the plan would lose and how to allow it. It returns "" if there are no losses.
func (p Plan) LossText() string {
	if len(p.Losses) == 0 {
		return ""
	}
	var what, names, together []string
	for _, l := range p.Losses {
		what, names = append(what, l.String()), append(names, l.Name)
		if l.Together {
			together = append(together, l.Name)
		}
	}
	if ops.MovesBucket(p.Losses) {
		return strings.Join(what, ", ") + ": up refuses this, because another region or bucket needs another stack"
	}
	text := strings.Join(what, ", ") + ": up does this only with --allow-replace "
	if len(together) > 1 && !slices.Contains(names, ops.LossNetwork) {
		return text + together[0] + ", one machine at a time: the others are kept until then"
	}
	return text + strings.Join(names, ",")
}
