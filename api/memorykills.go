package api

import (
	"fmt"
	"time"
)

// MemoryKills are the processes of one service that the kernel of a node has killed, because they lacked memory.
type MemoryKills struct {
	Service string    `json:"service"`
	Count   int       `json:"count"`
	Last    time.Time `json:"last"`
	// Limit is the service's memory limit in bytes. It is 0 if the node itself had no memory left.
	Limit int64 `json:"limit,omitempty"`
}

// String says what has happened, and why.
func (k MemoryKills) String() string {
	killed := fmt.Sprintf("%d processes of %s were killed", k.Count, k.Service)
	if k.Count == 1 {
		killed = fmt.Sprintf("a process of %s was killed", k.Service)
	}
	if k.Limit == 0 {
		return killed + " because the node ran out of memory"
	}
	return fmt.Sprintf("%s at its memory limit of %d MiB", killed, k.Limit>>20)
}
