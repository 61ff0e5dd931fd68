// Package disks watches the disks of a node. It reports those that fill up, with what fills them, keeps a reserve on
// those with data, and deletes what devctl can spare. See docs/dev/decisions/machines.md.
package disks

import (
	"context"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/diskuse"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
)

const (
	lookPause = 2 * time.Second
	tidyPause = 15 * time.Minute
	// releaseDelay is how long a disk stays full before it gets half of its reserve. An import that has filled it has
	// failed by then, so it does not take that space too.
	releaseDelay = 10 * time.Second
	// reservePause is the time between two attempts to create a reserve.
	reservePause = time.Minute
	// Measuring reads each folder, so it waits for measurePause, and for measureShare times as long as it took.
	measurePause = 30 * time.Second
	measureShare = 50
)

// Watch looks after the disks of one node.
type Watch struct {
	places places
	disks  []*disk
	// start starts a subcommand of devctld outside the agent's sandbox, and does not wait for it.
	start  func(ctx context.Context, args ...string) error
	report func(kind.Report)
	log    *slog.Logger
}

// disk is the file system with one of devctl's folders.
type disk struct {
	folder string
	// keepsReserve is set for the folders with data.
	keepsReserve bool

	trend     trend
	last      api.FullDisk // of the last look
	nearly    bool         // it was nearly full at that look
	hadRoom   time.Time
	tidied    time.Time
	tidiedAll bool      // it was critical then
	reserved  time.Time // the last attempt to create its reserve
}

// OfNode returns the Watch of this node.
func OfNode(platform api.Platform, start func(context.Context, ...string) error, report func(kind.Report), log *slog.Logger) Watch {
	all := []*disk{
		{folder: path.Dir(api.DataDir), keepsReserve: platform.Facts().Remote}, // otherwise it is the user's own disk
		{folder: api.VolumesDir, keepsReserve: true},
		{folder: containersDir},
		{folder: api.SystemBackupsDir},
		{folder: logsDir},
	}
	return Watch{places: placesOfNode(), disks: all, start: start, report: report, log: log}
}

// Run watches until ctx ends.
func (w Watch) Run(ctx context.Context) error {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	var reported atomic.Pointer[[]api.FullDisk]
	var measured sync.Map // has the contents of each disk, by its folder
	needed := wake.New()
	measuring.Go(func() {
		_ = needed.Serve(ctx, func() { // Run returns the cause
			begun := time.Now()
			for _, d := range *reported.Load() {
				measured.Store(d.Folder, w.places.measure(ctx, d.Folder))
			}
			_ = backoff.Sleep(ctx, max(measurePause, measureShare*time.Since(begun)))
		})
	})

	var before []api.FullDisk
	for range backoff.Ticks(ctx, lookPause) {
		full := w.look(ctx, time.Now())
		for i, d := range full {
			if contents, found := measured.Load(d.Folder); found {
				full[i].DiskContents = contents.(api.DiskContents)
			}
		}
		news := slices.ContainsFunc(full, api.FullDisk.Critical) != slices.ContainsFunc(before, api.FullDisk.Critical)
		w.report(kind.Report{Fill: func(r *api.NodeRecord) { r.FullDisks = full }, News: news})
		before = full

		reported.Store(&full)
		if len(full) > 0 {
			needed.Send()
		} else {
			measured.Clear()
		}
	}
	return context.Cause(ctx)
}

// look tends each file system once, and returns those that need the user's attention.
func (w Watch) look(ctx context.Context, now time.Time) (full []api.FullDisk) {
	ofVolumes, _ := diskuse.FileSystem(w.places.volumes)
	var seen []uint64
	for _, d := range w.disks {
		device, exists := diskuse.FileSystem(d.folder)
		if !exists || slices.Contains(seen, device) {
			continue
		}
		seen = append(seen, device)

		state := stateOf(d.folder, d.keepsReserve)
		state.HasVolumes = device == ofVolumes
		for _, args := range d.update(state, now) {
			w.log.Info("tending a disk", "folder", d.folder, "command", args)
			if err := w.start(ctx, args...); err != nil {
				w.log.Warn("cannot tend a disk", "folder", d.folder, "error", err)
			}
		}
		if d.nearly || d.last.HoursLeft > 0 {
			full = append(full, d.last)
		}
	}
	return full
}

// stateOf returns how full the disk with a folder is.
func stateOf(folder string, keepsReserve bool) api.FullDisk {
	const mebibytes = ^(1<<20 - 1) // each change of a heartbeat wakes the leading controller, so small ones do not count
	size, free := diskuse.Space(folder)
	state := api.FullDisk{Folder: folder, Size: size & mebibytes, Free: free & mebibytes}
	if !keepsReserve {
		return state
	}

	reserve := ReserveIn(folder)
	state.Released = reserve.missing()
	if state.Free < api.MinDiskRoom && !reserve.has(firstHalf) && reserve.has(lastHalf) {
		state.LastReserve = reserve.file(lastHalf)
	}
	return state
}

// update notes the state of the disk, and returns the subcommands that are due.
func (d *disk) update(state api.FullDisk, now time.Time) (due [][]string) {
	state.HoursLeft = d.trend.hoursLeft(state, now)
	d.last = state
	// A disk at its limit must not raise and resolve the alarm in turns.
	d.nearly = state.Low() || d.nearly && state.Room() < state.Margin()/10*11

	pause := tidyPause
	if state.Critical() && !d.tidiedAll { // it now gives up more
		pause = releaseDelay
	}
	if state.Low() && now.Sub(d.tidied) >= pause {
		d.tidied = now
		d.tidiedAll = state.Critical()
		due = append(due, []string{"tidy"})
	}
	if !d.keepsReserve {
		return due
	}

	if state.Free >= api.MinDiskRoom {
		d.hadRoom = now
	}
	switch {
	case state.Released == 0 && halfOf(state.Size) > 0 && now.Sub(d.hadRoom) > releaseDelay:
		d.hadRoom = now
		due = append(due, []string{"release-reserve", d.folder})
	case state.Released > 0 && state.Room() >= halfOf(state.Size) && now.Sub(d.reserved) >= reservePause:
		d.reserved = now
		due = append(due, []string{"keep-reserve", d.folder})
	}
	return due
}
