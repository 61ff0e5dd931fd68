package api

import "slices"

// FullDisk is a file system of a node that is nearly full, or will soon be. Sizes are in bytes.
type FullDisk struct {
	Folder string `json:"folder"` // the first of devctl's folders on it
	Size   int64  `json:"size"`
	Free   int64  `json:"free"`
	// Released is how much of its reserve is missing. That space does not count as Room.
	Released int64 `json:"released,omitempty"`
	// LastReserve is the file with the rest of the reserve. It is only set when nothing else is left.
	LastReserve string `json:"lastReserve,omitempty"`
	// HoursLeft is when it will be full at its present rate. It is 0 if that is not soon.
	HoursLeft int `json:"hoursLeft,omitempty"`
	// HasVolumes is set if the volumes and databases are on it.
	HasVolumes bool `json:"hasVolumes,omitempty"`
	// DiskContents is empty until the agent has measured them.
	DiskContents
}

// DiskContents says what was on a disk at one time.
type DiskContents struct {
	Used  int64      `json:"used,omitempty"` // by the parts and by other files
	Parts []DiskPart `json:"parts,omitempty"`
}

// DiskPart is something of the stack that takes space on a disk.
type DiskPart struct {
	Kind DiskPartKind `json:"kind"`
	Name string       `json:"name,omitempty"` // empty for the sum of the small ones
	Size int64        `json:"size"`
}

// DiskPartKind says what a DiskPart is, and what its name means.
type DiskPartKind string

// The kinds of parts.
const (
	DiskVolume    DiskPartKind = "volume"    // also that of a database
	DiskData      DiskPartKind = "data"      // a folder in DataDir
	DiskContainer DiskPartKind = "container" // what the named service has written outside its volumes
	DiskLogs      DiskPartKind = "logs"      // named after the largest file that is not in the journal
	DiskImages    DiskPartKind = "images"
	DiskBackups   DiskPartKind = "backups"
	DiskOwn       DiskPartKind = "own" // etcd with its snapshots, the reserve, and work files
)

// MinDiskRoom is the space without which a database or a container may not start.
const MinDiskRoom = 64 << 20

// Room returns how many bytes are free without the reserve.
func (d FullDisk) Room() int64 { return max(0, d.Free-d.Released) }

// Margin returns how many bytes should stay free: 15 %, and at most 10 GiB.
func (d FullDisk) Margin() int64 { return min(d.Size/100*15, 10<<30) }

// Low reports whether the disk is nearly full.
func (d FullDisk) Low() bool { return d.Room() < d.Margin() }

// Critical reports whether writes are about to fail.
func (d FullDisk) Critical() bool { return d.Room() < d.Margin()/3 }

// Full reports whether writes fail, or only work because the reserve was released.
func (d FullDisk) Full() bool { return d.Critical() && d.Room() < MinDiskRoom }

// HasRoom reports whether the disk with the node's databases is not nearly full.
func (r NodeRecord) HasRoom() bool { return !r.volumesDiskIs(FullDisk.Low) }

// RunsOutOfRoom reports whether writes of the node's databases are about to fail. A disk that has just lost its room
// does not count yet, so that primaries do not move back and forth.
func (r NodeRecord) RunsOutOfRoom() bool { return r.volumesDiskIs(FullDisk.Critical) }

// HasFullDisk reports whether the disk with the node's databases is full.
func (r NodeRecord) HasFullDisk() bool { return r.volumesDiskIs(FullDisk.Full) }

func (r NodeRecord) volumesDiskIs(state func(FullDisk) bool) bool {
	return slices.ContainsFunc(r.FullDisks, func(d FullDisk) bool { return d.HasVolumes && state(d) })
}
