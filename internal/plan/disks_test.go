package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/api"
	"devctl/units"
)

// withDisks returns a deployment on a cloud. db and the task dump share a volume, files has another one, and web has none.
func withDisks() api.Deployment {
	d := deployment(1, 3, 3, 1)
	fromBucket(&d)
	d.Endpoint.Platform = api.PlatformAWS
	d.Disks = map[string]api.Disk{"data-1": {ID: "vol-1"}, "data-2": {ID: "vol-2"}, "data-3": {ID: "vol-3"}}
	dump, shop := withVolume(service("dump", 0), "data"), web(1, 443)
	dump.Trigger, shop.Certificate = &api.Trigger{}, "${secret:app-web-pem}"
	d.Services = []api.Service{withVolume(service("files", 1), "files"), withVolume(service("db", 1, 5), "data"), dump, shop}
	d.Runs = []api.Run{{Service: "dump", Number: 1, Node: "worker-1"}}
	return d
}

func TestPlacesOnDisks(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		recorded, want, obstacle string // about the volume data
		formats                  []string
	}{
		"new":  {"", "data-2/vol-2", "", []string{"data-1", "data-2", "data-3"}},
		"kept": {"data-3/vol-3", "data-3/vol-3", "", []string{"data-1", "data-2"}},
		"lost": {"data-3/vol-0", "data-3/vol-0", "db needs volume data, which was on the lost disk vol-0 of data-3", []string{"data-1", "data-2", "data-3"}},
	} {
		d := withDisks()
		d.Volumes = map[string]string{"data": tc.recorded}
		places, formats := map[string]string{}, []string{}
		for _, a := range apply(nil, Assignments(d, nil)) {
			if strings.Contains(a.Text, units.KeyDiskUnused+"=true") {
				formats = append(formats, a.Node)
			}
			if a.Instance == nil {
				continue
			}
			places[a.Service] = api.Location(a.Node, a.Instance.Disk)
			if !strings.Contains(a.Text, units.RequireDisk(a.Instance.Disk)) {
				t.Errorf("%s: %s starts without its disk", name, a.Unit)
			}
		}
		if diff := cmp.Diff(map[string]string{"files": "data-1/vol-1", "db": tc.want, "dump": tc.want, "web": "worker-1"}, places); diff != "" {
			t.Errorf("%s: places (-want +got):\n%s", name, diff)
		}
		if !slices.Equal(formats, tc.formats) {
			t.Errorf("%s: %v may format their disks, want %v", name, formats, tc.formats)
		}
		if got := strings.Join(Obstacles(d, nil), "; "); !strings.HasPrefix(got, tc.obstacle) || tc.obstacle == "" && got != "" {
			t.Errorf("%s: the obstacles are %q", name, got)
		}
	}
}

func TestNoVolumesOnCloudWorkers(t *testing.T) {
	t.Parallel()
	d := withDisks()
	d.Disks = nil
	if got := Obstacles(d, nil); len(got) != 3 || !strings.Contains(got[0], "the stack has no disks") {
		t.Errorf("the obstacles are %q", got)
	}
	for _, op := range Assignments(d, nil) {
		if a := op.Assignment; a.Instance != nil && a.Service != "web" {
			t.Errorf("%s runs on %s", a.Unit, a.Node)
		}
	}
}

// TestServicesWaitForTheirDisk lets one disk fail. Only its own services wait.
func TestServicesWaitForTheirDisk(t *testing.T) {
	t.Parallel()
	d := withDisks()
	now := Observed{Live: map[string]bool{}, Units: map[string]map[string]api.UnitStatus{}}
	for _, n := range d.Nodes {
		now.Live[n.Name], now.Units[n.Name] = true, map[string]api.UnitStatus{}
	}
	var current []api.Assignment
	started := func(failing string) (services []string) {
		for {
			for _, a := range current {
				if a.Unit != failing {
					now.Units[a.Node][a.Unit] = api.UnitStatus{Active: "active", Sub: "running", Hash: a.Hash}
				}
			}
			due := Next(Assignments(d, current), current, now)
			if len(due) == 0 {
				return slices.Sorted(slices.Values(services))
			}
			current = apply(current, due)
			for _, op := range due {
				if op.Assignment.Instance != nil {
					services = append(services, op.Assignment.Service)
				}
			}
		}
	}
	if got := started(units.DiskName("vol-2")); !slices.Equal(got, []string{"files", "web"}) {
		t.Errorf("without one disk, %v start", got)
	}
	if got := started(""); !slices.Equal(got, []string{"db", "dump"}) {
		t.Errorf("with that disk, %v start", got)
	}
	d.Volumes, d.Disks["data-2"] = map[string]string{"data": "data-2/vol-2"}, api.Disk{ID: "vol-2", GiB: 30}
	if got, left := started(""), Assignments(d, current); len(got)+len(left) > 0 {
		t.Errorf("for a larger disk, %v restart, and %v waits", got, left)
	}
}

// TestProxyOfADataNode checks that it leads to the other services, but serves no clients.
func TestProxyOfADataNode(t *testing.T) {
	t.Parallel()
	files := map[string]string{} // by node
	for _, a := range apply(nil, Assignments(withDisks(), nil)) {
		for _, f := range a.Files {
			if a.Service == api.ServiceProxy {
				files[a.Node] += f.Content
			}
		}
	}
	for part, want := range map[string]bool{"server web-1-worker-1": true, "server db-1-data-2": true, "bind :443": false, "${secret": false} {
		if !strings.Contains(files["worker-1"], part) || strings.Contains(files["data-2"], part) != want {
			t.Errorf("want %q on the worker, and on the data node: %v\n%v", part, want, files)
		}
	}
}
