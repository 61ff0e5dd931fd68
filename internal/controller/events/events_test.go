package events_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/etcd/discovery"
	"devctl/internal/planner"
)

func TestEachRepairIsReportedOnce(t *testing.T) {
	t.Parallel()
	s, now := controllertest.WholeState(), controllertest.Noon
	_, s.Told = events.Narrate(s, status.Of(s, controllertest.Stack, now), nil, now)
	for _, message := range []string{"has restored routes", "has restored firewall rules"} {
		now = now.Add(time.Second)
		s.Nodes[0].Repairs = append(s.Nodes[0].Repairs, api.Repair{Time: now, Message: message})
		var told []api.Event
		told, s.Told = events.Narrate(s, status.Of(s, controllertest.Stack, now), nil, now)
		if want := s.Nodes[0].Name + " " + message; len(told) != 1 || told[0].Message != want {
			t.Errorf("reported %v, want %q", told, want)
		}
	}
}

// TestTheLastHeartbeat checks that every controller knows for how long a node has been silent, once that was reported.
func TestTheLastHeartbeat(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	controllertest.Lose(&s, "data-1")
	_, s.Told = events.Narrate(s, status.Of(s, controllertest.Stack, controllertest.Noon), map[string]time.Time{"data-1": controllertest.Noon.Add(-12 * time.Second)}, controllertest.Noon)
	st := status.Of(s, controllertest.Stack, controllertest.Noon.Add(8*time.Second))
	if want := "data-1 has been silent for 20s"; !strings.HasPrefix(strings.Join(st.Problems, ";"), want) {
		t.Errorf("problems are %q, want %q first", st.Problems, want)
	}
}

// TestToldUnits starts with what an older controller has stored. Each unit must be reported once.
func TestToldUnits(t *testing.T) {
	t.Parallel()
	l := controllertest.Lead(t)
	controllertest.PutJSON(t, l.Etcd, discovery.ToldKey, state.Told{Seq: 7, Units: map[string]state.ToldUnit{"worker-0/a": {Hash: "1", Active: true}}})
	if err := l.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ nodes, seq int }{{250, 256}, {250, 256}, {3, 256}, {4, 257}} {
		s, want := controllertest.ReadState(t, l), map[string]state.ToldUnit{}
		s.Deployment, s.Nodes = &api.Deployment{}, nil
		for n := range step.nodes {
			node := fmt.Sprint("worker-", n)
			s.Apply(planner.Operation{Kind: planner.Put, Assignment: api.Assignment{Node: node, Unit: "a", Hash: "1"}})
			s.Units[node], want[node+"/a"] = map[string]api.UnitStatus{"a": {Active: "active", Hash: "1"}}, state.ToldUnit{Hash: "1", Active: true}
		}
		if err := (&events.Teller{Term: l}).Tell(t.Context(), s, api.Status{}, nil); err != nil {
			t.Fatal(err)
		}
		if s = controllertest.ReadState(t, l); int(s.Told.Seq) != step.seq || !reflect.DeepEqual(s.Told.Units, want) || len(s.ToldParts) != step.nodes {
			t.Errorf("%+v: got event %d, and %d units in %d keys", step, s.Told.Seq, len(s.Told.Units), len(s.ToldParts))
		}
	}
}

func TestEventsSpeakOfServices(t *testing.T) {
	t.Parallel()
	s, now := controllertest.WholeState(), controllertest.Noon
	web := api.Assignment{Node: "worker-1", Unit: "app-web-1.service", Service: "web", Hash: "1", Instance: &api.Instance{Number: 1}}
	proxy := api.Assignment{Node: "worker-1", Unit: "services-proxy.service", Hash: "1"}
	for _, a := range []api.Assignment{web, proxy} {
		s.Assignments = append(s.Assignments, a)
		s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: "active", Hash: a.Hash}
	}
	s.Told.Settled = ""
	health := api.Status{Settled: true, Conditions: api.Conditions{api.CodeServiceStopped.Of("wiki", "stopped")}}

	told, _ := events.Narrate(s, health, nil, now)
	told = append(told, events.OfDeployment("0bdead2a6c49"), events.OfOperation(planner.Operation{Kind: planner.Put, Assignment: proxy}))
	var got []string
	for _, e := range told {
		if !e.Detail {
			got = append(got, e.Message)
		}
	}
	want := []string{"instance 1 of web on worker-1 is ready", "settled: everything runs and is ready, except what is stopped: wiki"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("events without details are %q, want %q", got, want)
	}
}
