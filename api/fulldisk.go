package api

import "slices"

// FullDisk is a file system of a node that is nearly full. Sizes are in bytes.
type FullDisk struct {
	Folder string `json:"folder"` // the first of devctl's folders on it
	Size   int64  `json:"size"`
	Free   int64  `json:"free"`
	// HasVolumes is set if the volumes and databases are on it.
	HasVolumes bool `json:"hasVolumes,omitempty"`
	// Contents is nil until the agent has measured them.
	Contents *DiskContents `json:"contents,omitempty"`
}

// DiskContents says how many bytes of a disk belong to the stack.
type DiskContents struct {
	Volumes   int64 `json:"volumes,omitempty"`
	Databases int64 `json:"databases,omitempty"`
	Images    int64 `json:"images,omitempty"`
	Backups   int64 `json:"backups,omitempty"`
	Logs      int64 `json:"logs,omitempty"`
}

// reserve returns how many bytes should stay free: 15 %, and at most 10 GiB.
func (d FullDisk) reserve() int64 { return min(d.Size/100*15, 10<<30) }

// Low reports whether the disk is nearly full.
func (d FullDisk) Low() bool { return d.Free < d.reserve() }

// Critical reports whether writes are about to fail.
func (d FullDisk) Critical() bool { return d.Free < d.reserve()/3 }

// HasRoom reports whether the disk with the node's databases is not nearly full.
func (r NodeRecord) HasRoom() bool {
	return !slices.ContainsFunc(r.FullDisks, func(d FullDisk) bool { return d.HasVolumes })
}

// RunsOutOfRoom reports whether writes of the node's databases are about to fail. A disk that has just lost its room
// does not count yet, so that primaries do not move back and forth.
func (r NodeRecord) RunsOutOfRoom() bool {
	return slices.ContainsFunc(r.FullDisks, func(d FullDisk) bool { return d.HasVolumes && d.Critical() })
}
