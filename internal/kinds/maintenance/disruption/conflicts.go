package disruption

import (
	"cmp"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// conflicts describes the disruptions in progress that must end first.
func (s Stack) conflicts(cause Cause, nodes []string) (out []string) {
	if f := s.Status.Fault; f.Open() && !(cause == Update && s.repairsFault(nodes)) {
		out = append(out, "the stack has yet to heal from the fault of "+f.Target.String())
	}

	server := s.Status.Maintenance.Server()
	if server != "" {
		mayWait := s.Status.Maintenance.Step == api.StepWait
		repairs := slices.Contains(nodes, server) && slices.Contains(s.Status.Lost(), server)
		if cause == Fault || cause == Update && !mayWait && !repairs {
			out = append(out, "the maintenance of "+server+" is in progress")
		}
	}
	for _, n := range s.Status.Nodes {
		if n.Stopping && n.Name != server && !slices.Contains(nodes, n.Name) {
			out = append(out, n.Name+" is shutting down")
		}
	}

	if cause != Update {
		out = append(out, s.updates()...)
	}
	for _, d := range s.Status.Backups.Drops {
		if d.Closes() && d.Group != nil && (slices.Contains(nodes, d.Group.From) || slices.Contains(nodes, d.Group.To)) {
			out = append(out, d.Operation().String()+" is in progress")
		}
	}
	return out
}

// withOthers adds the nodes that other holders may take down at any moment.
func (s Stack) withOthers(nodes []string) []string {
	return lists.Union(nodes, lists.Map(s.others, func(t Turn) string { return t.Node }))
}

// withOtherTurns describes what the stack would lose if these nodes went down together with those of other holders.
func (s Stack) withOtherTurns(nodes []string) (out []string) {
	losses := s.Losses(Update, s.withOthers(nodes)...)
	for _, t := range s.others {
		if len(losses) > 0 && !slices.Contains(nodes, t.Node) {
			out = append(out, fmt.Sprintf("%s lasts until %s at most, and with it %s", t.operation(), t.Until.UTC().Format("15:04 MST"), losses[0]))
		}
	}
	return out
}

// repairsFault reports whether one of the nodes is broken, and the harm of the open fault shows. For a while, the status
// still counts the copies and the vote of a crashed machine.
func (s Stack) repairsFault(nodes []string) bool {
	f := s.Status.Fault
	stillListed := slices.ContainsFunc(s.Status.Nodes, func(n api.NodeStatus) bool {
		return f.Target.On(n.Name) && n.LastHeartbeat.Before(f.Started.Add(api.MinDowntime))
	})
	return !stillListed && lists.Count(nodes, s.isReady) < len(nodes)
}

// updates returns the signs of an update that changes machines. The stack is healthy between its steps.
func (s Stack) updates() (out []string) {
	configs := map[api.Role]string{}
	for _, n := range s.Status.Nodes {
		configs[n.Role] = cmp.Or(configs[n.Role], n.Config)
		switch turn, hasTurn := lists.Find(s.Turns, func(t Turn) bool { return t.Machine == n.ID }); {
		case turn.Scaling:
			out = append(out, "scaling removes "+n.Name)
		case hasTurn:
			out = append(out, "an update replaces "+n.Name+"; if it has stopped, run `devctl up` or `devctl roll` again")
		case n.Config != configs[n.Role]:
			out = append(out, "an update has only replaced some of the "+string(n.Role)+" nodes")
		}
	}
	return slices.Compact(out)
}
