package kinds

import (
	"io"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"devctl/api"
)

func TestChangedData(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ method, path, body, want string }{
		{"POST", api.PathExec, `{"action": "database-import", "name": "shop"}`, "database shop"},
		{"POST", api.PathExec, `{"action": "database", "name": "shop"}`, ""},
		{"POST", api.PathPostgresPassword + "?name=shop/wiki", "{}", "database shop/wiki"},
		{"DELETE", api.PathPostgres + "?name=shop", "{}", "PostgreSQL server shop"},
		{"GET", api.PathPostgres + "?name=shop", "", ""},
		{"POST", api.PathPostgresRestore, `{"name": "shop"}` + "\n" + strings.Repeat("data", 5000), "PostgreSQL server shop"},
		{"DELETE", api.PathRedis + "?name=cache", "{}", "Redis server cache"},
		{"POST", api.PathRedisImport + "?name=cache", "data", "Redis server cache"},
		{"POST", api.PathRedisData + "?server=" + url.QueryEscape(`{"name": "cache"}`), "data", "Redis server cache"},
		{"POST", api.PathKeys, "data", "Redis Cluster"},
	} {
		r := httptest.NewRequest(tc.method, tc.path, strings.NewReader(tc.body))
		data, changes := ChangedData(r)
		if changes != (tc.want != "") || changes && data.String() != tc.want {
			t.Errorf("%s %s: got %q, %v, want %q", tc.method, tc.path, data, changes, tc.want)
		}
		if rest, err := io.ReadAll(r.Body); err != nil || string(rest) != tc.body {
			t.Errorf("%s %s: the route gets the body %.40q, %v", tc.method, tc.path, rest, err)
		}
	}
}
