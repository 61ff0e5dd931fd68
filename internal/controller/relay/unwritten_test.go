package relay

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
)

// unwrittenOn has the answers of agents by their addresses. Other agents do not respond.
type unwrittenOn map[string][]string

func (all unwrittenOn) RoundTrip(r *http.Request) (*http.Response, error) {
	volumes, responds := all[r.URL.Hostname()]
	if !responds {
		return nil, errors.New("no route to host")
	}
	w := httptest.NewRecorder()
	isAsked := func(name string) bool { return slices.Contains(r.URL.Query()["name"], name) }
	httpbody.WriteJSON(w, http.StatusOK, lists.Filter(volumes, isAsked))
	return w.Result(), nil
}

func TestOnlyItsNodeSaysThatAVolumeIsUnwritten(t *testing.T) {
	t.Parallel()
	web := api.Service{Name: "web", Instances: 1, Folders: []api.Volume{{Name: "replicated"}}}
	plain := []string{"empty", "written", "silent", "moved", "lost", "each", "unplaced"}
	for _, name := range plain {
		web.Volumes = append(web.Volumes, api.Volume{Name: name, Target: "/" + name})
	}
	s := state.State{
		Deployment: &api.Deployment{
			Services: []api.Service{web},
			Nodes:    []api.Identity{{Name: "a", Role: api.RoleData}},
			Disks:    map[string]api.Disk{"a": {ID: "new"}},
		},
		Nodes: []api.NodeRecord{{Name: "a", Address: "a"}, {Name: "b", Address: "b"}, {Name: "c", Address: "c"}},
		Volumes: map[string]string{
			"empty": "a/new", "written": "a/new", "silent": "c", "moved": "b", "lost": "a/old",
			"each": "a/new", api.InstanceVolume("each", 2): "b",
		},
	}
	h := Agents{Transport: unwrittenOn{"a": {"empty", "moved", "lost", "each"}, "b": nil}}
	h.Store = &store.Store{Log: slog.New(slog.DiscardHandler)}

	got := h.Unwritten(t.Context(), s, append(plain, "replicated", "unknown"))

	if want := []string{"empty", "unplaced"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
