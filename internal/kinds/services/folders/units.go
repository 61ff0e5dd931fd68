package folders

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/netip"
	"path"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/folders/syncthing"
	"devctl/units"
)

const (
	servicePrefix  = "devctl/folder/" // and its name
	serviceDiscard = "devctl/folder-discard"
	// firstPort is far from where instances get their first ports, and above those of Redis servers.
	firstPort = 28000
)

// settings are what a copy gets from the controllers. It follows their changes while its unit runs.
type settings struct {
	Listen netip.AddrPort   `json:"listen"`
	Peers  []syncthing.Peer `json:"peers,omitempty"`
	// New is set while the controllers know of no copy on this node. Its disk may still have one from long ago.
	New bool `json:"new,omitempty"`
	// Complete is the device that is complete. After a change of the disk, the copy is another one.
	Complete string `json:"complete,omitempty"`
	Closing  bool   `json:"closing,omitempty"`
}

// wanted reports whether a service of the deployment mounts the folder.
func wanted(d api.Target, name string) bool {
	return slices.Contains(api.FolderNames(d.Services...), name)
}

// planned returns the known folders and the new ones, with the deployment's image.
func planned(d api.Target, current []api.Assignment) api.Folders {
	all := slices.Clone(d.Folders)
	for _, name := range api.FolderNames(d.Services...) {
		if all.Named(name).Name == "" {
			all = append(all, api.Folder{Name: name, Port: freePort(d, current, all)})
		}
	}
	for i := range all {
		all[i].Image = cmp.Or(d.Images.Ref(image), all[i].Image)
	}
	return all
}

func freePort(d api.Target, current []api.Assignment, others api.Folders) int {
	taken, _ := api.PublishedPorts(d.Services)
	for _, f := range others {
		taken = append(taken, f.Port)
	}
	for _, a := range current {
		if a.Instance != nil {
			taken = slices.AppendSeq(append(taken, scheduler.NodePorts(a)...), maps.Values(a.Instance.UDP))
		}
	}
	port := firstPort
	for slices.Contains(taken, port) {
		port++
	}
	return port
}

// place returns the copies, and the units that delete those that leave. The two never run together: Syncthing would send the deletions on.
func place(d api.Target, current []api.Assignment) (out []kind.Unit) {
	for _, f := range planned(d, current) {
		for _, n := range d.FolderNodes() {
			has := func(unit string) bool {
				return slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && a.Unit == unit })
			}
			switch c := f.On(n.Name); {
			case c.Leaving && !has(units.FolderName(f.Name)) && slices.ContainsFunc(f.Copies, api.FolderCopy.Ready):
				out = append(out, discard(d, f, n))
			case !c.Leaving && !has(units.DiscardName(f.Name)) && (c.Node != "" || wanted(d, f.Name)):
				out = append(out, copyOn(d, f, n))
			}
		}
	}
	return out
}

func copyOn(d api.Target, f api.Folder, n api.Identity) kind.Unit {
	disk := d.Disks[n.Name].ID
	unit := units.Folder(f.Name, f.Image, disk)
	text, _ := json.MarshalIndent(settingsOf(d, f, n), "", "  ") // it is plain data
	a := api.Assignment{
		Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: servicePrefix + f.Name, Reloads: true,
		Dirs:  []api.File{{Path: path.Join(api.ServicesDir, unit.Name), Mode: 0o700}},
		Files: []api.File{{Path: units.Config(unit.Name, units.FolderFile), Mode: 0o600, Content: string(text) + "\n", Live: true}},
	}
	if disk != "" {
		a.Needs = units.DiskName(disk)
	}
	return kind.Unit{Assignment: a, Image: f.Image, Reason: "keeps a copy of the folder " + f.Name}
}

func settingsOf(d api.Target, f api.Folder, self api.Identity) settings {
	at := func(n api.Identity) netip.AddrPort {
		address, _ := netip.ParseAddr(n.Address) // a preview may not know it yet
		return netip.AddrPortFrom(address, uint16(f.Port))
	}
	s := settings{Listen: at(self), New: f.On(self.Name).Node == "", Closing: f.Closing}
	for _, n := range d.FolderNodes() {
		switch c := f.On(n.Name); {
		case c.Node == "" || c.Leaving:
		case n.Name != self.Name:
			s.Peers = append(s.Peers, syncthing.Peer{Name: n.Name, Device: c.Device, Address: at(n)})
		case c.Complete:
			s.Complete = c.Device
		}
	}
	return s
}

func discard(d api.Target, f api.Folder, n api.Identity) kind.Unit {
	unit := units.Discard(f.Name, units.FolderName(f.Name), d.Disks[n.Name].ID)
	return kind.Once(n.Name, serviceDiscard, unit, "the folder "+f.Name+" is no longer replicated, and another node has all its files")
}
