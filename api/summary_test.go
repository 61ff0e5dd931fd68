package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

// running returns a node with this many instances, which all run as assigned.
func running(count int) (units []api.UnitStatus, assigned map[string]api.Assignment) {
	assigned = map[string]api.Assignment{}
	for i := range count {
		a := api.Assignment{Unit: fmt.Sprintf("app-web-%d.service", i), Hash: fmt.Sprintf("%064d", i), Summaries: true}
		assigned[a.Unit] = a
		units = append(units, api.UnitStatus{Name: a.Unit, Active: "active", Sub: "running", Hash: a.Hash})
	}
	return append(units, api.UnitStatus{Name: "haproxy.service", Active: "active"}), assigned
}

func TestHeartbeatDoesNotGrow(t *testing.T) {
	t.Parallel()
	size := func(units []api.UnitStatus, assigned map[string]api.Assignment) int {
		var r api.NodeRecord
		r.Units, r.Instances = api.Summarize(units, assigned, 7)
		text, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		return len(text)
	}
	one := size(running(1))
	units, assigned := running(500)
	if many, unknown := size(units, assigned), size(units, nil); max(many, unknown) > one {
		t.Errorf("a record has %d bytes with one instance, %d with 500, and %d before etcd has answered", one, many, unknown)
	}
	for i := range 500 {
		units[i].Active, units[i].Message = "failed", strings.Repeat("no ", 2000)
	}
	if failed := size(units, assigned); failed > 9000 {
		t.Errorf("a record with 500 failed instances has %d bytes", failed)
	}
}

// On clouds, each service has a unit that downloads its image.
func TestAuxiliaryUnits(t *testing.T) {
	t.Parallel()
	units, assigned := running(50)
	for i := range 50 {
		a := api.Assignment{Unit: fmt.Sprintf("devctl-image-%d.service", i), Hash: "a", Summaries: true, Auxiliary: i > 0}
		assigned[a.Unit] = a
		units = append(units, api.UnitStatus{Name: a.Unit, Active: "active", Sub: "exited", Hash: a.Hash})
	}
	older, loaded, loading := units[51], units[52], &units[53]
	loading.Active, loading.Sub = "activating", "start"
	listed, rest := api.Summarize(units, assigned, 7)
	if want := []api.UnitStatus{units[50], older}; !slices.Equal(listed, want) || rest.Count != 50 {
		t.Errorf("got %v and %d instances, want %v and 50", listed, rest.Count, want)
	}
	if u, known := rest.Unit(assigned[loaded.Name], 7, 7); !known || !u.Ready() || u.Hash != loaded.Hash {
		t.Errorf("a loaded image is %+v", u)
	}
	if u, _ := rest.Unit(assigned[loading.Name], 7, 7); u != *loading {
		t.Errorf("got %+v, want %+v", u, *loading)
	}
	if u, known := rest.Unit(assigned[older.Name], 7, 7); known {
		t.Errorf("a unit that the record has to list is %+v", u)
	}
}

func TestSummary(t *testing.T) {
	t.Parallel()
	units, assigned := running(20)
	for i := range 5 {
		units[i].Active, units[i].Sub, units[i].Message = "activating", "start-post", "loading"
	}
	units[5].Active, units[5].Sub, units[5].Message = "failed", "failed", "no such file"
	units[6].Hash = "outdated"
	listed, rest := api.Summarize(units, assigned, 7)
	if !slices.Contains(listed, units[5]) || !slices.Contains(listed, units[20]) {
		t.Errorf("the failed instance or HAProxy is not listed: %v", listed)
	}
	seen := map[string]api.UnitStatus{}
	for _, want := range units {
		if seen[want.Name] = want; slices.Contains(listed, want) {
			continue
		}
		want.Message = ""
		if got, known := rest.Unit(assigned[want.Name], 7, 7); got != want || !known {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}

	a := assigned[units[10].Name]
	if u, known := rest.Unit(a, 8, 8); known {
		t.Errorf("an instance that the node does not know yet is %+v", u)
	}
	if u, _ := rest.Unit(a, 7, 8); u.Hash == a.Hash || !u.Ready() {
		t.Errorf("an instance whose change the node does not know yet is %+v", u)
	}
	if rest.Lingers(seen) {
		t.Error("an instance lingers although all are assigned")
	}
	if delete(seen, a.Unit); !rest.Lingers(seen) {
		t.Error("an instance that is no longer assigned does not linger")
	}

	for unit, a := range assigned {
		a.Summaries = false
		assigned[unit] = a
	}
	if listed, rest := api.Summarize(units, assigned, 7); rest != nil || !slices.Equal(listed, units) {
		t.Errorf("older controllers get %v and %+v", listed, rest)
	}
}

func TestLeavingInstancesAreListed(t *testing.T) {
	t.Parallel()
	units, assigned := running(20)
	delete(assigned, units[3].Name)
	if listed, _ := api.Summarize(units, assigned, 7); !slices.Contains(listed, units[3]) {
		t.Errorf("the controllers cannot know whose instance still stops: %v", listed)
	}
}
