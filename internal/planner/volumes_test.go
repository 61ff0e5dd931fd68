package planner

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/units"
)

// stored returns a deployment of two workers that have volumes.
func stored(services ...api.Service) api.Target {
	d := running(2, services...)
	d.Volumes = map[string]string{"data": "worker-1", "near": "worker-1", "far": "worker-2"}
	return d
}

func database(name, volume string) api.Service { return withVolume(service(name, 1, 5432), volume) }

func TestSuccessorWithVolume(t *testing.T) {
	t.Parallel()
	newImage := database("db", "data")
	newImage.Image = "db:2"
	copied := stored(withVolume(service("copy", 0), "data", "near"), database("db", "near"))
	copied.Services[0].Trigger, copied.Runs = &api.Trigger{Attempts: 1}, []api.Run{{Service: "copy", Number: 1, Node: "worker-1"}}
	copied.Services[1].DependsOn = []api.Dependency{{Service: "copy", Ended: true}}
	for name, tc := range map[string]struct {
		to     api.Target
		silent string
		want   []string
	}{
		"another worker":  {stored(database("db", "far")), "", []string{"halt app-db-1 worker-1", "put app-db-1 worker-2, delete app-db-1 worker-1"}},
		"the same worker": {stored(database("db", "near")), "", []string{"halt app-db-1 worker-1", "put app-db-1 worker-1"}},
		"another name":    {stored(database("pg", "far")), "", []string{"halt app-db-1 worker-1", "put app-pg-1 worker-2, delete app-db-1 worker-1"}},
		"another image":   {stored(newImage), "", []string{"put app-db-1 worker-1"}},
		"none":            {stored(), "", []string{"halt app-db-1 worker-1", "delete app-db-1 worker-1"}},

		"a task copies its data":   {copied, "", []string{"halt app-db-1 worker-1", "put app-copy_run-1 worker-1"}},
		"the old worker is silent": {stored(database("db", "far")), "worker-1", nil},
		"the new worker is silent": {stored(database("db", "far")), "worker-2", nil},
		"the old worker has left the stack": {
			with(stored(database("db", "far")), without("worker-1")), "worker-1", []string{"put app-db-1 worker-2, delete app-db-1 worker-1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			current := apply(nil, Assignments(stored(database("db", "data")), nil))
			var passes []string
			for range 10 {
				now := healthy(current)
				delete(now.Live, tc.silent)
				ops := Next(Assignments(tc.to, current), current, now)
				if current = apply(current, ops); instanceSteps(ops) != "" {
					passes = append(passes, instanceSteps(ops))
				}
			}
			if diff := cmp.Diff(tc.want, passes); diff != "" {
				t.Errorf("passes (-want +got):\n%s", diff)
			}
		})
	}
}

// TestClosedVolume closes the volume of a database, while it and its client both have a new version.
func TestClosedVolume(t *testing.T) {
	t.Parallel()
	db := database("db", "data")
	client := service("web", 1, 80)
	client.DependsOn = []api.Dependency{{Service: "db", Healthy: true}}
	current := apply(nil, Assignments(stored(db, client), nil))

	db.Image = "db:2"
	client.Image = "web:2"
	closed := stored(db, client)
	closed.Closed = []api.DropSubject{api.DropVolume.Named("data")}

	var passes []string
	for range 10 {
		now := healthy(current)
		now.Changed = []string{"db", "web"}
		now.Suspended = []string{"db"}
		ops := Next(Assignments(closed, current), current, now)
		if current = apply(current, ops); instanceSteps(ops) != "" {
			passes = append(passes, instanceSteps(ops))
		}
	}
	if diff := cmp.Diff([]string{"halt app-db-1 worker-1", "delete app-db-1 worker-1"}, passes); diff != "" {
		t.Errorf("passes (-want +got):\n%s", diff)
	}
}

// TestSuccessorThatStopsFirst replaces a version that has started first. Their units differ, but they never run together.
func TestSuccessorThatStopsFirst(t *testing.T) {
	t.Parallel()
	before, after := web(1, 80), web(1, 80)
	before.StartFirst, after.Image = true, "web:2"
	current := apply(nil, Assignments(running(1, before), nil))
	var passes []string
	for range 10 {
		ops := Next(Assignments(running(1, after), current), current, healthy(current))
		if current = apply(current, ops); instanceSteps(ops) != "" {
			passes = append(passes, instanceSteps(ops))
		}
	}
	old := strings.TrimSuffix(units.InstanceName(before, 1), ".service") + " worker-1"
	if diff := cmp.Diff([]string{"halt " + old, "put app-web-1 worker-1, delete " + old}, passes); diff != "" {
		t.Errorf("passes (-want +got):\n%s", diff)
	}
}

