package kinds

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/postgres/postgresservers"
)

// ChangedData returns the data that a request replaces or deletes, or whose password it changes.
func ChangedData(r *http.Request) (data Data, changes bool) {
	query := r.URL.Query()
	const post, remove = http.MethodPost + " ", http.MethodDelete + " "
	switch r.Method + " " + r.URL.Path {
	case post + api.PathExec:
		req := peek[api.ExecRequest](r)
		return Data{Kind: Database, Name: req.Name}, req.Action == postgresservers.ExecImport
	case post + api.PathPostgresPassword:
		return Data{Kind: Database, Name: query.Get("name")}, true
	case remove + api.PathPostgres:
		return Data{Kind: PostgresServer, Name: query.Get("name")}, true
	case post + api.PathPostgresRestore:
		return Data{Kind: PostgresServer, Name: peek[struct{ Name string }](r).Name}, true
	case remove + api.PathRedis, post + api.PathRedisImport:
		return Data{Kind: RedisServer, Name: query.Get("name")}, true
	case post + api.PathRedisData:
		var saved api.SavedServer
		_ = json.Unmarshal([]byte(query.Get("server")), &saved) // the route refuses what this cannot read
		return Data{Kind: RedisServer, Name: saved.Name}, true
	case post + api.PathRestore, post + api.PathKeys, post + api.PathClusterImport:
		return Data{Kind: RedisCluster}, true
	}
	return Data{}, false
}

// maxPeek is more bytes than a route reads as JSON.
const maxPeek = 64 << 20

// peek returns the JSON at the start of a request. The route still reads the whole body, and reports any error.
func peek[T any](r *http.Request) (value T) {
	var seen bytes.Buffer
	_ = json.NewDecoder(io.TeeReader(io.LimitReader(r.Body, maxPeek), &seen)).Decode(&value)
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&seen, r.Body), r.Body}
	return value
}
