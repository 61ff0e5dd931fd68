package folders

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/units"
)

// pass stores what follows from the reports of the copies.
func pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	before := Key.In(s.Values)
	if len(before)+len(api.FolderNames(s.Deployment.Services...)) == 0 {
		return nil, nil
	}
	d, current := s.Sorted()
	var after api.Folders
	for _, f := range planned(d, current) {
		f, home, stays := round{d, current, s.Nodes, s.Units}.next(f)
		if location := api.Location(home, d.Disks[home].ID); home != "" && location != s.Volumes[f.Name] {
			if err := l.PlaceVolume(ctx, f.Name, location); err != nil {
				return nil, fmt.Errorf("store where folder %s is: %w", f.Name, err)
			}
			s.Volumes[f.Name] = location
		}
		if stays {
			after = append(after, f)
		}
	}
	if reflect.DeepEqual(before, after) {
		return nil, nil
	}
	err := Key.Change(ctx, l.Store, func(stored *api.Folders) {
		*stored = after // only the leader writes them
	})
	if err != nil {
		return nil, fmt.Errorf("store the replicated folders: %w", err)
	}
	Key.Set(s.Values, after)
	return nil, nil
}

// round is what the controllers know at one moment. Its methods are pure.
type round struct {
	d       api.Target
	current []api.Assignment
	nodes   kind.Nodes
	units   kind.Units
}

// next returns the new state of a folder. home is the node that its volume gets, or "" if that stays as it is.
func (r round) next(f api.Folder) (_ api.Folder, home string, stays bool) {
	keeps := wanted(r.d, f.Name) || r.inUse(f.Name)
	f.Copies = r.copies(f)
	f.Founded = f.Founded || slices.ContainsFunc(f.Copies, func(c api.FolderCopy) bool { return r.report(f, c.Node).Complete })
	f.Writer, f.Database = r.writer(f)
	home = r.home(f)
	// Without a complete copy, only a user can decide to continue with what is left: by ending the replication.
	founds := !slices.ContainsFunc(f.Copies, isComplete) && (!f.Founded || !wanted(r.d, f.Name))
	for i, c := range f.Copies {
		if !c.Leaving && !c.Away && c.Node != f.Writer && (founds && c.Node == home || r.covered(f, c)) {
			f.Copies[i].Complete = true
		}
	}
	f.Spread = f.Spread || !slices.ContainsFunc(r.d.FolderNodes(), func(n api.Identity) bool { return r.nodes.Live(n.Name) && !f.On(n.Name).Complete }) && f.Founded
	f.Closing = !keeps && (f.Closing || r.quiet())
	if f.Closing && r.gathered(f, home) {
		for i, c := range f.Copies {
			if c.Node != home {
				f.Copies[i].Leaving, f.Copies[i].Complete = true, false
			}
		}
	}
	return f, home, keeps || f.Founded && slices.ContainsFunc(f.Copies, func(c api.FolderCopy) bool { return c.Node != home })
}

func isComplete(c api.FolderCopy) bool { return c.Complete }

// report returns what a node says about its copy. It has no device if the copy does not run.
func (r round) report(f api.Folder, node string) api.FolderReport {
	record, _ := r.nodes.Node(node)
	report, _ := record.Folder(f.Name)
	return report
}

// copies returns the copies with what their nodes report. One with another device is new, whatever the last one had.
func (r round) copies(f api.Folder) (out []api.FolderCopy) {
	for _, n := range r.d.FolderNodes() {
		c, report := f.On(n.Name), r.report(f, n.Name)
		switch {
		case c.Leaving && r.discarded(f, n.Name), c.Node == "" && (report.Device == "" || f.Closing):
			continue
		case c.Leaving:
		case report.Device == "":
			c.Away = true
		default:
			c = api.FolderCopy{Node: n.Name, Device: report.Device, Complete: report.Complete || c.Complete && c.Device == report.Device}
		}
		out = append(out, c)
	}
	return out
}

func (r round) discarded(f api.Folder, node string) bool {
	return slices.ContainsFunc(r.current, func(a api.Assignment) bool {
		return a.Node == node && a.Unit == units.DiscardName(f.Name) && r.units.Done(a)
	})
}

