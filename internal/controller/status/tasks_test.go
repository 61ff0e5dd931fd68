package status_test

import (
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/planner"
	"devctl/units"
)

// TestImageOfATask follows the unit that loads the image for each run of a scheduled task.
func TestImageOfATask(t *testing.T) {
	t.Parallel()
	s := serving()
	s.Deployment.Images.Source = "s3://bucket/images"
	s.Deployment.Services = append(s.Deployment.Services, api.Service{Name: "tick", Image: "tick:0123456789ab", Trigger: &api.Trigger{}})
	settle(&s)
	want := func(when string, verdict api.Verdict) {
		t.Helper()
		st := status.WithVerdict(status.Of(s, controllertest.Stack, controllertest.Noon), s, controllertest.Noon, nil)
		if st.Verdict != verdict {
			t.Errorf("%s, the stack is %s: %q", when, st.Verdict, st.Problems)
		}
	}
	s.Runs.Due = []api.Run{{Service: "tick", Number: 1, Node: "worker-1"}}
	load := s.Operations()[0]
	image := load.Assignment
	if !units.IsImage(image.Unit) {
		t.Fatalf("the run starts with %s", load)
	}
	report := func(active, sub string) {
		s.Units[image.Node][image.Unit] = api.UnitStatus{Name: image.Unit, Active: active, Sub: sub, Hash: image.Hash}
	}
	s.Apply(load)
	want("before the agent knows it", api.VerdictHealthy)
	report("activating", "start")
	want("while it starts", api.VerdictHealthy)
	report("failed", "failed")
	want("after a failure", api.VerdictDegraded)
	s.Runs.Due = nil
	s.Apply(planner.Operation{Kind: planner.Delete, Assignment: image})
	report("deactivating", "stop-post")
	want("while it stops", api.VerdictHealthy)
}

// TestRollbackWaitsForMigration returns to a version that needs no other change, while the new migration still runs.
func TestRollbackWaitsForMigration(t *testing.T) {
	t.Parallel()
	s := serving()
	old := api.Service{Name: "migrate", Image: "migrate:0123456789ab", Trigger: &api.Trigger{}}
	s.Deployment.Services = append(s.Deployment.Services, old)
	s.Runs.Succeeded = map[string]string{old.Name: state.VersionOf(old)}
	settle(&s)
	want := func(when string, settled bool) {
		t.Helper()
		if st := status.Of(s, controllertest.Stack, controllertest.Noon); st.Settled != settled || st.Applied != settled {
			t.Errorf("%s: settled is %t, and applied %t", when, st.Settled, st.Applied)
		}
	}
	want("before", true)

	s.Runs.Due = []api.Run{{Service: old.Name, Number: 1, Node: "worker-1", Version: "newer"}}
	run := api.Assignment{Node: "worker-1", Unit: units.RunName(old.Name, "1"), Service: old.Name, Hash: "run",
		Instance: &api.Instance{Run: 1}}
	s.Assignments = append(s.Assignments, run)
	s.Units[run.Node][run.Unit] = api.UnitStatus{Name: run.Unit, Active: "activating", Hash: run.Hash}
	want("before the leader's pass", false)
	s.Runs.Due = nil
	want("while it is assigned", false)
	s.Apply(planner.Operation{Kind: planner.Delete, Assignment: run})
	want("while it stops", false)
	delete(s.Units[run.Node], run.Unit)
	want("after its end", true)
}
