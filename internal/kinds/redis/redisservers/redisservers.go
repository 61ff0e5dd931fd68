// Package redisservers creates, changes and deletes Redis servers on request: for the API, for services, for the web page,
// and for clients of mr-redis. Package scheduler places them, and package redishost runs them.
package redisservers

import (
	"context"
	"errors"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

// Kind is the Redis servers on request.
var Kind = kind.Kind{
	Keeper:    newKeeper,
	Spec:      kind.Spec{Settings: settings, Ports: ports, Listeners: listeners},
	Health:    kind.Health{Status: outages, Conditions: conditions},
	Admission: kind.Admission{Obstacles: obstacles},
	// A durable primary refuses writes if its last replica goes before it knows.
	Rollout: kind.Rollout{Independent: api.IsRedisServer, DeletesLast: api.IsRedisServer},
}

// Key contains the servers, with their passwords.
const Key kind.Key[List] = api.KeyRoot + "servers"

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	serving serverChanges
	present wake.Signal          // there are servers to watch
	held    map[string]time.Time // since when the clients of a server wait for its next primary, by group; only for passes
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := &keeper{Controller: c, present: wake.New(), held: map[string]time.Time{}}
	return kind.Keeper{
		Key: Key, Secrets: []string{api.SecretServers}, Wakes: true, Pages: k.pages(), Pass: k.pass,
		Work:   k.watchMemory,
		Latest: &kind.Latest{Volumes: api.CopyVolumes, Units: `(.*_redis.*|sentinel|database-proxy|services-proxy)\.service`},
		Routes: []kind.Route{
			{Method: http.MethodPost, Path: api.PathRedis, Role: api.Operator, Changes: kind.NoData, Handle: k.postServer},
			{Method: http.MethodPut, Path: api.PathRedis, Role: api.Operator, Changes: containers.NamedInBody(containers.RedisServer), Handle: k.putServer},
			{Method: http.MethodGet, Path: api.PathRedis, Role: api.Operator, Handle: k.WithState(k.getServers)},
			{Method: http.MethodGet, Path: api.PathRedisList, Role: api.Viewer, Handle: k.WithState(k.getList)},
			{Method: http.MethodDelete, Path: api.PathRedis, Role: api.Operator, Changes: containers.NamedInQuery(containers.RedisServer), Handle: k.WithState(k.deleteServer)},
			{Method: http.MethodPut, Path: api.PathRedisPrimary, Role: api.Operator, Changes: containers.NamedInBody(containers.RedisServer), Handle: httpbody.WithJSON(k.switchover)},
			{Method: http.MethodGet, Path: api.PathRedisData, Role: api.Operator, Handle: k.getServerData},
			{Method: http.MethodPost, Path: api.PathRedisData, Role: api.Admin, Stream: true, Changes: restoredServer, Handle: k.postServerData},
			{Method: http.MethodGet, Path: api.PathRedisUsage, Role: api.Viewer, Handle: k.getUsage},
			{Method: http.MethodPost, Path: api.PathRedisImport, Role: api.Operator, Stream: true, Changes: containers.NamedInQuery(containers.RedisServer), Handle: k.postImport},
		},
	}
}

func (k *keeper) pass(ctx context.Context, l kind.Leader, now kind.State) ([]api.Event, error) {
	s := stateOf(now)
	failed := errors.Join(keepNamed(ctx, l, &s), keepServers(ctx, l, &s))
	news, err := k.keepReplicas(ctx, l, &s)
	Key.Set(s.Values, s.servers)
	if hasWatched(s.State) {
		k.present.Send()
	}
	return news, errors.Join(failed, err)
}

// state is a kind.State with the values that this package uses.
type state struct {
	kind.State
	servers List
	manager string // devctl's password for the servers; empty before the first one
}

func stateOf(s kind.State) state { return state{s, Key.In(s.Values), s.Secrets[api.SecretServers]} }

// look returns the latest state.
func look(ctx context.Context, c kind.Controller) (state, error) {
	s, err := c.Look(ctx)
	return stateOf(s), err
}