// has reports whether a copy has everything that the one on another node has.
func (r round) has(f api.Folder, c api.FolderCopy, node string) bool {
	return slices.Contains(r.report(f, node).Synced, api.ShortDevice(c.Device))
}

// covered reports whether a copy has everything that a complete one has.
func (r round) covered(f api.Folder, c api.FolderCopy) bool {
	return slices.ContainsFunc(f.Copies, func(other api.FolderCopy) bool { return r.report(f, other.Node).Complete && r.has(f, c, other.Node) })
}

// home returns the node of the folder's volume, where backups and the volume commands find it. It follows the complete copies, unless
// an instance uses it as a plain volume. That instance's copy must be the one that stays.
func (r round) home(f api.Folder) string {
	now, _ := api.SplitLocation(r.d.Volumes[f.Name])
	nodes := r.d.FolderNodes()
	first := func(is func(node string) bool) string {
		found, _ := lists.Find(nodes, func(n api.Identity) bool { return is(n.Name) })
		return found.Name
	}
	if at := slices.IndexFunc(r.current, func(a api.Assignment) bool { return a.Instance != nil && slices.Contains(a.Instance.Volumes, f.Name) }); at >= 0 {
		return r.current[at].Node
	}
	if f.Writer != "" {
		return f.Writer
	}
	if near := r.near(f.Name); f.On(near).Ready() {
		return near
	}
	if f.On(now).Complete && r.nodes.Live(now) && !r.units[now][units.FolderName(f.Name)].Failed() {
		return now
	}
	if ready := first(func(node string) bool { return f.On(node).Ready() }); ready != "" {
		return ready
	}
	if kind.HasNode(nodes, now) {
		return now
	}
	return first(r.canStore)
}

// canStore reports whether a node is ready for a first volume. It refuses to format a disk that should have one.
func (r round) canStore(node string) bool {
	disk := r.d.Disks[node].ID
	return r.nodes.Live(node) && (disk == "" || r.units[node][units.DiskName(disk)].Ready())
}

// near returns the node of another volume that a service mounts with this folder, or "". When the replication ends, the service needs
// both on one node. Of two replicated folders, the later name follows the earlier one.
func (r round) near(name string) string {
	for _, s := range r.d.Services {
		if !scheduler.Mounts(s.Stored(), name) {
			continue
		}
		for _, v := range s.Stored() {
			if node, _ := api.SplitLocation(r.d.Volumes[v.Name]); node != "" && (v.Name < name || r.d.Folders.Named(v.Name).Name == "" && v.Name != name) {
				return node
			}
		}
	}
	return ""
}

// inUse reports whether an instance still has the folder.
func (r round) inUse(name string) bool {
	return slices.ContainsFunc(r.current, func(a api.Assignment) bool { return a.Instance != nil && slices.Contains(a.Instance.Folders, name) })
}

// quiet reports whether all containers of earlier assignments have ended on the nodes with copies.
func (r round) quiet() bool {
	hashes := map[[2]string]string{}
	for _, a := range r.current {
		hashes[[2]string{a.Node, a.Unit}] = a.Hash
	}
	for _, n := range r.d.FolderNodes() {
		record, live := r.nodes.Node(n.Name)
		if !live || record.Instances.Lingers(r.units[n.Name]) {
			return false
		}
		for name, u := range r.units[n.Name] {
			ends := u.Active == "deactivating" || u.Active == "activating" && u.Sub == "running" // the latter is about to restart
			if api.IsInstance(name) && (ends || u.Hash != hashes[[2]string{n.Name, name}]) {
				return false
			}
		}
	}
	return true
}

// gathered reports whether the home has the last changes of all other copies.
func (r round) gathered(f api.Folder, home string) bool {
	return r.report(f, home).Complete && !slices.ContainsFunc(f.Copies, func(c api.FolderCopy) bool {
		report := r.report(f, c.Node)
		return c.Node != home && !c.Leaving && !(report.Closed && report.Error == "" && r.has(f, f.On(home), c.Node))
	})
}
