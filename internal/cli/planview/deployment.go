package planview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/base/lists"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/resources"
	"devctl/units"
)

// Deployment compares the current assignments of the nodes with the future ones. It becomes the group "deployment" of a
// plan.
//
// Units and files are compared like those of a machine's configuration. Each difference is listed once, with all nodes
// that have it. Files may contain ${secret:NAME} placeholders, as in assignments. Only the agents know the values.
type Deployment deploy.Redeployment

// group returns the deployment as a group of the plan. replicas is the number of Redis replicas per primary. It returns
// false if nothing changes.
func (d *Deployment) group(replicas int) (Group, bool) {
	g := Group{Name: groupDeployment, Resources: counts()}
	if d == nil || d.Unknown != "" {
		return g, false
	}

	successors := d.successors()
	old := renamed(d.Before, successors)
	before, after := byNode(old, d.After), byNode(d.After, old)
	listed := map[[4]string]int{} // in g.Configs; all proxies have the same large files, which are compared once
	for _, node := range sorted(lists.Keys(before, after)) {
		for _, change := range diff.Compare(before[node], after[node]) {
			key := [4]string{change.Name, fmt.Sprint(change.Op, change.Kind, change.Attributes), change.Before, change.After}
			at, found := listed[key]
			if !found {
				at = len(g.Configs)
				listed[key] = at
				g.Configs = append(g.Configs, newConfig(nil, []diff.Change{change}, false))
			}
			g.Configs[at].Nodes = append(g.Configs[at].Nodes, node)
		}
	}

	g.Configs = append(once(g.Configs), once(d.serviceConfigs())...)
	if changes := diff.Compare(asSettings(d.SettingsBefore), asSettings(d.SettingsAfter)); len(changes) > 0 {
		g.Configs = append(g.Configs, newConfig([]string{"the controllers"}, changes, false))
	}

	if len(d.Before) > 0 { // a new stack only starts units
		g.Steps = d.steps(successors)
	}

	g.Notice, g.Why = deploymentNotice(g.Configs, replicas)
	if notice, why := d.interruption(); notice.worse(g.Notice) {
		g.Notice, g.Why = notice, why
	}
	if why := cmp.Or(lockout(d.EntranceBefore, d.EntranceAfter), closedPort(d.ServicesBefore, d.ServicesAfter), closedHost(d.ServicesBefore, d.ServicesAfter)); why != "" {
		g.Notice, g.Why = NoticeOutage, why
	}

	d.addResharding(&g)
	return g, len(g.Configs)+len(g.Steps) > 0
}

// asSettings returns values of the spec as a configuration.
func asSettings(values map[string]string) diff.Config {
	part := diff.Part{Kind: diff.Setting, Name: "devctl"}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		part.Attributes = append(part.Attributes, diff.Attribute{Name: key, Value: values[key]})
	}
	return diff.Config{Parts: []diff.Part{part}}
}

// lockout returns why clients can no longer connect as before, or "" if they can.
func lockout(before, after deploy.Entrance) string {
	switch {
	case before.Address != after.Address && before.Address.IsValid() && after.Address.IsValid():
		return fmt.Sprintf("clients need the endpoint's new address %s: the old address %s no longer responds", after.Address, before.Address)
	case before.Port != after.Port && before.Port != 0 && after.Port != 0:
		return fmt.Sprintf("clients need the endpoint's new port %d: the old port %d closes, with all its connections", after.Port, before.Port)
	case before.TLS != api.TLSRequired && after.TLS == api.TLSRequired:
		return "the endpoint refuses clients without TLS"
	case before.TLS != "" && after.TLS == "":
		return "the endpoint refuses clients with TLS"
	}
	return ""
}

// closedPort is lockout for the published ports of services.
func closedPort(before, after []api.Service) string {
	published := func(services []api.Service) map[int]bool { // by port: whether it needs TLS
		out := map[int]bool{}
		for _, s := range services {
			for _, p := range s.Ports {
				out[p.Published] = s.Certificate != ""
			}
		}
		delete(out, 0)
		return out
	}
	old, now := published(before), published(after)
	for _, port := range slices.Sorted(maps.Keys(old)) {
		switch tls, stays := now[port]; {
		case !stays:
			return fmt.Sprintf("port %d of the endpoint closes", port)
		case tls && !old[port]:
			return fmt.Sprintf("port %d of the endpoint refuses clients without TLS", port)
		case !tls && old[port]:
			return fmt.Sprintf("port %d of the endpoint refuses clients with TLS", port)
		}
	}
	return ""
}

