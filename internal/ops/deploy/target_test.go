package deploy_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/ops/deploy"
	"devctl/internal/planner"
)

// sameValues also compares the fields that a package does not export.
var sameValues = cmp.Options{cmpopts.EquateEmpty(), cmp.Exporter(func(reflect.Type) bool { return true })}

// received returns what a preview gets from controllers that do not send some fields.
func received(t *testing.T, s state.State, without ...string) (now api.Assigned) {
	t.Helper()
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(state.Encode(s.Known())), &fields); err != nil {
		t.Fatal(err)
	}
	for _, name := range without {
		delete(fields, name)
	}
	if err := json.Unmarshal([]byte(state.Encode(fields)), &now); err != nil {
		t.Fatal(err)
	}
	return now
}

// beforeWeb returns a running stack that has yet to start the service web.
func beforeWeb() state.State {
	s := controllertest.WholeState()
	s.Deployment.Services = []api.Service{{Name: "web", Image: "web:1", Instances: 2}}
	for i := range s.Nodes {
		s.Nodes[i].Memory = 1 << 30
	}
	return s
}

func silence(s *state.State, node string) {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n api.NodeRecord) bool { return n.Name == node })
}

func TestPreviewsPlanLikeTheControllers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*state.State)
		silent []string
	}{
		"all nodes respond": {change: func(*state.State) {}},
		"a worker is lost":  {func(s *state.State) { silence(s, "worker-2") }, []string{"worker-2"}},
		"a worker has not joined": {func(s *state.State) {
			silence(s, "worker-2")
			delete(s.Told.Nodes, "worker-2")
		}, []string{"worker-2"}},
		"a main node is lost": {change: func(s *state.State) { silence(s, "main-1") }},
		"a worker is drained": {change: func(s *state.State) { s.Drains = map[string]string{"worker-1": "machine-of-worker-1"} }},
		"an elastic worker responds": {change: func(s *state.State) {
			id := api.Identity{Name: "worker-aaaaaaaa", Role: api.RoleWorker, Zone: "a", Address: "10.10.0.21"}
			s.Deployment.Workers = &api.ElasticWorkers{Network: "10.10.0.0/24"}
			s.Nodes = append(s.Nodes, api.NodeRecord{Identity: id, Memory: 1 << 30})
			s.Told.Nodes[id.Name] = state.ToldNode{Elastic: &id}
		}},
		"a worker shuts down": {change: func(s *state.State) {
			controllertest.Record(s, "worker-1").System.Stopping = true
		}},
	} {
		s := beforeWeb()
		c.change(&s)
		now := received(t, s)

		target := planner.NewTarget(*now.Deployment, now)
		if diff := cmp.Diff(s.Target(), target, sameValues); diff != "" || !slices.Equal(target.Silent, c.silent) {
			t.Errorf("%s: %q are silent, and the targets differ (-controllers +preview):\n%s", name, target.Silent, diff)
		}
		got := deploy.Compare(*now.Deployment, now).Operations
		if diff := cmp.Diff(s.Operations(), got, sameValues); diff != "" || len(got) == 0 {
			t.Errorf("%s: of %d operations (-controllers +preview):\n%s", name, len(got), diff)
		}
	}
}

func TestPreviewsAvoidTheLostNodesOfOlderControllers(t *testing.T) {
	t.Parallel()
	s := beforeWeb()
	silence(&s, "worker-2")

	now := received(t, s, "releases", "resting", "unjoined")
	if diff := cmp.Diff(s.Operations(), deploy.Compare(*now.Deployment, now).Operations, sameValues); diff != "" {
		t.Errorf("(-controllers +preview):\n%s", diff)
	}
}
