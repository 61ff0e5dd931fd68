package controller

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// writingRoutes returns the routes with which users may change something.
func writingRoutes() []kind.Route {
	db := &store.Store{Log: slog.New(slog.DiscardHandler)}
	con := connect(Config{}, db, pki.Pair{})
	db.Keepers = kinds.Keepers(con.forKeepers())
	return lists.Filter(con.routes(time.Time{}), func(rt kind.Route) bool { return rt.Role != "" && rt.Method != http.MethodGet })
}

func TestWritingRoutesDeclareTheirChanges(t *testing.T) {
	t.Parallel()
	for _, rt := range writingRoutes() {
		if rt.Changes == nil {
			t.Errorf("%s %s needs Changes, if only kind.NoData", rt.Method, rt.Path)
		}
	}
}

// TestChangedData gives each route of a database or a volume the name of one, in all places where a route may look.
func TestChangedData(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Apps: api.Apps{Names: []string{"shop", "wiki"}}, Services: []api.Service{
		{Name: "shop-web", Postgres: "shop", Server: "shop"},
		{Name: "shop-files", Volumes: []api.Volume{{Name: "shop"}}},
	}}
	const body = `{"name": "shop", "names": ["shop"], "volumes": [{"name": "shop"}], ` +
		`"action": "database-import", "step": "swap"}` + "\nmore data"
	query := "?" + url.Values{"name": {"shop"}, "server": {`{"name": "shop"}`}}.Encode()
	harmless := []string{"POST " + api.PathRedis, "POST " + api.PathPostgres, "POST " + api.PathPostgresMark}
	ofProject := []string{api.PathRestore, api.PathKeys, api.PathClusterImport, api.PathArchive}

	checked := 0
	for _, rt := range writingRoutes() {
		name := rt.Method + " " + rt.Path
		ofServer := strings.HasPrefix(rt.Path, api.PathRedis) || strings.HasPrefix(rt.Path, api.PathPostgres) || rt.Path == api.PathExec
		ofVolume := slices.Contains([]string{api.PathVolume, api.PathVolumeMove, api.PathVolumeJob}, rt.Path)
		if !ofServer && !ofVolume && !slices.Contains(ofProject, rt.Path) || slices.Contains(harmless, name) {
			continue
		}
		checked++

		r := httptest.NewRequest(rt.Method, rt.Path+query, strings.NewReader(body))
		data := rt.Changes(r)
		if data == nil || data.CheckChange(d, "wiki") == nil {
			t.Errorf("%s lets an app change the data of another", name)
		} else if err := data.CheckChange(d, "shop"); err != nil && !slices.Contains(ofProject, rt.Path) {
			t.Errorf("%s refuses the owner: %v", name, err)
		}
		if rest, err := io.ReadAll(r.Body); err != nil || string(rest) != body {
			t.Errorf("%s gets the body %q: %v", name, rest, err)
		}
	}
	if checked < 19 {
		t.Errorf("only %d routes were checked", checked)
	}
}
