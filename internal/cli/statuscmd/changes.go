package statuscmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
)

// statusChanges describes what changed from a to b, except heartbeats.
func statusChanges(a, b api.Status, withUnits bool) []string {
	var lines []string
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }

	switch {
	case a.Verdict == b.Verdict:
	case b.Verdict == api.VerdictHealthy:
		say("the stack is healthy")
	default:
		say("the stack is %s: %s", b.Verdict, strings.Join(b.Problems, "\n  "))
	}
	switch {
	case a.Deployed != b.Deployed:
		say("deployment %s replaces %s", b.Deployed, view.OrNone(a.Deployed))
	case a.Settled != b.Settled && b.Settled:
		say("deployment %s runs", b.Deployed)
	case a.Settled != b.Settled:
		say("deployment %s is in progress", b.Deployed)
	}
	lines = slices.Concat(lines, serviceChanges(a, b), nodeChanges(a, b, withUnits))
	if a.Etcd.Healthy != b.Etcd.Healthy || a.Etcd.Members != b.Etcd.Members || a.Etcd.Leader != b.Etcd.Leader {
		say("etcd: %d of %d members healthy, leader %s", b.Etcd.Healthy, b.Etcd.Members, view.OrNone(b.Etcd.Leader))
	}
	view.ShardChanges(a, b, say)
	if a.Endpoint.Holder != b.Endpoint.Holder {
		say("endpoint: %s moved from %s to %s", b.Endpoint.Address, view.OrNone(a.Endpoint.Holder), view.OrNone(b.Endpoint.Holder))
	}
	return lines
}

func serviceChanges(a, b api.Status) []string {
	var lines []string
	before := map[string]string{}
	for _, s := range a.Services {
		before[s.Name] = view.ServiceProgress(s)
	}
	for _, s := range b.Services {
		if now := view.ServiceProgress(s); now != before[s.Name] {
			lines = append(lines, s.Name+": "+now)
		}
		delete(before, s.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		lines = append(lines, name+" was removed")
	}
	return lines
}

func nodeChanges(a, b api.Status, withUnits bool) []string {
	var lines []string
	for _, n := range b.Nodes {
		was, known := ops.NodeOf(a, n.Name)
		switch {
		case !known:
			lines = append(lines, fmt.Sprintf("%s joined: %s, units %s", n.Name, n.State, view.UnitCount(n)))
			continue
		case was.ID != n.ID:
			lines = append(lines, fmt.Sprintf("%s was replaced: %s, units %s", n.Name, n.State, view.UnitCount(n)))
		case was.State != n.State:
			lines = append(lines, fmt.Sprintf("%s is %s, units %s", n.Name, n.State, view.UnitCount(n)))
		}
		if withUnits {
			lines = append(lines, unitChanges(n.Name, was.Units, n.Units)...)
		}
	}
	for _, n := range a.Nodes {
		same := func(other api.NodeStatus) bool { return other.Name == n.Name }
		switch {
		case slices.ContainsFunc(b.Nodes, same):
		case slices.ContainsFunc(b.Missing, same):
			lines = append(lines, n.Name+" is missing: it sends no heartbeats")
		default:
			lines = append(lines, n.Name+" was removed from the stack")
		}
	}
	return lines
}

func unitChanges(node string, a, b []api.UnitStatus) []string {
	var lines []string
	before := map[string]api.UnitStatus{}
	for _, u := range a {
		before[u.Name] = u
	}
	after := map[string]bool{}
	for _, u := range b {
		after[u.Name] = true
		if was, known := before[u.Name]; !known || was.Active != u.Active || was.Sub != u.Sub {
			lines = append(lines, fmt.Sprintf("%s: %s is %s (%s)", node, u.Name, u.Active, u.Sub))
		}
	}
	for _, u := range a {
		if !after[u.Name] {
			lines = append(lines, fmt.Sprintf("%s: %s was removed", node, u.Name))
		}
	}
	return lines
}
