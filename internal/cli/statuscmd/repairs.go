package statuscmd

import (
	"fmt"
	"time"

	"devctl/api"
)

// repairLines lists what the nodes have repaired by themselves. It is not a problem any longer, but it has a cause.
func repairLines(nodes []api.NodeStatus, now time.Time) (lines []string) {
	for _, n := range nodes {
		for _, repair := range n.Repairs {
			age := max(0, now.Sub(repair.Time).Round(time.Second))
			lines = append(lines, fmt.Sprintf("%s ago: %s %s", age, n.Name, repair.Message))
		}
	}
	return lines
}
