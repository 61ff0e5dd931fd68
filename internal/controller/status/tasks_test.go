package status_test

import (
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/status"
	"devctl/internal/kinds/plan"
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
	s.Apply(plan.Operation{Kind: plan.Delete, Assignment: image})
	report("deactivating", "stop-post")
	want("while it stops", api.VerdictHealthy)
}
