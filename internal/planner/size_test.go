package planner

import (
	"fmt"
	"runtime"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/scheduler"
)

// fleet returns a deployment with ten instances for each worker. They have checks, and start before their predecessors stop.
func fleet(workers, ports int, image string) api.Target {
	d := api.Target{
		Images: api.ServiceImages{HAProxy: "haproxy:1", Source: "s3://bucket/images"},
	}
	for i := range workers {
		d.Nodes = append(d.Nodes, api.Identity{Name: fmt.Sprint("worker-", i+1), Role: api.RoleWorker, Zone: fmt.Sprint(i % 3), Address: fmt.Sprintf("10.0.%d.%d", i/200, 1+i%200)})
		s := api.Service{Name: fmt.Sprintf("web%03d", i), Instances: 10, Image: image, StartFirst: true, Check: &api.URLCheck{Port: 80, Path: "/"}}
		for n := range ports {
			s.Ports = append(s.Ports, api.ServicePort{Target: 80 + n})
		}
		d.Services = append(d.Services, s)
	}
	return d
}

// TestCostGrowsWithSize is not parallel, because it counts the bytes that the whole process allocates.
func TestCostGrowsWithSize(t *testing.T) {
	cost := func(workers int) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		current := Apply(nil, Assignments(fleet(workers, 1, "web:1"), nil))
		Next(Assignments(fleet(workers, 1, "web:2"), current), current, healthy(current))
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(workers)
	}
	if few, many := cost(20), cost(100); many > 1.3*few {
		t.Errorf("plans allocate %.0f bytes for each of 20 workers, and %.0f for each of 100", few, many)
	}
}

// TestMorePortsThanTheRange has 12,000 ports in the old and the new instances together.
func TestMorePortsThanTheRange(t *testing.T) {
	t.Parallel()
	d, both := fleet(10, 30, "web:2"), Apply(nil, Assignments(fleet(10, 30, "web:1"), nil))
	for _, op := range Assignments(d, both) {
		if op.Creates() {
			both = append(both, op.Assignment)
		}
	}
	used := map[string]bool{}
	for _, a := range both {
		for _, port := range scheduler.NodePorts(a) {
			if port < api.FirstInstancePort || port > api.LastInstancePort || port == api.SentinelPort {
				t.Fatalf("%s has port %d", a.Unit, port)
			}
			used[fmt.Sprint(a.Node, ":", port)] = true
		}
	}
	if len(used) != 12000 {
		t.Errorf("the instances have %d different ports of nodes", len(used))
	}
	for _, op := range Assignments(d, both) {
		if op.Kind == Put && op.Assignment.Instance != nil {
			t.Fatalf("an instance does not keep its ports: %s", op)
		}
	}
}

func BenchmarkUpdate(b *testing.B) {
	for _, workers := range []int{30, 300} {
		b.Run(fmt.Sprint(workers), func(b *testing.B) {
			d, current := fleet(workers, 1, "web:2"), Apply(nil, Assignments(fleet(workers, 1, "web:1"), nil))
			now := healthy(current)
			for b.Loop() {
				Next(Assignments(d, current), current, now)
			}
		})
	}
}
