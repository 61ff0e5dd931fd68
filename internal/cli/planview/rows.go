package planview

import (
	"fmt"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/resources"
)

// row describes one kind of change, for all resources that have it. It has one or more lines.
type row struct {
	op    engine.Op
	title string
	// lines are the differences. Each starts with "+", "-", "@" or a space, see Part.Diff.
	lines []string
}

// maxNamed is the largest number of resources that a summary names.
const maxNamed = 3

// maxRules is the largest number of added or removed rules that are listed one by one.
const maxRules = 9

// rows summarizes the resources of a group. Differences come first, then changes that only follow from others, then
// added and removed resources.
func (p Plan) rows(g Group) []row {
	var rows []row
	sums := map[string][]Change{}
	keys := []string{}
	members := map[string][]Change{}
	for _, c := range p.Changes {
		if c.Group != g.Name {
			continue
		}
		lines := c.lines()
		if len(lines) == 0 {
			what := string(c.Op)
			sums[what] = append(sums[what], c)
			continue
		}
		key := string(c.Op) + c.Type + strings.Join(lines, "\n")
		if members[key] == nil {
			keys = append(keys, key)
		}
		members[key] = append(members[key], c)
	}

	for _, key := range keys {
		all := members[key]
		rows = append(rows, row{all[0].Op, string(all[0].Op) + " " + named(all), all[0].lines()})
	}
	for _, op := range []engine.Op{engine.OpUpdate, engine.OpReplace, engine.OpCreate, engine.OpDelete} {
		rows = append(rows, summed(op, sums[string(op)], len(g.Machines) > 0)...)
	}
	return rows
}

// summed returns one line for all resources with the same operation. Before it come the resources with more details. A
// local node group only consists of its machines, so it is left out if they are listed.
func summed(op engine.Op, all []Change, machines bool) []row {
	var rows []row
	var parts []string
	rules := lists.Filter(all, func(c Change) bool { return c.brief() != "" })
	for len(all) > 0 {
		same := lists.Filter(all, func(c Change) bool { return c.Type == all[0].Type })
		first := all[0]
		all = lists.Filter(all, func(c Change) bool { return c.Type != first.Type })
		switch {
		case resources.TypeOf(first.Type).Part == driver.PartLocalNodes && machines:
		case first.brief() != "" && len(rules) <= maxRules:
			for _, c := range same {
				rows = append(rows, row{op, string(op) + " " + c.ruleNoun() + ": " + c.brief(), nil})
			}
		case resources.TypeOf(first.Type).Part == driver.PartDisk && first.extent != "":
			parts = append(parts, ops.Count(len(same), "disk", "disks")+" of "+first.extent)
		case len(same) <= maxNamed:
			parts = append(parts, named(same))
		default:
			parts = append(parts, ops.Count(len(same), resources.TypeOf(first.Type).One, resources.TypeOf(first.Type).Many))
		}
	}

	if len(parts) > 0 {
		lead := string(op) + " "
		if op == engine.OpUpdate || op == engine.OpReplace {
			lead = "also " + string(op) + " "
		}
		rows = append(rows, row{op, lead + strings.Join(parts, ", "), nil})
	}
	return rows
}

// named returns the names of resources of one type.
func named(all []Change) string {
	if len(all) == 1 {
		return strings.TrimSpace(resources.Noun(all[0].Type, all[0].Name) + " " + all[0].extent)
	}
	names := lists.Map(all, func(c Change) string { return c.Name })
	slices.SortFunc(names, resources.ByNumber)
	return resources.TypeOf(all[0].Type).Many + " " + strings.Join(names, ", ")
}

// lines returns the differences in a resource. It leaves out what is shown elsewhere, and what only follows from
// another change, such as the IDs of replaced resources. Added and removed resources have no differences.
func (c Change) lines() []string {
	if c.Op == engine.OpCreate || c.Op == engine.OpDelete {
		return nil
	}
	var lines []string
	for i, p := range c.Diff {
		if p.Old == "" && p.New == "" || c.follows(i) || p.New == unknown && p.Kind == engine.ChangeUpdate {
			continue
		}
		lines = append(lines, propertyLines(p)...)
	}
	return lines
}

func (c Change) follows(i int) bool { return i < len(c.follow) && c.follow[i] }

// ruleNoun names a firewall rule. The name of one with an address range would only repeat brief.
func (c Change) ruleNoun() string {
	if strings.Contains(c.Name, "/") {
		return "rule of " + string(c.Role) + " nodes"
	}
	return resources.Noun(c.Type, c.Name)
}

