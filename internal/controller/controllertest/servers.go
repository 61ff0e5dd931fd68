package controllertest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redisservers"
)

// ServersKeeper returns the keeper of the servers, on a controller that always sees this state.
func ServersKeeper(s state.State, store kind.Store) kind.Keeper {
	s.Secrets = map[string]string{api.SecretServers: "secret"}
	return redisservers.Kind.Keeper(kind.Controller{
		Store:       store,
		Look:        func(context.Context) (kind.State, error) { return s.ForKeepers(Noon), nil },
		Record:      func(*http.Request, string, ...any) {},
		Unavailable: func(_ context.Context, err error) error { return err },
	})
}

// AskKeeper sends it a request about one server.
func AskKeeper(k kind.Keeper, method string, req api.RedisServerRequest, answer any) error {
	at := slices.IndexFunc(k.Routes, func(rt kind.Route) bool { return rt.Method == method && rt.Path == api.PathRedis })
	text, _ := json.Marshal(req) // it is plain data
	w := httptest.NewRecorder()
	if err := k.Routes[at].Handle(w, httptest.NewRequest(method, "/?name="+url.QueryEscape(req.Name), bytes.NewReader(text))); err != nil {
		return err
	}
	return json.NewDecoder(w.Body).Decode(answer)
}

// CreateServer adds a server to the state.
func CreateServer(s state.State, req api.RedisServerRequest) error {
	return AskKeeper(ServersKeeper(s, func(_ context.Context, key string, change func([]byte) ([]byte, error)) error {
		old, _ := json.Marshal(s.Values[key]) // it is plain data
		text, err := change(old)
		return errors.Join(err, redisservers.Key.Decode(s.Values, text))
	}), http.MethodPost, req, new(any))
}

// ServerRefusal returns why a server cannot be created.
func ServerRefusal(s state.State, req api.RedisServerRequest) error {
	s.Values = maps.Clone(s.Values)
	return CreateServer(s, req)
}