// TestSuccessorThatSharesVolumes changes a service whose file may let two versions run at once.
func TestSuccessorThatSharesVolumes(t *testing.T) {
	t.Parallel()
	version := func(image, volume string, startFirst bool) api.Service {
		s := withVolume(web(1, 80), volume)
		s.Image = image
		s.StartFirst = startFirst
		return s
	}
	overlap := []string{"put new worker-2", "halt old worker-2", "delete old worker-2"}
	for name, tc := range map[string]struct {
		old, next api.Service
		want      []string
	}{
		"it starts first":    {version("web:1", "far", true), version("web:2", "far", true), overlap},
		"for the first time": {version("web:1", "far", false), version("web:2", "far", true), overlap},
		"no longer": {
			version("web:1", "far", true), version("web:2", "far", false),
			[]string{"halt old worker-2", "put new worker-2, delete old worker-2"},
		},
		"another volume": {
			version("web:1", "far", true), version("web:2", "near", true),
			[]string{"halt old worker-2", "put new worker-1, delete old worker-2"},
		},
	} {
		unit := func(s api.Service) string { return strings.TrimSuffix(units.InstanceName(s, 1), ".service") + " " }
		names := strings.NewReplacer(unit(tc.old), "old ", unit(tc.next), "new ")
		current := apply(nil, Assignments(stored(tc.old), nil))
		var passes []string
		for range 10 {
			ops := Next(Assignments(stored(tc.next), current), current, healthy(current))
			if current = apply(current, ops); instanceSteps(ops) != "" {
				passes = append(passes, names.Replace(instanceSteps(ops)))
			}
		}
		if diff := cmp.Diff(tc.want, passes); diff != "" {
			t.Errorf("%s: passes (-want +got):\n%s", name, diff)
		}
	}
}

// instanceSteps describes the operations on instances.
func instanceSteps(ops []Operation) string {
	ops = slices.DeleteFunc(slices.Clone(ops), func(op Operation) bool { return op.Assignment.Instance == nil })
	for i, op := range ops {
		if op.Kind == Put && units.IsHalted(op.Assignment.Text) {
			ops[i].Kind = "halt"
		}
	}
	return strings.Join(short(ops), ", ")
}

// TestPortOfRemovedDatabase gives the published port of a removed database to one that already runs. It never leads to both.
func TestPortOfRemovedDatabase(t *testing.T) {
	t.Parallel()
	hidden := database("pg", "far")
	hidden.Ports[0].Published = 0
	current := apply(nil, Assignments(stored(database("db", "data"), hidden), nil))
	var targets []string
	for range 10 {
		current = apply(current, Next(Assignments(stored(database("pg", "far")), current), current, healthy(current)))
		proxy := current[slices.IndexFunc(current, func(a api.Assignment) bool { return a.Service == api.ServiceProxy })]
		_, listener, _ := strings.Cut(proxy.Files[0].Content, "bind :5432\n")
		listener, _, _ = strings.Cut(listener, "\nlisten")
		targets = append(targets, fmt.Sprint(slices.DeleteFunc([]string{"db", "pg"}, func(s string) bool { return !strings.Contains(listener, "server "+s) })))
	}
	if got, want := slices.Compact(targets), []string{"[db]", "[pg]"}; !slices.Equal(got, want) {
		t.Errorf("the port leads to %v, want %v", got, want)
	}
}

// slowNode is a worker whose agent reads, acts and reports at any time, and whose containers take time to stop.
type slowNode struct {
	read       map[string]api.Assignment // what the agent has last read from etcd
	installed  map[string]api.Assignment
	containers map[string]api.Assignment // the versions that take writes
	reported   map[string]api.UnitStatus
	silent     bool // it is cut off, and continues with what it has read
}

// act takes one step with each unit, if chance says so.
func (n *slowNode) act(chance func() bool) {
	for _, unit := range slices.Concat(slices.Sorted(maps.Keys(n.read)), slices.Sorted(maps.Keys(n.installed))) {
		want, wanted := n.read[unit]
		container, runs := n.containers[unit]
		switch {
		case !chance():
		case wanted && n.installed[unit].Hash != want.Hash:
			n.installed[unit] = want
		case runs && container.Hash != want.Hash:
			delete(n.containers, unit)
		case !wanted:
			delete(n.installed, unit)
		case !units.IsHalted(want.Text):
			n.containers[unit] = want
		}
	}
}

