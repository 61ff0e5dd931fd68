package planner

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
	"devctl/test/program"
	"devctl/units"
)

// withDisks returns a deployment on a cloud. db and the task dump share a volume, files has another one, and web has none.
func withDisks() api.Target {
	d := deployment(1, 3, 3, 1)
	fromBucket(&d)
	d.Endpoint.Platform = facts.AWS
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
		recorded, want string // about the volume data
		formats        []string
	}{
		"new":  {"", "data-2/vol-2", []string{"data-1", "data-2", "data-3"}},
		"kept": {"data-3/vol-3", "data-3/vol-3", []string{"data-1", "data-2"}},
		"lost": {"data-3/vol-0", "", []string{"data-1", "data-2", "data-3"}},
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
		want := map[string]string{"files": "data-1/vol-1", "web": "worker-1"}
		if tc.want != "" {
			want["db"] = tc.want
			want["dump"] = tc.want
		}
		if diff := cmp.Diff(want, places); diff != "" {
			t.Errorf("%s: places (-want +got):\n%s", name, diff)
		}
		if !slices.Equal(formats, tc.formats) {
			t.Errorf("%s: %v may format their disks, want %v", name, formats, tc.formats)
		}
		if got := Obstacles(d, nil); len(got) > 0 {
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

// withServers returns a deployment on a cloud with TLS and two Redis servers. queue has a replica.
func withServers() api.Target {
	d := withDisks()
	d.Services, d.Runs, d.Balancer.TLS = nil, nil, api.TLSRequired
	d.Servers = []api.RedisServer{{Name: "cache", Port: 30000}, {Name: "queue", Port: 30001, Replicas: 1, Group: "queue-a"}}
	return d
}

// checkHAProxy checks that HAProxy accepts the files of a proxy. dir has those with secrets.
func checkHAProxy(t *testing.T, dir string, proxy api.Assignment) {
	t.Helper()
	here := strings.NewReplacer(api.ServicesDir+"/"+proxy.Unit, dir)
	for _, f := range proxy.Files {
		if !slices.Contains([]string{".cfg", ".lua"}, filepath.Ext(f.Path)) {
			continue
		}
		if err := os.WriteFile(here.Replace(f.Path), []byte(here.Replace(f.Content)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "haproxy.cfg")
	if out, err := exec.CommandContext(t.Context(), program.HAProxy(t), "-c", "-f", file).CombinedOutput(); err != nil {
		t.Errorf("HAProxy refuses the configuration: %v\n%s", err, out)
	}
}

func TestRedisServersOnDisks(t *testing.T) {
	t.Parallel()
	d := withServers()
	d.Silent = []string{"data-1"}
	all := apply(nil, Assignments(d, nil))
	nodes, proxies := map[string][]string{}, map[string]string{}
	for _, a := range all {
		nodes[a.Service] = append(nodes[a.Service], a.Node)
		switch {
		case a.Service == api.ServiceProxy:
			for _, f := range a.Files {
				proxies[a.Node] += f.Path + f.Content
				if a.Node == "data-2" && f.Path == units.Config(units.DatabaseProxyName, "haproxy.cfg") {
					checkHAProxy(t, t.TempDir(), a)
				}
			}
		case api.IsRedisServer(a.Service):
			image := all[slices.IndexFunc(all, func(o api.Assignment) bool { return refOf(o) == ref{a.Node, a.Needs} })]
			if !strings.Contains(image.Text, d.Images.Source) || !strings.Contains(image.Text, d.Images.Redis) || image.Needs != units.DiskName(a.Instance.Disk) {
				t.Errorf("%s does not wait for devctl's image and its disk, but for %+v", a.Unit, image)
			}
		}
	}
	for service, want := range map[string]string{"cache_redis": "data-2", "queue_redis": "data-2 data-3", api.ServiceSentinel: "data-1 data-2 data-3"} {
		if got := strings.Join(slices.Sorted(slices.Values(nodes[service])), " "); got != want {
			t.Errorf("%s runs on %s, want %s", service, got, want)
		}
	}
	for part, want := range map[string][2]bool{
		"bind :30000-30099": {true, false}, "${secret": {true, false}, "sentinels.json": {true, true}, "queue-a": {true, false},
		"bind " + d.Endpoint.Address + ":30000-30099": {false, true},
	} {
		if got := [2]bool{strings.Contains(proxies["worker-1"], part), strings.Contains(proxies["data-2"], part)}; got != want {
			t.Errorf("%q is on the worker and on the data node: %v, want %v", part, got, want)
		}
	}
	if ops := Assignments(d, all); len(ops) > 0 {
		t.Errorf("a second plan has %v", ops)
	}
}

// TestRedisServersOnLostDisks checks that a server without any data does not start empty, and that it can be deleted.
func TestRedisServersOnLostDisks(t *testing.T) {
	t.Parallel()
	d := withServers()
	d.Volumes = map[string]string{"queue_redis": "data-1/vol-8", "queue_redis-2": "data-2/vol-9", "cache_redis": "data-3/vol-3"}
	if got := Obstacles(d, nil); len(got) != 2 {
		t.Errorf("the obstacles are %q", got)
	}
	d.Servers[1].Deleted = true
	if !slices.ContainsFunc(apply(nil, Assignments(d, nil)), func(a api.Assignment) bool {
		return refOf(a) == ref{"data-1", units.DiscardName("queue_redis")} && strings.Contains(a.Text, units.RequireDisk("vol-1"))
	}) {
		t.Error("data-1 does not delete the volume from its present disk")
	}
}

// TestDisksWithoutRedis checks that services run in the same places with and without a Redis Cluster.
func TestDisksWithoutRedis(t *testing.T) {
	t.Parallel()
	places := func(d api.Target) (all []string) {
		for _, op := range apps(Assignments(d, nil)) {
			if op.Assignment.Unit != units.DatabaseProxyName { // it leads to the cluster
				all = append(all, op.Assignment.Node+" "+op.Assignment.Unit)
			}
		}
		return all
	}
	d := withDisks()
	d.Redis.Shards, d.Balancer.Port = 0, 0
	if diff := cmp.Diff(places(withDisks()), places(d)); diff != "" {
		t.Errorf("(-with +without):\n%s", diff)
	}
}
