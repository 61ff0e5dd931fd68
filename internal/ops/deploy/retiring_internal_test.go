package deploy

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/planner"
)

func TestPlanOutlastsARetirement(t *testing.T) {
	t.Parallel()
	worker := api.Identity{Name: "worker-1", Role: api.RoleWorker, Zone: "a", Address: "198.18.0.21"}
	version := func(number string) api.Deployment {
		d := api.Deployment{Stack: "dev", Nodes: []api.Identity{worker}, Services: []api.Service{{
			Name: "web", Image: "localhost/web:" + number, Instances: 1, StartFirst: true,
			Ports: []api.ServicePort{{Target: 80}}, Sites: []api.Site{{Host: "a.test"}},
		}}}
		d.Images.Source = "s3://bucket/images"
		return d
	}
	now := api.Assigned{Live: []api.Identity{worker}, Deployment: new(version("2"))}
	advance := func(d api.Deployment) {
		now.Assignments = planner.Apply(now.Assignments, operationsFor(planner.NewTarget(d, now), now))
	}
	plan := func() []string {
		describe := func(op planner.Operation) string { return op.String() + " " + op.Assignment.Hash }
		return lists.Map(Compare(version("3"), now).Operations, describe)
	}

	advance(version("1"))
	old, _ := lists.Find(now.Assignments, func(a api.Assignment) bool { return a.Instance != nil })
	puts := lists.Filter(operationsFor(planner.NewTarget(version("2"), now), now), planner.Operation.Creates)
	now.Assignments = planner.Apply(now.Assignments, puts)
	old.Instance.Retiring = true
	advance(version("2"))
	if !slices.ContainsFunc(now.Assignments, api.Assignment.Retires) {
		t.Fatal("no instance retires")
	}
	during := plan()

	now.Assignments = slices.DeleteFunc(now.Assignments, api.Assignment.Retires)
	advance(version("2"))
	if diff := cmp.Diff(during, plan()); diff != "" {
		t.Errorf("the plan changes (-during +after):\n%s", diff)
	}
}
