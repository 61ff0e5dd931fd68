package containers

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"devctl/internal/kinds/kind"
)

// NamedInQuery is the Changes of a route whose parameter "name" names the data.
func NamedInQuery(k DataKind) kind.Changes {
	return func(r *http.Request) kind.Owned { return Data{Kind: k, Name: r.URL.Query().Get("name")} }
}

// NamedInBody is the Changes of a route whose body starts with JSON that has the data's name.
func NamedInBody(k DataKind) kind.Changes {
	return func(r *http.Request) kind.Owned { return Data{Kind: k, Name: Peek[struct{ Name string }](r).Name} }
}

// ChangesCluster is the Changes of a route that writes to the Redis Cluster.
func ChangesCluster(*http.Request) kind.Owned { return Data{Kind: RedisCluster} }

// maxPeek is more bytes than a route reads as JSON.
const maxPeek = 64 << 20

// Peek returns the JSON at the start of a request. The route still reads the whole body, and reports any error.
func Peek[T any](r *http.Request) (value T) {
	var seen bytes.Buffer
	_ = json.NewDecoder(io.TeeReader(io.LimitReader(r.Body, maxPeek), &seen)).Decode(&value)
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&seen, r.Body), r.Body}
	return value
}
