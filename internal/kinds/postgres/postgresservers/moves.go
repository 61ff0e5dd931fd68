package postgresservers

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// move is a planned stop of a primary.
type move struct {
	reason string
	from   int              // the number of the primary's copy
	next   api.PostgresCopy // takes over; without one, the primary restarts
	// newUnit means that the planner restarts the copy, once it may.
	newUnit bool
}

// dueMove returns the move that a server needs now. leader is the copy that has the lock.
func dueMove(now kind.State, s Server, leader int) (m move, due bool) {
	m.from = leader
	if _, stays := s.Copy(leader); leader > 0 && !stays {
		m.reason = "the server no longer has this member"
		m.next, due = lists.Find(s.Copies, api.PostgresCopy.InSync)
		return m, due
	}
	primary, leads := s.Primary()
	if !leads {
		return m, false
	}
	m.next, due = bestReplica(now, s.PostgresServer)
	node, _ := now.Node(primary.Node)
	switch {
	case due && node.RunsOutOfRoom(): // PostgreSQL itself would refuse writes until it crashes
		m.reason = "its disk is nearly full"
	case due && slices.Contains(now.Vacated(), primary.Node):
		m.reason = "its node is about to go down"
	case !s.Yielded && awaitsRestart(now, s.PostgresServer):
		m.reason = "its unit changes"
		m.newUnit = true
	}
	return m, m.reason != ""
}

// bestReplica returns a replica that is in sync, has room and stays. It prefers the node that has started last, because
// reboots and upgrades have already been there.
func bestReplica(now kind.State, s api.PostgresServer) (next api.PostgresCopy, found bool) {
	resting := kind.Resting(now.Values, now.Nodes)
	able := lists.Filter(s.Copies, func(c api.PostgresCopy) bool {
		node, live := now.Node(c.Node)
		return live && c.State == api.CopyReplica && node.HasRoom() && !slices.Contains(resting, c.Node)
	})
	if len(able) == 0 {
		return next, false
	}
	return kind.Best(able, func(c api.PostgresCopy) []int64 {
		node, _ := now.Node(c.Node)
		return []int64{-node.Started.Unix()}
	}), true
}

// primaryUnit returns the name of the primary's unit, or "".
func primaryUnit(s api.PostgresServer) string {
	if primary, leads := s.Primary(); leads {
		return postgres.UnitName(s, primary.Number)
	}
	return ""
}

// awaitsRestart reports whether the planner would now restart the primary: only its unit has yet to change, all copies
// are in sync, and its node has the image.
func awaitsRestart(now kind.State, s api.PostgresServer) bool {
	pending := now.Pending()
	changes := lists.Filter(pending, func(a api.Assignment) bool { return a.Service == s.Service() })
	if len(changes) != 1 || changes[0].Unit != primaryUnit(s) || slices.ContainsFunc(s.Copies, lags) {
		return false
	}
	wanted := changes[0]
	isNeeded := func(a api.Assignment) bool { return a.Node == wanted.Node && a.Unit == wanted.Needs }
	holdsUp := func(a api.Assignment) bool { return (a.Service == s.Service() || isNeeded(a)) && !now.Done(a) }
	restarts := func(a api.Assignment) bool { return a.Unit == wanted.Unit && a.Text != wanted.Text }
	return slices.ContainsFunc(now.Assignments, restarts) &&
		!slices.ContainsFunc(now.Assignments, holdsUp) && !slices.ContainsFunc(pending, isNeeded)
}

// hasOldUnit reports whether the planner has yet to change the primary's unit.
func hasOldUnit(now kind.State, s api.PostgresServer) bool {
	return slices.ContainsFunc(now.Pending(), func(a api.Assignment) bool { return a.Unit == primaryUnit(s) })
}
