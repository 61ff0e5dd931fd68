package mesh

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// repairPause is the time between two comparisons with the kernel.
const repairPause = 2 * time.Second

// repairer restores one sort of thing that other programs can remove from the kernel.
type repairer struct {
	subject string // for users
	// version changes whenever something may have been removed.
	version func() (uint64, error)
	restore func(context.Context) (outcome, error)

	checked uint64 // the version at which nothing was missing
	valid   bool   // there is such a version
}

// always is the version of something that is cheap to compare.
func always() (uint64, error) { return uint64(time.Now().UnixNano()), nil }

// outcome is the result of a comparison with the kernel.
type outcome struct {
	restored []string // names for users
	unsure   bool     // something is missing, but perhaps only for a moment
}

// repair restores what is missing, and tells the agent. While nothing changes, it starts no program.
func (n *Node) repair(ctx context.Context, r *repairer) {
	version, unknown := r.version()
	if unknown == nil && r.valid && version == r.checked {
		return
	}
	result, err := r.restore(ctx)
	r.checked, r.valid = version, err == nil && !result.unsure
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		n.Log.Warn("cannot restore the node's "+r.subject+", retrying", "error", err)
	}
	if len(result.restored) == 0 {
		return
	}

	message := fmt.Sprintf("has restored %s that another program removed: %s", r.subject, some(result.restored))
	n.Log.Warn("the kernel lacked a part of the network", "result", message)
	if err := n.Repairs.Add(strings.ReplaceAll(r.subject, " ", "-"), message); err != nil {
		n.Log.Warn("cannot report the repair", "error", err)
	}
}

// some names the first few of a list.
func some(names []string) string {
	const most = 6
	names = slices.Compact(names)
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