// brief describes in a few words what a firewall rule allows. It returns "" for other resources.
func (c Change) brief() string {
	if resources.Kind(c.Type) != "SecurityGroupRule" {
		return ""
	}
	of := func(path string) string {
		p, _ := lists.Find(c.Diff, func(p engine.PropertyChange) bool { return p.Path == path })
		return p.New + p.Old // an added or removed resource has only one of them
	}
	ports := of("fromPort")
	if last := of("toPort"); last != ports {
		ports += "-" + last
	}
	direction, who := "from", strings.Join(strings.Fields(strings.ReplaceAll(of("cidrBlocks"), "- ", " ")), ", ")
	if of("type") == "egress" {
		direction = "to"
	}
	if who == "" { // then the name of the rule says it
		direction = ""
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%s %s %s %s", of("protocol"), ports, direction, who)), " ")
}

// propertyLines returns the difference of one property as lines of a diff.
func propertyLines(p engine.PropertyChange) []string {
	because := ""
	if p.Replaces {
		because = " (replaces)"
	}

	switch {
	case p.Old == secret && p.New == "":
		return []string{" " + p.Path + ": a secret is no longer set" + because}
	case p.Old == "" && p.New == secret:
		return []string{" " + p.Path + ": a secret is set" + because}
	case p.Old == secret || p.New == secret:
		return []string{" " + p.Path + ": a secret changes" + because}
	case strings.Contains(p.Old, "\n") || strings.Contains(p.New, "\n"):
		lines := []string{" " + p.Path + ":" + because}
		for _, line := range unified(p.Old, p.New) {
			if line[0] != '@' {
				line = line[:1] + "  " + line[1:]
			}
			lines = append(lines, line)
		}
		return lines
	case p.Kind == engine.ChangeAdd:
		return []string{"+" + p.Path + ": " + shown(p.New) + because}
	case p.Kind == engine.ChangeDelete:
		return []string{"-" + p.Path + ": " + shown(p.Old) + because}
	}

	if len(p.Path)+len(p.Old)+len(p.New)+len(because) > columns-16 {
		return []string{"-" + p.Path + ": " + shown(p.Old), "+" + p.Path + ": " + shown(p.New) + because}
	}
	return []string{" " + p.Path + ": " + shown(p.Old) + " → " + shown(p.New) + because}
}

// shown returns a value, or a description if the value is empty.
func shown(value string) string {
	switch value {
	case "":
		return "(empty)"
	case unknown:
		return "(known during the update)"
	}
	return value
}

// title says what happens to the machines.
func (m Machines) title() string {
	title, is, it := strings.Join(m.Nodes, ", "), " is ", "it"
	many := len(m.Nodes) > 1 || strings.HasPrefix(title, "the ") // see function all
	if many {
		is, it = " are ", "them"
	}
	words := map[Action]string{
		ActionCreate: "created", ActionReplace: "replaced", ActionRestart: "restarted", ActionResize: "resized", ActionRemove: "removed",
		ActionInstall: "installed", ActionUpdate: "updated in place",
	}
	if slices.Contains(m.Why, whyZone) { // status does not mark these
		return fmt.Sprintf("%s must be replaced with %s: %s; up keeps %s", title, m.By, whyZone, it)
	}
	if m.later() {
		return fmt.Sprintf("%s must be replaced, one by one, with %s: %s; up keeps %s, and devctl status marks %s", title, m.By, strings.Join(m.Why, ", "), it, it)
	}
	title += is + words[m.Action]
	if many && m.Action != ActionCreate && m.Action != ActionResize {
		title += map[bool]string{true: ", " + m.Order + ",", false: " " + m.Order}[m.Order == newFirst]
	}
	if m.Action == ActionReplace {
		title += " by " + m.By
	}
	if len(m.Why) > 0 {
		title += ": " + strings.Join(m.Why, ", ")
	}
	return title
}

// text describes the notice.
func (n Notice) text() string {
	return map[Notice]string{
		NoticeNothing: "nothing", NoticeAccess: "nothing, unless they lose access", NoticeReconnect: "a reconnect", NoticePause: "a short pause",
		NoticeStall:    "stalled requests",
		NoticeFailover: "a failover", NoticeOutage: "an outage", NoticeDataLoss: "loss of data",
		NoticeProtection: "less protection",
	}[n]
}

// disturbs reports whether the plan mentions an effect on users.
func (g Group) disturbs() bool { return g.Notice != NoticeNothing || g.Why != "" }

// sentence says how a group's changes affect users, and why.
func (g Group) sentence() string {
	sentence := "users notice " + g.Notice.text()
	if slices.ContainsFunc(g.Machines, Machines.later) {
		sentence += " during the replacement"
	}
	if g.Why != "" {
		sentence += ": " + g.Why
	}
	return sentence
}
