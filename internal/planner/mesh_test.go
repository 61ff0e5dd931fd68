package planner

import (
	"reflect"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/network/mesh"
)

// mapOf returns the map that all nodes have.
func mapOf(t *testing.T, all []api.Assignment) mesh.Map {
	t.Helper()
	var texts []string
	for _, a := range all {
		if at := slices.IndexFunc(a.Files, func(f api.File) bool { return f.Path == mesh.MapFile }); at >= 0 {
			texts = append(texts, a.Files[at].Content)
		}
	}
	if texts = slices.Compact(texts); len(texts) != 1 {
		t.Fatalf("the maps are %q", texts)
	}
	m, err := mesh.Parse(texts[0])
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestRemovedServiceStaysApartUntilItEnds(t *testing.T) {
	t.Parallel()
	db := service("db", 2, 0)
	db.Network.Joins = map[string][]string{"back": {"postgres"}}
	current := apply(nil, Assignments(running(2, db, web(1)), nil))
	before, d := mapOf(t, current).Service("db"), running(2, web(2))
	if len(before.Instances) != 2 || len(before.TCP) != 1 || len(before.Instances[0].Ports) != 1 || before.Joins == nil {
		t.Fatalf("db is %+v", before)
	}
	current = apply(current, Assignments(d, current))
	if now := mapOf(t, current).Service("db"); !reflect.DeepEqual(now, before) {
		t.Errorf("while it ends, db is %+v, want %+v", now, before)
	}
	if now := mapOf(t, apply(current, Assignments(d, current))).Service("db"); now != nil {
		t.Errorf("after its end, db is %+v", now)
	}
}

func TestDataNodesAreInTheMap(t *testing.T) {
	t.Parallel()
	m := mapOf(t, apply(nil, Assignments(withDisks(), nil)))
	if db := m.Service("db").Instances[0]; !m.Nodes[db.Node].IsValid() || !db.Address.IsValid() {
		t.Errorf("db is %+v, and the nodes are %v", db, m.Nodes)
	}
}

func TestEgressIsInTheMap(t *testing.T) {
	t.Parallel()
	d := running(2, web(1))
	current := apply(nil, Assignments(d, nil))
	d.Egress = []api.Destination{{Ports: api.PortRange{First: 443, Last: 443}}}
	if got := mapOf(t, apply(current, Assignments(d, current))).Egress; !reflect.DeepEqual(got, d.Egress) {
		t.Errorf("the nodes get %v", got)
	}
}