func (n *slowNode) report() {
	n.reported = map[string]api.UnitStatus{}
	for unit, a := range n.installed {
		u := api.UnitStatus{Name: unit, Hash: a.Hash, Active: "inactive"}
		if container, runs := n.containers[unit]; container.Hash == a.Hash {
			u.Active = "active"
		} else if runs {
			u.Active = "deactivating"
		}
		n.reported[unit] = u
	}
}

// randomDatabase returns a deployment with one database under any name, on any volume, in any version.
func randomDatabase(r *rand.Rand) api.Target {
	s := database([]string{"db", "pg"}[r.IntN(2)], []string{"data", "near", "far"}[r.IntN(3)])
	s.Image, s.Instances = fmt.Sprint("db:", r.IntN(2)), []int{0, 1, 1, 1, 2}[r.IntN(5)]
	s.Singleton = s.Instances == 1 && r.IntN(4) == 0
	s.StartFirst = !s.Singleton && r.IntN(3) == 0
	s.Ports[0].Published *= r.IntN(2)
	if !s.Singleton && r.IntN(4) == 0 {
		s.Instances, s.Volumes[0].PerInstance = 2+r.IntN(2), true
	}
	switch r.IntN(10) {
	case 0:
		return stored()
	case 1, 2, 3:
		if s.Instances > 0 {
			return stored(s, after(web(1), s.Name))
		}
	}
	return stored(s)
}

// TestOneCopyTakesWrites changes a database at random moments, also back again, while nodes lag and are cut off. Its containers never
// differ in their service or their volume, except that instances may have their own. When the faults end, the last deployment runs.
func TestOneCopyTakesWrites(t *testing.T) {
	t.Parallel()
	const wild, calm = 120, 40 // steps
	seeds := uint64(100)
	if testing.Short() {
		seeds = 12
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		nodes := make([]slowNode, 2)
		for i := range nodes {
			nodes[i] = slowNode{installed: map[string]api.Assignment{}, containers: map[string]api.Assignment{}}
		}
		var current []api.Assignment
		var history []string
		d, before := randomDatabase(r), randomDatabase(r)
		for step := range wild + calm {
			chance := func() bool { return step >= wild || r.IntN(3) > 0 }
			if change := r.IntN(20); step < wild && change < 2 {
				d, before = []api.Target{before, randomDatabase(r)}[change], d
			}
			now, writers := Observed{Live: map[string]bool{}, Units: map[string]map[string]api.UnitStatus{}}, map[string]bool{}
			d.Silent = nil
			own := map[int]string{} // the volume of each instance
			for i := range nodes {
				n, name := &nodes[i], fmt.Sprint("worker-", i+1)
				n.silent = step < wild && (r.IntN(40) == 0 || n.silent && r.IntN(8) > 0)
				if !n.silent && chance() {
					n.read = map[string]api.Assignment{}
					for _, a := range current {
						if a.Node == name {
							n.read[a.Unit] = a
						}
					}
				}
				if n.act(chance); chance() {
					n.report()
				}
				if n.silent {
					d.Silent = append(d.Silent, name)
				} else {
					now.Live[name], now.Units[name] = true, n.reported
				}
				for _, a := range n.containers {
					if a.Instance != nil && len(a.Instance.Volumes) > 0 {
						number, volume := a.Instance.Number, a.Instance.Volumes[0]
						writers[a.Service+" "+strings.TrimSuffix(volume, fmt.Sprint(".instance-", number))] = true
						if own[number] != "" && own[number] != volume {
							t.Fatalf("seed %d: instance %d writes to %s and %s after\n%s", seed, number, own[number], volume, strings.Join(history, "\n"))
						}
						own[number] = volume
					}
				}
			}
			if len(writers) > 1 {
				t.Fatalf("seed %d: %v take writes after\n%s", seed, slices.Sorted(maps.Keys(writers)), strings.Join(history, "\n"))
			}
			for _, s := range d.Services[:len(d.Services)*int(seed%2)] { // after a rollback, none counts as changed
				now.Changed = append(now.Changed, s.Name)
			}
			ops := Next(Assignments(d, current), current, now)
			if current = apply(current, ops); instanceSteps(ops) != "" {
				history = append(history, fmt.Sprint(step, ": ", instanceSteps(ops)))
			}
		}
		if left := Assignments(d, current); len(left) > 0 {
			t.Fatalf("seed %d: %v is left after\n%s", seed, short(left), strings.Join(history, "\n"))
		}
	}
}
