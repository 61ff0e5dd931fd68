package agent

import (
	"context"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/agent/usage"
	"devctl/internal/base/backoff"
	"devctl/internal/base/diskuse"
	"devctl/internal/base/wake"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

const (
	diskPause = 2 * time.Second
	tidyPause = 15 * time.Minute
	// Measuring reads each folder, so it waits for measurePause, and for measureShare times as long as it took.
	measurePause = 30 * time.Second
	measureShare = 50
)

// places are the folders of a node, by what they contain.
type places struct {
	roots   []string // their file systems are watched
	volumes string   // has one folder for each volume, also for those of databases

	databases, images, backups, logs []string
}

func diskPlaces() places {
	const containers, logs = "/var/lib/containers", "/var/log"
	return places{
		roots:     []string{path.Dir(api.DataDir), api.VolumesDir, containers, api.SystemBackupsDir, logs},
		volumes:   api.VolumesDir,
		databases: []string{api.DataDir, api.EtcdDataDir},
		images:    []string{containers, api.DepotDir, api.ImageArchives, api.CopiesDir},
		backups:   []string{api.NodeBackupsDir(""), api.SnapshotsDir},
		logs:      []string{logs, string(oldlogs.OfNode)},
	}
}

// diskWatch reports the disks that are nearly full, with what fills them, and has devctl's leftovers deleted.
type diskWatch struct {
	places places
	tidy   func(context.Context) error
	report func(kind.Report)
	log    *slog.Logger
}

// run watches until ctx ends.
func (w diskWatch) run(ctx context.Context) error {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	var contents atomic.Pointer[map[string]*api.DiskContents] // by the disk's folder
	contents.Store(&map[string]*api.DiskContents{})
	needed := wake.New()
	measuring.Go(func() {
		_ = needed.Serve(ctx, func() { // run returns the cause
			begun := time.Now()
			contents.Store(new(w.places.measure(ctx)))
			_ = backoff.Sleep(ctx, max(measurePause, measureShare*time.Since(begun)))
		})
	})

	var tidied time.Time
	var critical bool
	for range backoff.Ticks(ctx, diskPause) {
		full := w.places.fullDisks()
		for i, disk := range full {
			full[i].Contents = (*contents.Load())[disk.Folder]
		}
		wasCritical := critical
		critical = slices.ContainsFunc(full, api.FullDisk.Critical)
		w.report(kind.Report{Fill: func(r *api.NodeRecord) { r.FullDisks = full }, News: critical != wasCritical})
		if len(full) == 0 {
			continue
		}

		needed.Send()
		if time.Since(tidied) > tidyPause {
			tidied = time.Now()
			w.log.Warn("a disk is nearly full, deleting unused images", "folder", full[0].Folder)
			if err := w.tidy(ctx); err != nil {
				w.log.Warn("cannot delete unused images", "error", err)
			}
		}
	}
	return context.Cause(ctx)
}

// fullDisks returns each file system that is nearly full once.
func (p places) fullDisks() (full []api.FullDisk) {
	var seen []uint64
	for _, root := range p.roots {
		device, exists := diskuse.FileSystem(root)
		use := usage.Disk("", root)
		if !exists || len(use) == 0 || slices.Contains(seen, device) {
			continue
		}
		seen = append(seen, device)
		// Each change of a heartbeat wakes the leading controller, so small ones do not count.
		disk := api.FullDisk{Folder: root, Size: use[0].Size &^ (1<<20 - 1), Free: (use[0].Size - use[0].Used) &^ (1<<20 - 1)}
		if disk.Low() {
			ofVolumes, _ := diskuse.FileSystem(p.volumes)
			disk.HasVolumes = ofVolumes == device
			full = append(full, disk)
		}
	}
	return full
}

// measure returns what is on the disks that are nearly full, by their folders.
func (p places) measure(ctx context.Context) map[string]*api.DiskContents {
	all := map[string]*api.DiskContents{}
	for _, disk := range p.fullDisks() {
		device, _ := diskuse.FileSystem(disk.Folder)
		all[disk.Folder] = p.contentsOf(ctx, device)
	}
	return all
}

func (p places) contentsOf(ctx context.Context, device uint64) *api.DiskContents {
	size := func(folders ...string) int64 { return diskuse.On(ctx, device, folders) }
	c := &api.DiskContents{
		Databases: size(p.databases...), Images: size(p.images...), Backups: size(p.backups...), Logs: size(p.logs...),
	}
	volumes, _ := os.ReadDir(p.volumes) // not every node has some
	for _, volume := range volumes {
		sum := &c.Volumes
		if kinds.IsDatabaseVolume(volume.Name()) {
			sum = &c.Databases
		}
		*sum += size(filepath.Join(p.volumes, volume.Name()))
	}
	return c
}
