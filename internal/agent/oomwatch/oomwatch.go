// Package oomwatch notices when the kernel kills processes of services for lack of memory. A server that forks its
// workers survives that, so systemd reports nothing.
package oomwatch

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/agent/unitlog"
	"devctl/internal/agent/usage"
	"devctl/internal/base/backoff"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
)

const (
	pause = time.Second
	// searchTime is how long it looks at the units after a kill. One that ends leaves its count a little later.
	searchTime = 30 * time.Second
	// keepTime is how long after its last kill a service is reported.
	keepTime    = time.Hour
	maxServices = 16 // in a heartbeat
)

// Ended is a folder in which units leave their count when they end, because their cgroup ends with them.
type Ended string

// OfNode is the folder on a node.
const OfNode Ended = "/run/devctl/oom-kills"

func (e Ended) file(unit string) string { return filepath.Join(string(e), unit+".json") }

// Leave stores the count of a unit that ends.
func (e Ended) Leave(unit string, kills usage.Kills) error {
	if err := os.MkdirAll(string(e), 0o700); err != nil {
		return fmt.Errorf("note the killed processes of %s: %w", unit, err)
	}
	return jsonfile.Write(e.file(unit), kills)
}

// take returns what a unit has left, and removes it.
func (e Ended) take(unit string) (kills usage.Kills) {
	if jsonfile.Read(e.file(unit), &kills) == nil { // most units have no file
		_ = os.Remove(e.file(unit)) // if it stays, it is not counted again
	}
	return kills
}

// Watch tells the controllers and the log of a service about its killed processes.
type Watch struct {
	Root     fs.FS // of the node
	Ended    Ended
	Assigned func() []api.Assignment
	Report   func(kind.Report)
	Write    func(unit, message string) error // to the unit's log
	Log      *slog.Logger

	counted     map[uint64]int // by cgroup
	total       int            // of the whole kernel
	searchUntil time.Time
	recent      []api.MemoryKills // the latest last
}

// OnNode returns the Watch of this node.
func OnNode(assigned func() []api.Assignment, report func(kind.Report), log *slog.Logger) *Watch {
	return &Watch{Root: os.DirFS("/"), Ended: OfNode, Assigned: assigned, Report: report, Write: unitlog.Note, Log: log}
}

// Run watches until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	for range backoff.Ticks(ctx, pause) {
		w.look(time.Now())
	}
	return context.Cause(ctx)
}

// look reads one counter of the kernel, and those of the units only if it has grown.
func (w *Watch) look(now time.Time) {
	before := w.recent
	w.recent = slices.DeleteFunc(slices.Clone(before), func(k api.MemoryKills) bool { return now.Sub(k.Last) > keepTime })
	if total := usage.AllKills(w.Root); total != w.total {
		w.total = total
		w.searchUntil = now.Add(searchTime)
	}
	if w.counted == nil || now.Before(w.searchUntil) {
		w.search(now)
	}
	if recent := w.recent; !slices.Equal(before, recent) {
		w.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.OutOfMemory = recent }})
	}
}

// search finds the new kills. The first search only learns the counts, because it cannot know their age.
func (w *Watch) search(now time.Time) {
	assigned := w.Assigned()
	if !slices.ContainsFunc(assigned, func(a api.Assignment) bool { return a.Service != "" }) {
		return // etcd has not answered yet
	}
	counts := map[uint64]int{}
	for _, a := range assigned {
		if a.Instance == nil && a.Shard == 0 { // it is neither a service nor a database
			continue
		}
		// A unit leaves its count before its cgroup ends, so this order misses none.
		for _, kills := range []usage.Kills{usage.KillsOf(w.Root, a.Unit), w.Ended.take(a.Unit)} {
			known := max(w.counted[kills.Group], counts[kills.Group])
			counts[kills.Group] = max(known, kills.Count)
			if kills.Count > known && w.counted != nil {
				w.add(a.Unit, api.MemoryKills{Service: a.Service, Count: kills.Count - known, Last: now.UTC(), Limit: kills.Limit})
			}
		}
	}
	w.counted = counts
}

// add logs new kills, and adds them to those of their service.
func (w *Watch) add(unit string, kills api.MemoryKills) {
	if err := w.Write(unit, kills.String()); err != nil {
		w.Log.Warn("cannot write to the log of a service", "unit", unit, "error", err)
	}
	if at := slices.IndexFunc(w.recent, func(k api.MemoryKills) bool { return k.Service == kills.Service }); at >= 0 {
		if w.recent[at].Limit == kills.Limit {
			kills.Count += w.recent[at].Count
		}
		w.recent = slices.Delete(w.recent, at, at+1)
	}
	w.recent = append(w.recent, kills)
	w.recent = w.recent[max(0, len(w.recent)-maxServices):]
}
