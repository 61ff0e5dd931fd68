package kind

import (
	"time"

	"devctl/api"
)

// killsLast is how long after its last kill a lack of memory degrades the stack. Nodes report it for longer.
const killsLast = 15 * time.Minute

// Killed is what a node reports about the processes of one service that lacked memory.
type Killed struct {
	api.MemoryKills
	Node string
}

// Killed returns these reports by service.
func (all Nodes) Killed() map[string][]Killed {
	out := map[string][]Killed{}
	for _, n := range all {
		for _, kills := range n.OutOfMemory {
			out[kills.Service] = append(out[kills.Service], Killed{kills, n.Name})
		}
	}
	return out
}

// Condition describes the kills. Those that have stopped are only a note. advice is for kills at the service's own limit.
func (k Killed) Condition(code api.Code, subject, advice string, now time.Time) api.Condition {
	c := code.Of(subject, "on %s, %s, last at %s UTC", k.Node, k.MemoryKills, k.Last.UTC().Format(time.TimeOnly))
	if now.Sub(k.Last) > killsLast {
		c.Severity = api.SeverityNote
	}
	if k.Limit == 0 {
		advice = "see what takes the memory: devctl top"
	}
	return c.On(k.Node).WithNext("%s", advice)
}
