package balancer

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/kinds/kind"
)

// The status warns about manyMoves within movesWindow. An update of both load balancers causes two. Agents count the moves, so
// those of a machine that restarts or is replaced do not count.
const (
	manyMoves   = 4
	movesWindow = 10 * time.Minute
)

// losses are the times at which the endpoint's address has left a node.
type losses []time.Time

// count returns the number of losses within movesWindow. lost adds one.
func (l *losses) count(now time.Time, lost bool) int {
	if lost {
		*l = append(*l, now)
	}
	*l = slices.DeleteFunc(*l, func(at time.Time) bool { return now.Sub(at) > movesWindow })
	return len(*l)
}

// repeatedMoves returns a warning if the address keeps moving between the load balancers.
func repeatedMoves(v kind.View) api.Conditions {
	moves, most, worst := 0, 0, ""
	for _, a := range v.Assignments {
		if !Runs(a) {
			continue
		}
		n, _ := v.Node(a.Node) // a silent node counts as 0
		moves += max(n.EndpointLosses, 0)
		if n.EndpointLosses > most {
			most, worst = n.EndpointLosses, a.Node
		}
	}
	if moves < manyMoves {
		return nil
	}
	unit := "keepalived"
	if facts.Of(v.Deployment.Endpoint.Platform).BlocksVRRP {
		unit = "devctl-endpoint"
	}
	const text = "the endpoint has moved %d times in the last %.0f minutes, and each move breaks its connections"
	c := api.CodeEndpointFlapping.Of("", text, moves, movesWindow.Minutes())
	return api.Conditions{c.WithNext("find the cause: devctl logs %s %s", worst, unit)}
}
