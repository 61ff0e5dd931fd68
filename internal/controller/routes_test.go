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

// undeclared are paths whose routes change no data, but do not say so yet. This list must only get shorter.
var undeclared = []string{
	api.PathBackup, api.PathBackupWrappedKey, api.PathArchive,
	api.PathVolumeJob,
	api.PathSilences, api.PathTestAlarm, api.PathGrown,
	api.PathDeployment, api.PathServices, api.PathControl, api.PathRollback, api.PathEnvironments, api.PathHash,
}

func TestWritingRoutesDeclareTheirChanges(t *testing.T) {
	t.Parallel()
	for _, rt := range writingRoutes() {
		if rt.Changes == nil && !slices.Contains(undeclared, rt.Path) {
			t.Errorf("%s %s needs Changes, if only kind.NoData", rt.Method, rt.Path)
		}
	}
}

// TestChangedData gives each route of a database the name of one, in all places where a route may look.
func TestChangedData(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Apps: api.Apps{Names: []string{"shop", "wiki"}}, Services: []api.Service{
		{Name: "shop-web", Postgres: "shop", ServerLink: api.ServerLink{Server: "shop"}},
	}}
	const body = `{"name": "shop", "action": "database-import"}` + "\nmore data"
	query := "?" + url.Values{"name": {"shop"}, "server": {`{"name": "shop"}`}}.Encode()
	harmless := []string{"POST " + api.PathRedis, "POST " + api.PathPostgres, "POST " + api.PathPostgresMark}
	ofCluster := []string{api.PathRestore, api.PathKeys, api.PathClusterImport}

	checked := 0
	for _, rt := range writingRoutes() {
		name := rt.Method + " " + rt.Path
		ofServer := strings.HasPrefix(rt.Path, api.PathRedis) || strings.HasPrefix(rt.Path, api.PathPostgres) || rt.Path == api.PathExec
		if !ofServer && !slices.Contains(ofCluster, rt.Path) || slices.Contains(harmless, name) {
			continue
		}
		checked++

		r := httptest.NewRequest(rt.Method, rt.Path+query, strings.NewReader(body))
		data := rt.Changes(r)
		if data == nil || data.CheckChange(d, "wiki") == nil {
			t.Errorf("%s lets an app change the data of another", name)
		} else if err := data.CheckChange(d, "shop"); err != nil && !slices.Contains(ofCluster, rt.Path) {
			t.Errorf("%s refuses the owner: %v", name, err)
		}
		if rest, err := io.ReadAll(r.Body); err != nil || string(rest) != body {
			t.Errorf("%s gets the body %q: %v", name, rest, err)
		}
	}
	if checked < 15 {
		t.Errorf("only %d routes were checked", checked)
	}
}
