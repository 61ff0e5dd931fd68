package redisservers

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/getaredis"
	"devctl/internal/redis/mrredis"
)

// pageTimeout is how long a visitor of the page waits for a server. It takes seconds, unless the machines are very busy.
const pageTimeout = 2 * time.Minute

// visitors gives Redis servers to the visitors of the page.
type visitors struct{ *keeper }

// forwardedFor is the header in which the load balancers name the visitor.
const forwardedFor = "X-Forwarded-For"

// pages returns what needs no certificate. The load balancers pass on the requests for mr-redis unread, with any forged header.
// So these have their own port, which does not lead to the page.
func (k *keeper) pages() map[int]http.Handler {
	page := getaredis.Handler(visitors{k}, k.callerOf)
	return map[int]http.Handler{
		api.MrRedisPort: mrredis.Handler(instances{k}),
		api.PagePort: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(2 * pageTimeout)) // net/http supports it
			page.ServeHTTP(w, r)
		}),
	}
}

// callerOf returns the address of a visitor. Only the load balancers say for whom they ask.
func (k *keeper) callerOf(r *http.Request) (string, error) {
	peer, _, _ := net.SplitHostPort(r.RemoteAddr) // the server has set it
	s, err := look(r.Context(), k.Controller)
	if err == nil && s.Deployment != nil && slices.ContainsFunc(s.Target().Nodes, func(n api.Identity) bool { return n.Has(api.RoleWorker) && n.Address == peer }) {
		return cmp.Or(r.Header.Get(forwardedFor), peer), nil
	}
	return peer, err
}

func (v visitors) Limits(ctx context.Context) (*getaredis.Limits, error) {
	s, err := look(ctx, v.Controller)
	if err != nil || s.Deployment == nil || s.Deployment.Page == nil {
		return nil, err
	}
	p := s.Deployment.Page
	return &getaredis.Limits{Memory: p.Memory, Connections: p.Connections, Time: time.Duration(p.Seconds) * time.Second, PerCaller: p.PerCaller}, nil
}

func (v visitors) Started(ctx context.Context) (int64, error) {
	s, err := look(ctx, v.Controller)
	return s.servers.Started, err
}

// Request creates a server, also if the visitor is gone before it answers.
func (v visitors) Request(ctx context.Context, caller, id string) (getaredis.Server, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageTimeout)
	defer cancel()

	s, err := look(ctx, v.Controller)
	if err != nil {
		return getaredis.Server{}, err
	}
	if s.Deployment == nil || s.Deployment.Page == nil {
		return getaredis.Server{}, getaredis.ErrNoRoom
	}

	limits := s.Deployment.Page
	name := "page-" + strings.ToLower(rand.Text()[:10])
	one := newServer(api.RedisServerRequest{Name: name, Memory: limits.Memory, ID: id}, s.Time)
	one.Password = one.Password[:20] // as clients expect
	one.Hash = api.HashOf(one.Password)
	one.NoScripts = !kind.Value[bool](*s.Deployment, settingScripts)
	one.Connections = limits.Connections
	one.Expires = one.Created.Add(time.Duration(limits.Seconds) * time.Second)
	one.Caller = caller

	grant := func(all *List, one *server) error { return all.grant(one, *limits) }
	err = v.storeServer(ctx, s, &one, api.RedisServerRequest{}, grant)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Status == http.StatusConflict {
		return getaredis.Server{}, getaredis.ErrNoRoom
	}
	if err != nil {
		return getaredis.Server{}, err
	}

	retry := backoff.Backoff{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for {
		err = v.reachable(ctx, s, one)
		if err == nil {
			return getaredis.Server{Address: s.Deployment.Endpoint.ForClients(), Port: one.Port, Password: one.Password}, nil
		}
		if retry.Wait(ctx) != nil {
			break
		}
	}

	v.Log.Warn("a Redis server for the page does not answer, deleting it", "name", one.Name, "error", err, failures.OfRequest)
	err = v.changeServers(context.WithoutCancel(ctx), func(all *List) error { return all.discard(one.Name) })
	if err != nil {
		v.Log.Warn("cannot delete a Redis server for the page; it ends when its time is over", "name", one.Name, "error", err, failures.OfRequest)
	}
	return getaredis.Server{}, getaredis.ErrNoRoom
}

// reachable returns why clients cannot use a new server yet.
func (v visitors) reachable(ctx context.Context, s state, one server) (err error) {
	address := net.JoinHostPort(s.Deployment.Endpoint.Address, strconv.Itoa(one.Port))
	if s.Deployment.Facts().MappedEndpoint { // the proxies got its address before it started
		if s, err = look(ctx, v.Controller); err != nil {
			return err
		}
		if address, err = s.primary(one.RedisServer); err != nil {
			return err
		}
	}
	_, err = redis.Ask(ctx, address, redis.Credentials{User: "default", Password: one.Password}, nil, "PING")
	return err
}

// grant adds a server for a visitor, if the limits allow it. A repeated request gets the server that it has created.
func (all *List) grant(one *server, limits api.PageSpec) error {
	granted := lists.Filter(all.All, func(other server) bool { return other.Caller != "" && !other.Deleted })
	for _, other := range granted {
		if one.Request != "" && other.Request == one.Request && other.Caller == one.Caller {
			*one = other
			return nil
		}
	}

	own := lists.Count(granted, func(other server) bool { return other.Caller == one.Caller })
	switch {
	case own >= limits.PerCaller:
		return getaredis.ErrCallerLimit
	case len(granted) >= limits.Total:
		return getaredis.ErrNoRoom
	}
	all.Started++
	return all.add(one)
}

func (v visitors) Usage(ctx context.Context, port int, password string) (*getaredis.Usage, error) {
	s, err := look(ctx, v.Controller)
	if err != nil {
		return nil, err
	}
	one, found := lists.Find(s.servers.All, func(one server) bool {
		return one.Port == port && !one.Deleted && one.Caller != "" && subtle.ConstantTimeCompare([]byte(one.Password), []byte(password)) == 1
	})
	if !found {
		return nil, nil
	}
	info, _ := s.info(ctx, one.RedisServer, 1) // the visitor may use all of its connections
	return &getaredis.Usage{Used: info.Number("used_memory"), Memory: one.Memory, Expires: one.Expires}, nil
}
