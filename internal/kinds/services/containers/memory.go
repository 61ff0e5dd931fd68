package containers

import (
	"fmt"
	"time"

	"devctl/internal/kinds/kind"
)

// memoryNotes returns the services whose processes were recently killed for lack of memory. A new limit ends a note.
func memoryNotes(s kind.State) (out []string) {
	for _, n := range s.Nodes {
		for _, kills := range n.OutOfMemory {
			service := s.Deployment.Service(kills.Service)
			if service == nil || kills.Limit > 0 && kills.Limit>>20 != service.Memory>>20 {
				continue
			}
			last := kills.Last.UTC().Format(time.TimeOnly)
			const text = "on %s, %s, last at %s UTC; see when: devctl logs %s"
			out = append(out, fmt.Sprintf(text, n.Name, kills, last, kills.Service))
		}
	}
	return out
}
