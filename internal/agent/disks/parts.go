package disks

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/base/diskuse"
	"devctl/internal/base/jsonfile"
	"devctl/internal/etcd/owndisk"
	"devctl/internal/image/integrity"
	"devctl/units"
)

const (
	containersDir = "/var/lib/containers"
	logsDir       = "/var/log"
	journalDir    = "journal" // in logsDir
	// maxParts keeps a heartbeat small.
	maxParts = 10
)

// places are the folders of a node, by what they contain.
type places struct {
	volumes string // has one folder for each volume, also for those of databases
	data    string
	store   string // podman's, which is among the images
	logs    string

	images, backups, own []string
}

func placesOfNode() places {
	return places{
		volumes: api.VolumesDir,
		data:    api.DataDir,
		store:   integrity.OfNode,
		logs:    logsDir,
		images:  []string{containersDir, api.DepotDir, api.ImageArchives, api.CopiesDir},
		backups: []string{api.NodeBackupsDir("")},
		own:     []string{api.EtcdDataDir, api.SnapshotsDir, string(oldlogs.OfNode), path.Join(path.Dir(api.DataDir), reserveDir)},
	}
}

// measure returns what is on the disk with a folder, the largest part first.
func (p places) measure(ctx context.Context, folder string) api.DiskContents {
	before := stateOf(folder, false) // what grows meanwhile must not count as other files
	device, _ := diskuse.FileSystem(folder)
	sizes := map[api.DiskPart]int64{} // the keys have no size
	add := func(kind api.DiskPartKind, name string, folders ...string) int64 {
		size := diskuse.On(ctx, device, folders) + hiddenImages(device, folders)
		sizes[api.DiskPart{Kind: kind, Name: name}] += size
		return size
	}

	add(api.DiskOwn, "", p.own...)
	add(api.DiskBackups, "", p.backups...)
	add(api.DiskLogs, largestLog(p.logs), p.logs)
	for _, name := range foldersIn(p.data) {
		add(api.DiskData, name, filepath.Join(p.data, name))
	}
	for _, name := range foldersIn(p.volumes) {
		if strings.HasPrefix(name, ".") {
			add(api.DiskOwn, "", filepath.Join(p.volumes, name))
		} else {
			add(api.DiskVolume, name, filepath.Join(p.volumes, name))
		}
	}

	add(api.DiskImages, "", p.images...)
	for service, layers := range writtenLayers(p.store) {
		sizes[api.DiskPart{Kind: api.DiskImages}] -= add(api.DiskContainer, service, layers...)
	}
	return api.DiskContents{Used: before.Size - before.Free, Parts: largest(sizes)}
}

// largest returns the parts in whole mebibytes, the largest first. It adds up the smallest ones of each kind.
func largest(sizes map[api.DiskPart]int64) (parts []api.DiskPart) {
	for part, size := range sizes {
		part.Size = size
		parts = append(parts, part)
	}
	slices.SortFunc(parts, func(a, b api.DiskPart) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})

	out := slices.Clone(parts[:min(len(parts), maxParts)])
	for _, small := range parts[len(out):] {
		at := slices.IndexFunc(out, func(p api.DiskPart) bool { return p.Kind == small.Kind && p.Name == "" })
		if at < 0 {
			out = append(out, api.DiskPart{Kind: small.Kind, Size: small.Size})
		} else {
			out[at].Size += small.Size
		}
	}

	for i := range out {
		out[i].Size &^= 1<<20 - 1
	}
	return slices.DeleteFunc(out, func(p api.DiskPart) bool { return p.Size <= 0 })
}

func foldersIn(folder string) (names []string) {
	entries, _ := os.ReadDir(folder) // not every node has it
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names
}

// hiddenImages returns the size of the file systems that are mounted at the folders, over their own images on a disk.
func hiddenImages(device uint64, folders []string) (bytes int64) {
	for _, folder := range folders {
		below, _ := diskuse.FileSystem(filepath.Dir(folder))
		if _, err := os.Stat(filepath.Join(folder, owndisk.Marker)); err == nil && below == device {
			size, _ := diskuse.Space(folder)
			bytes += size
		}
	}
	return bytes
}

// largestLog returns the largest file in the folder, or "" if the journal is larger. That has its own limit.
func largestLog(folder string) (name string) {
	var most, ofJournal int64
	_ = filepath.WalkDir(folder+"/", func(file string, entry fs.DirEntry, err error) error { // it skips what it cannot read
		if err != nil || !entry.Type().IsRegular() {
			return nil
		}

		switch info, err := entry.Info(); {
		case err != nil:
		case strings.HasPrefix(file, filepath.Join(folder, journalDir)+"/"):
			ofJournal += info.Size()
		case info.Size() > most:
			name = file
			most = info.Size()
		}
		return nil
	})
	if most <= ofJournal {
		return ""
	}
	return name
}

// writtenLayers returns the folders with what the containers of each service have written.
func writtenLayers(store string) map[string][]string {
	layers := map[string][]string{}
	for _, list := range []string{"containers.json", "volatile-containers.json"} {
		var containers []struct {
			Names []string
			Layer string
		}
		_ = jsonfile.Read(filepath.Join(store, "overlay-containers", list), &containers) // they then count as images

		for _, c := range containers {
			if service, _ := units.InstanceOf(strings.Join(c.Names, " ")); service != "" {
				layers[service] = append(layers[service], filepath.Join(store, "overlay", c.Layer, "diff"))
			}
		}
	}
	return layers
}
