package api

import (
	"context"
	"net/http"
	"time"
)

// PathUsage has the use of processors and memory.
const PathUsage = "/v1/usage" // GET → NodeUsage by node; an agent answers with its own

// Usage is what a node or a unit uses.
type Usage struct {
	CPU    time.Duration `json:"cpu"`    // processor time since its start, in nanoseconds
	Memory int64         `json:"memory"` // bytes, without cached files that were not used recently
}

// NodeUsage is one reading of a node's counters. A local node only counts its own processes.
type NodeUsage struct {
	Usage
	Uptime     time.Duration    `json:"uptime"` // of the kernel, in nanoseconds
	Processors int              `json:"processors"`
	Units      map[string]Usage `json:"units"`
	Commands   int              `json:"commands,omitempty"` // of `devctl run` that run now
	// MemorySize is in bytes. A local node has that of its host, and its host's disks.
	MemorySize int64       `json:"memorySize,omitempty"`
	Disks      []DiskUsage `json:"disks,omitempty"`
}

// DiskUsage is how full a file system of a node is.
type DiskUsage struct {
	Name string `json:"name"` // system | volumes
	Size int64  `json:"size"` // bytes, without those that only root may use
	Used int64  `json:"used"`
}

// Load is how many processors were busy on average.
type Load struct {
	Node  float64
	Units map[string]float64 // without those that have started in between
}

// Since returns the load since an earlier reading. It returns false if the node has started in between.
func (u NodeUsage) Since(before NodeUsage) (Load, bool) {
	passed := u.Uptime - before.Uptime
	if before.Uptime <= 0 || passed <= 0 || u.CPU < before.CPU || u.Processors < 1 {
		return Load{}, false
	}
	rate := func(from, to Usage) float64 {
		return min((to.CPU.Seconds()-from.CPU.Seconds())/passed.Seconds(), float64(u.Processors))
	}
	out := Load{Node: rate(before.Usage, u.Usage), Units: map[string]float64{}}
	for name, now := range u.Units {
		if was, known := before.Units[name]; known && now.CPU >= was.CPU {
			out.Units[name] = rate(was, now)
		}
	}
	return out, true
}

// Usage returns a reading of each node that answers, by its name.
func (c *Client) Usage(ctx context.Context) (map[string]NodeUsage, error) {
	return c.ask[map[string]NodeUsage](ctx, "get the use of the nodes", http.MethodGet, PathUsage, nil)
}
