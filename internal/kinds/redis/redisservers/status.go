package redisservers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// getServers describes one Redis server with its password, or all without, or those that need a node.
func (k *keeper) getServers(w http.ResponseWriter, r *http.Request, now kind.State) error {
	if node := r.URL.Query().Get("needing"); node != "" {
		return httpbody.OK(w, Needing(r.Context(), now, node))
	}
	s := stateOf(now)
	name := s.servers.resolve(r.URL.Query().Get("name"))
	out := []api.RedisServerStatus{}
	for _, one := range s.servers.All {
		switch {
		case name == "":
			out = append(out, s.serverStatus(one.RedisServer))
		case name == one.Name:
			st := s.serverStatus(one.RedisServer)
			st.Password = one.Password
			s.addMemory(r.Context(), &st)
			out = append(out, st)
		}
	}
	if name != "" && len(out) == 0 {
		return noServer(name)
	}
	return httpbody.OK(w, out)
}

// getList describes all Redis servers for viewers, who do not even get the hashes of passwords.
func (k *keeper) getList(w http.ResponseWriter, r *http.Request, now kind.State) error {
	s := stateOf(now)
	out := make([]api.RedisServerStatus, len(s.servers.All))
	for i, one := range s.servers.All {
		out[i] = s.serverStatus(one.RedisServer)
		out[i].Hash = ""
		out[i].Manager = ""
	}
	return httpbody.OK(w, out)
}

func (s state) serverStatus(one api.RedisServer) api.RedisServerStatus {
	status := api.RedisServerStatus{RedisServer: one, State: api.ServerStarting}
	if s.Deployment != nil {
		status.TLS = one.TLSWith(s.Deployment.Balancer)
	}

	config := sentinel.Server(one, "").Files[0].Content
	assigned := s.assigned(one)
	copies := len(assigned)
	ready := 0
	for _, a := range assigned {
		primary := a.Instance.Number == max(1, one.Primary)
		if primary {
			status.Node = a.Node
		} else {
			status.ReplicaNodes = append(status.ReplicaNodes, a.Node)
		}

		unit := s.Units[a.Node][a.Unit]
		// After a change, the old configuration is still assigned for a moment.
		latest := slices.ContainsFunc(sentinel.Open(a.Files), func(f api.File) bool { return strings.HasPrefix(f.Content, config) })
		latest = latest && valkey.Runs(a) == (one.Engine == api.EngineValkey)
		switch {
		case !s.Live(a.Node):
			status.Problem = a.Node + " does not respond"
		case s.Done(a) && latest:
			ready++
			if primary {
				status.State = api.ServerRunning
			}
		case unit.Sub == "start-post": // it runs, and logs refused connections until it has found its primary
			status.Problem = "it starts on " + a.Node
		default:
			status.Problem = cmp.Or(unit.Message, "it starts on "+a.Node)
		}
	}

	switch {
	case one.Deleted:
		status.State = api.ServerDeleting
	case status.Node == "":
		status.Problem = "no " + s.Deployment.VolumeHost() + " runs it yet" + s.awaited()
	case one.PerNode > 0 && copies <= one.Replicas && copies >= one.PerNode*len(new(s.Target()).VolumeNodes()):
		status.Problem = fmt.Sprintf("it has %d of %d replicas: its Distribution of %d needs more %ss",
			copies-1, one.Replicas, one.PerNode, s.Deployment.VolumeHost())
	case copies != 1+one.Replicas:
		status.Problem = fmt.Sprintf("it has %d replicas, and gets %d", copies-1, one.Replicas) + s.awaited()
	}
	status.Awaits = s.awaits(status, ready)
	return status
}

// assigned returns the units of a server's copies.
func (s state) assigned(one api.RedisServer) []api.Assignment {
	service := one.Service()
	return lists.Filter(s.Assignments, func(a api.Assignment) bool { return a.Service == service && !a.Once() })
}

// copies returns the addresses (host:port) of a server's copies on nodes that respond, by their numbers.
func (s state) copies(one api.RedisServer) map[int]string {
	out := map[int]string{}
	for _, a := range s.assigned(one) {
		if n, live := s.Node(a.Node); live {
			out[a.Instance.Number] = kind.HostPort(n.Address, a.Instance.Ports[sentinel.ServerPort])
		}
	}
	return out
}

// primary returns the address of a server's primary. On clouds, main nodes cannot reach it through the endpoint.
func (s state) primary(one api.RedisServer) (string, error) {
	if address := s.copies(one)[max(1, one.Primary)]; address != "" {
		return address, nil
	}
	return "", fmt.Errorf("it does not run: %s", s.serverStatus(one).Problem)
}

// busyAttempts is how often a busy server is asked before a decision. Each attempt takes a second.
const busyAttempts = 8

// info returns what a server's primary says about itself.
func (s state) info(ctx context.Context, one api.RedisServer, attempts int) (redis.Fields, error) {
	address, err := s.primary(one)
	if err != nil {
		return nil, err
	}
	return insist(attempts, func() (redis.Fields, error) { return redis.Info(ctx, address, sentinel.Manager(s.manager)) })
}

// insist asks a server again while it is too busy to answer.
func insist[T any](attempts int, ask func() (T, error)) (T, error) {
	for ; ; attempts-- {
		if answer, err := ask(); attempts <= 1 || !isTimeout(err) {
			return answer, err
		}
	}
}

func isTimeout(err error) bool {
	slow, ok := errors.AsType[net.Error](err)
	return ok && slow.Timeout()
}

// awaited returns the end of a sentence about a server that lacks copies, or "" if all nodes for servers respond.
func (s state) awaited() string {
	names := slices.Clone(s.Spares)
	if s.Deployment != nil {
		for _, n := range s.Deployment.VolumeNodes() {
			names = append(names, n.Name)
		}
	}
	names = slices.DeleteFunc(names, s.Live)
	if len(names) == 0 {
		return ""
	}
	return "; waiting for " + strings.Join(names, ", ") + " to start"
}