// closedHost is lockout for the hosts of services.
func closedHost(before, after []api.Service) string {
	stay := api.Hosts(after)
	for _, host := range api.Hosts(before) {
		if !slices.Contains(stay, host) {
			return "https://" + host + " no longer responds"
		}
	}
	return ""
}

// starting summarizes which services start on which new nodes, and returns the other differences separately. Other
// groups than the deployment only have other differences.
func (g Group) starting() (words string, others []Config) {
	if g.Name != groupDeployment {
		return "", g.Configs
	}
	var starts [][2]string // the first service, and the whole text
	for _, c := range g.Configs {
		if slices.ContainsFunc(c.Parts, func(p Part) bool { return p.Kind != diff.Unit || p.Op != diff.Added }) {
			others = append(others, c)
			continue
		}
		names := lists.Map(c.Parts, func(p Part) string { return strings.TrimSuffix(p.Name, ".service") })
		starts = append(starts, [2]string{names[0], strings.Join(names, ", ") + " on " + strings.Join(c.Nodes, ", ")})
	}
	slices.SortStableFunc(starts, func(a, b [2]string) int { return resources.ByNumber(a[0], b[0]) })
	all := lists.Map(starts, func(s [2]string) string { return s[1] })
	return strings.Join(all, "; "), others
}

// byNode returns the units and files of assignments by node. If a unit is added to or removed from a node as a whole,
// it leaves out the unit's files.
func byNode(assigned, others []api.Assignment) map[string]diff.Config {
	both := map[string]bool{}
	for _, a := range others {
		both[a.Node+" "+a.Unit] = true
	}
	nodes := map[string]diff.Config{}
	for _, a := range assigned {
		parts := nodes[a.Node].Parts
		parts = append(parts, diff.Part{Kind: diff.Unit, Name: a.Unit, Text: a.Text})
		if both[a.Node+" "+a.Unit] {
			for _, f := range a.Files {
				parts = append(parts, diff.Part{Kind: diff.File, Name: f.Path, Text: f.Content, Attributes: owned(f)})
			}
			for _, f := range a.Dirs {
				parts = append(parts, diff.Part{Kind: diff.Directory, Name: f.Path, Attributes: owned(f)})
			}
		}
		nodes[a.Node] = diff.Config{Parts: parts}
	}
	return nodes
}

func owned(f api.File) []diff.Attribute {
	return []diff.Attribute{{Name: "mode", Value: fmt.Sprintf("%#o", f.Mode)}, {Name: "owner", Value: fmt.Sprintf("%d:%d", f.UID, f.GID)}}
}

// deploymentNotice returns the effect on users while the agents restart changed units one after the other.
func deploymentNotice(configs []Config, replicas int) (Notice, string) {
	worst, why := NoticeNothing, ""
	for _, c := range configs {
		for _, p := range c.Parts {
			notice, because := NoticeNothing, ""
			switch touched := p.Op != diff.Added; {
			case !touched, units.IsImage(p.Name): // downloaded while services run
			case p.Kind == diff.File && strings.Contains(p.Name, units.ServicesProxyName): // it reloads them
			case p.Kind == diff.File && strings.Contains(p.Name, units.DatabaseProxyName):
			case strings.Contains(p.Name, units.RelayName): // it follows the services
			case p.Kind == diff.Unit && p.Op != diff.Removed && api.IsPostgres(p.Name):
				notice, because = NoticeReconnect, "PostgreSQL's members restart one at a time: commits pause for some seconds, and clients reconnect"
			case p.Kind == kindService, strings.Contains(p.Name, api.InstancePrefix): // a service may have any name
			default:
				notice, because = restartNotice(p, replicas)
			}
			if notice.worse(worst) {
				worst, why = notice, because
			}
		}
	}
	return worst, why
}
