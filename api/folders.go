package api

import (
	"slices"

	"devctl/internal/base/lists"
)

// Limits of replicated folders. Each one has a process on every node with a disk, and a part of that node's heartbeat.
const (
	MaxFolders    = 8
	MaxFolderName = 64 // it is in the path of a socket
)

// Files of a copy of a replicated folder, in its folder in VolumesDir.
const (
	// FolderState has the copy's key and index. So they are lost together with its files.
	FolderState = ".stfolder"
	// FolderMark exists once the copy is complete.
	FolderMark = FolderState + "/complete"
)

// Folder is what the controllers know about a replicated folder. It is also a volume, whose node has a complete copy.
type Folder struct {
	Name  string `json:"name"`
	Port  int    `json:"port"`  // of each copy
	Image string `json:"image"` // the copies still need it when the deployment no longer has it
	// Founded is set once a copy was complete. From then on, an empty copy never counts as the first one.
	Founded bool `json:"founded,omitempty"`
	// Spread is set once all copies were complete.
	Spread bool `json:"spread,omitempty"`
	// Closing is set when no container uses the folder any longer. The copies then send their last changes.
	Closing bool         `json:"closing,omitempty"`
	Copies  []FolderCopy `json:"copies,omitempty"` // those that have reported
	// Writer is the only node that runs the folder's services, because they write to the Database there. The other
	// copies may have half a transaction.
	Writer   string `json:"writer,omitempty"`
	Database string `json:"database,omitempty"`
}

// FolderCopy is the copy of a replicated folder on one disk.
type FolderCopy struct {
	Node     string `json:"node"`
	Device   string `json:"device"` // the hash of its certificate; a new disk has another one
	Complete bool   `json:"complete,omitempty"`
	Away     bool   `json:"away,omitempty"`    // it does not report, so it may be lost
	Leaving  bool   `json:"leaving,omitempty"` // it is being deleted
}

// Ready reports whether the copy is known to be complete now.
func (c FolderCopy) Ready() bool { return c.Complete && !c.Away }

// On returns the copy of a node, or the zero value.
func (f Folder) On(node string) FolderCopy {
	found, _ := lists.Find(f.Copies, func(c FolderCopy) bool { return c.Node == node })
	return found
}

// Folders are the replicated folders of a stack.
type Folders []Folder

// Named returns one of them, or the zero value.
func (all Folders) Named(name string) Folder {
	found, _ := lists.Find(all, func(f Folder) bool { return f.Name == name })
	return found
}

// AddTo adds them to the facts.
func (all Folders) AddTo(f *StackFacts) { f.Folders = all }

// FolderNames returns the replicated folders that services mount, sorted.
func FolderNames(services ...Service) (out []string) {
	for _, s := range services {
		for _, v := range s.Folders {
			out = append(out, v.Name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// FolderNodes returns the nodes that have a copy of each replicated folder.
func (d *Deployment) FolderNodes() []Identity { return d.Regular(d.VolumeNodes()) }

// Writer returns the only node that may run a service because of a database in one of its folders, or "".
func (f *StackFacts) Writer(s Service) string {
	for _, v := range s.Folders {
		if writer := f.Folders.Named(v.Name).Writer; writer != "" {
			return writer
		}
	}
	return ""
}

// Stored returns a service's volumes and replicated folders.
func (s Service) Stored() []Volume { return slices.Concat(s.Volumes, s.Folders) }

// Mounts reports whether an instance has the volume or replicated folder with this name. i may be nil.
func (i *Instance) Mounts(name string) bool {
	return i != nil && (slices.Contains(i.Volumes, name) || slices.Contains(i.Folders, name))
}

// Mounted returns the names of an instance's volumes and replicated folders. i may be nil.
func (i *Instance) Mounted() []string {
	if i == nil {
		return nil
	}
	return slices.Concat(i.Volumes, i.Folders)
}

// FolderReport is what a node says about its copy of a replicated folder.
type FolderReport struct {
	Name     string `json:"name"`
	Device   string `json:"device"`
	Complete bool   `json:"complete,omitempty"`
	// Closed is set if the copy has looked for changes since it learned of Folder.Closing.
	Closed bool `json:"closed,omitempty"`
	// Database is the path of a SQLite database that is in use.
	Database string `json:"database,omitempty"`
	FolderContent
	Lag FolderLag `json:"lag,omitzero"`
	// Synced are the ShortDevice of the copies that have everything from this one. Apart are those that it cannot reach.
	Synced []string `json:"synced,omitempty"`
	Apart  []string `json:"apart,omitempty"`
	Error  string   `json:"error,omitempty"`
}

// ShortDevice returns the start of a Device, which keeps heartbeats small.
func ShortDevice(device string) string { return device[:min(len(device), 7)] }

// Folder returns the node's report about a replicated folder.
func (r NodeRecord) Folder(name string) (report FolderReport, found bool) {
	return lists.Find(r.Folders, func(f FolderReport) bool { return f.Name == name })
}

// FolderContent is what a copy contains.
type FolderContent struct {
	Files     int    `json:"files"`
	Bytes     int64  `json:"bytes"`
	Conflicts int    `json:"conflicts"`          // files that keep the losing version of a file that two nodes changed at once
	Conflict  string `json:"conflict,omitempty"` // the path of one of them
}

// FolderLag is what a copy has yet to get.
type FolderLag struct {
	Changes int   `json:"changes"`
	Bytes   int64 `json:"bytes"`
	Seconds int   `json:"seconds"` // since it last had everything
}

// FolderStatus is the state of a replicated folder.
type FolderStatus struct {
	Name string `json:"name"`
	FolderContent
	Copies []CopyStatus `json:"copies"`
}

// CopyStatus is the state of one copy of a replicated folder.
type CopyStatus struct {
	Node     string    `json:"node"`
	Responds bool      `json:"responds"`
	Complete bool      `json:"complete"`
	Lag      FolderLag `json:"lag"`
	// InSync is set if the other complete copies confirm that this one has everything. Lag only counts what it has heard of.
	InSync bool `json:"inSync"`
	// SavedOn are the nodes of the other complete copies that have everything from this one.
	SavedOn []string `json:"savedOn,omitempty"`
	// Needed is set if it is complete, and there are none.
	Needed bool `json:"needed"`
}

// Needs reports whether the folder would lose files without the copies of these nodes. It knows nothing about those that do not respond.
func (f FolderStatus) Needs(nodes ...string) bool {
	stays := func(node string) bool { return !slices.Contains(nodes, node) }
	return slices.ContainsFunc(f.Copies, func(c CopyStatus) bool { return c.Complete && !stays(c.Node) && !slices.ContainsFunc(c.SavedOn, stays) })
}
