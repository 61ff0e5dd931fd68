package folders

import (
	"os"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/folders/parcels"
)

// parcelsDir is next to top, so Syncthing shares it and containers do not see it.
const parcelsDir = "_parcels"

// maxMirrorPause is the longest time between two searches for files that need a parcel.
const maxMirrorPause = time.Minute

// mirrored describes the last time that a copy has synced its parcels.
type mirrored struct {
	next    time.Time
	changed time.Time // the time of parcelsDir
	problem string
}

// parcelsChanged returns when a parcel has last arrived or gone.
func (d disk) parcelsChanged() time.Time {
	info, err := os.Stat(d.path(parcelsDir))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// mirrorIsBehind reports whether there are parcels that the files, or Syncthing, may not know yet.
func (k *keeper) mirrorIsBehind() bool { return !k.disk.parcelsChanged().Equal(k.mirrored.changed) }

func (k *keeper) mirrorIsDue() bool { return time.Now().After(k.mirrored.next) || k.mirrorIsBehind() }

// mirror syncs the files that Syncthing skips with their parcels. A failure goes into the report.
func (k *keeper) mirror() {
	m := parcels.Mirror{
		Files: k.disk.path(top), Parcels: k.disk.path(parcelsDir), Index: k.disk.path(api.FolderState + "/parcels"),
	}
	k.mirrored = mirrored{changed: k.disk.parcelsChanged()}
	begun, busy := time.Now(), false
	err := m.Sync(func() {
		busy = true
		_ = k.doubt() // large files take time; the next report fails too
	})
	if err != nil {
		k.mirrored.problem = err.Error()
	}
	if !busy || err != nil { // a large folder takes long to search
		k.mirrored.next = time.Now().Add(min(50*time.Since(begun), maxMirrorPause))
	}
}
