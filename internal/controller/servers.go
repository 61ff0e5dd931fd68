package controller

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/api"
	"devctl/internal/discovery"
	"devctl/internal/kinds/containers"
	"devctl/internal/mrredis"
	"devctl/internal/plan"
	"devctl/internal/redis"
	"devctl/units"
)

// server is a Redis server on request, with its password. Only controllers can read it.
type server struct {
	api.RedisServer
	Password string `json:"password"`
	Caller   string `json:"caller,omitempty"` // address of the page's visitor who got it
}

// servers are all Redis servers on request, as stored in etcd.
type servers struct {
	Started int64    `json:"started"` // from the page, so far
	All     []server `json:"all"`
	// Gone are the instances that clients of mr-redis have deleted. They expect to see them.
	Gone []mrredis.Instance `json:"gone,omitempty"`
}

// serverName matches the names of Redis servers. They are parts of the names of containers and volumes.
var serverName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$`)

const (
	minServerMemory = 3 << 20 // an empty Redis takes 1 MiB of it
	maxReplicas     = 50
)

// requested returns the Redis servers without their passwords.
func (s state) requested() []api.RedisServer {
	var out []api.RedisServer
	for _, one := range s.servers.All {
		out = append(out, one.RedisServer)
	}
	return out
}

// readServer reads a request for a Redis server, and the state.
func (c *controller) readServer(r *http.Request) (req api.RedisServerRequest, s state, err error) {
	if err := readJSON(r, &req); err != nil {
		return req, s, err
	}
	if s, err = c.look(r.Context()); err != nil {
		err = c.unavailable(r.Context(), err)
	}
	return req, s, err
}

// storeServer changes a server as requested, and lets put add it to the list or replace it there.
func (c *controller) storeServer(ctx context.Context, s state, one *server, req api.RedisServerRequest, put func(*servers, *server) error) error {
	if err := c.fit(ctx, s, one, req); err != nil {
		return err
	}
	return c.changeServers(ctx, func(all *servers) error {
		if err := put(all, one); err != nil {
			return err
		}
		return s.checkRoom(all, one.RedisServer)
	})
}

// fit changes a server as requested. It refuses what cannot run in the stack.
func (c *controller) fit(ctx context.Context, s state, one *server, req api.RedisServerRequest) (err error) {
	if req.Memory != 0 && req.Memory < one.Memory {
		info, _ := s.info(ctx, one.RedisServer) // without an answer, nothing speaks against it
		if used, _ := strconv.ParseInt(info["used_memory"], 10, 64); used > req.Memory {
			return &api.Error{Status: http.StatusConflict, Hint: "Delete keys first, or ask for more memory.",
				Message: fmt.Sprintf("Redis server %s uses %d MiB, which does not fit into %d MiB", one.Name, used>>20+1, req.Memory>>20)}
		}
	}
	one.Memory = cmp.Or(req.Memory, one.Memory)
	if req.Replicas != nil {
		if one.Copies() == 1 && *req.Replicas > 0 { // the Sentinels may remember replicas that it had before
			one.Group = one.Name + "-" + strings.ToLower(rand.Text()[:8])
		}
		one.Replicas = *req.Replicas
	}
	if err := s.checkServer(one.RedisServer); err != nil {
		return err
	}
	if one.Manager, err = c.manager(ctx, s); err != nil {
		return c.unavailable(ctx, err)
	}
	return nil
}

// manager returns the hash of the password with which devctl manages the servers. It creates the password for the first of them.
func (c *controller) manager(ctx context.Context, s state) (hash string, err error) {
	if s.manager != "" {
		return hashOf(s.manager), nil
	}
	if err := c.createSecret(ctx, api.SecretServers); err != nil {
		return "", err
	}
	creds, err := c.redisAs(ctx, "", api.SecretServers)
	return hashOf(creds.Password), err
}

// createSecret creates a random secret, unless it exists.
func (c *controller) createSecret(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	key := discovery.SecretKey(name)
	_, err := c.etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).Then(clientv3.OpPut(key, rand.Text())).Commit()
	return err
}

// postServer creates a Redis server. The answer says how to reach it, and comes before it runs.
func (c *controller) postServer(w http.ResponseWriter, r *http.Request) error {
	req, s, err := c.readServer(r)
	if err != nil {
		return err
	}
	one := newServer(req, s.now(c.self.Name, time.Now()))
	if err := c.storeServer(r.Context(), s, &one, req, (*servers).add); err != nil {
		return err
	}
	c.record(r, "Redis server %s created", one.Name)
	writeJSON(w, http.StatusOK, api.RedisServerStatus{RedisServer: one.RedisServer, State: api.ServerStarting, Password: one.Password})
	return nil
}

// putServer changes the memory or the number of replicas of a Redis server.
func (c *controller) putServer(w http.ResponseWriter, r *http.Request) error {
	req, s, err := c.readServer(r)
	if err != nil {
		return err
	}
	wanted, err := s.servers.find(req.Name)
	if err != nil {
		return err
	}
	if err := c.storeServer(r.Context(), s, &wanted, req, (*servers).replace); err != nil {
		return err
	}
	c.record(r, "Redis server %s changed", wanted.Name)
	writeJSON(w, http.StatusOK, api.RedisServerStatus{RedisServer: wanted.RedisServer, State: api.ServerStarting, Password: wanted.Password})
	return nil
}

// replace gives a server the memory and the replicas of wanted, which it completes.
func (all servers) replace(wanted *server) error {
	now, err := all.find(wanted.Name)
	if err != nil {
		return err
	}
	now.Memory, now.Replicas, now.Manager, now.Group = wanted.Memory, wanted.Replicas, wanted.Manager, wanted.Group
	all.All[slices.IndexFunc(all.All, func(one server) bool { return one.Port == now.Port })] = now
	*wanted = now
	return nil
}

// find returns the server with the given name, unless it is deleted.
func (all servers) find(name string) (server, error) {
	i := slices.IndexFunc(all.All, func(one server) bool { return one.Name == name && !one.Deleted })
	if i < 0 {
		return server{}, noServer(name)
	}
	return all.All[i], nil
}

// newServer returns a server with a random password. It has no port yet.
func newServer(req api.RedisServerRequest, now time.Time) server {
	password := strings.ToLower(rand.Text())
	return server{
		RedisServer: api.RedisServer{Name: req.Name, Memory: req.Memory, Durable: req.Durable, Hash: hashOf(password), Created: now.UTC().Truncate(time.Second)},
		Password:    password,
	}
}

func hashOf(password string) string {
	hash := sha256.Sum256([]byte(password))
	return hex.EncodeToString(hash[:])
}

// add gives the server a port, unless it has a free one, and adds it.
func (all *servers) add(one *server) error {
	no := func(hint, format string, args ...any) error {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf(format, args...), Hint: hint}
	}
	taken := map[int]bool{}
	for _, other := range all.All {
		switch taken[other.Port] = true; {
		case other.Name == one.Name && other.Deleted:
			return no("Try again in a moment.", "the old Redis server %q is still being deleted", one.Name)
		case other.Name == one.Name:
			return no(fmt.Sprintf("`devctl redis show %s` says how to use it.", one.Name), "there already is a Redis server %q", one.Name)
		}
	}
	free := func(port int) bool { return port >= api.FirstServerPort && port <= api.LastServerPort && !taken[port] }
	for port := api.FirstServerPort; !free(one.Port); port++ {
		if one.Port = port; port > api.LastServerPort {
			return no("`devctl redis delete NAME` deletes one.", "the stack already has %d Redis servers", len(all.All))
		}
	}
	all.All = append(all.All, *one)
	return nil
}

// checkServer refuses a server that cannot run in the stack.
func (s state) checkServer(req api.RedisServer) error {
	no := func(status int, hint, format string, args ...any) error {
		return &api.Error{Status: status, Message: fmt.Sprintf(format, args...), Hint: hint}
	}
	volume := req.Service() // it may exist: somebody has restored a backup
	switch {
	case !serverName.MatchString(req.Name):
		return no(http.StatusBadRequest, "", "%q is not a name for a Redis server: use up to 40 lowercase letters, digits and hyphens", req.Name)
	case req.Memory < minServerMemory:
		return no(http.StatusBadRequest, "", "%d bytes are too little memory for a Redis server, must be at least %d MiB", req.Memory, minServerMemory>>20)
	case req.Replicas < 0 || req.Replicas > maxReplicas:
		return no(http.StatusBadRequest, "", "a Redis server cannot have %d replicas, only 0 to %d", req.Replicas, maxReplicas)
	case s.deployment == nil:
		return no(http.StatusConflict, "Run `devctl up` first.", "nothing is deployed yet")
	case s.deployment.Endpoint.Platform.Cloud() && len(s.deployment.Disks) == 0:
		return no(http.StatusConflict, "Set devctl:nodes.data.disk in the spec, and run `devctl up`.", "create Redis server %s: the stack has no disks for its data", req.Name)
	case strings.HasPrefix(s.deployment.Endpoint.Address, "198.19."):
		return no(http.StatusConflict, "Create the stack with a network in 198.18.0.0/16.", "services need the range 198.19.0.0/16, which is the stack's own network")
	case slices.ContainsFunc(s.deployment.Services, func(o api.Service) bool {
		return slices.ContainsFunc(o.Volumes, func(v api.Volume) bool { return v.Name == volume })
	}):
		return no(http.StatusConflict, "Use another name.", "a service of a Compose file uses the volume %s", volume)
	}
	return nil
}

// checkRoom refuses a new or changed server if the nodes have no room for it. all is the list that is about to be stored, so
// requests at the same time cannot get the same room.
func (s state) checkRoom(all *servers, req api.RedisServer) error {
	s.servers = *all
	target := s.target()
	if containers.Roomy(target) {
		return nil
	}
	target, current := plan.Sorted(target, s.assignments)
	if why := containers.NoRoom(target, current, req); why != "" {
		return &api.Error{Status: http.StatusConflict, Message: why, Hint: target.RoomHint()}
	}
	return nil
}

// deleteServer marks a Redis server as deleted. The leader then deletes its data.
func (c *controller) deleteServer(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	if err := c.changeServers(r.Context(), func(all *servers) error { return all.discard(name) }); err != nil {
		return err
	}
	c.record(r, "Redis server %s deleted", name)
	writeJSON(w, http.StatusOK, struct{}{})
	return nil
}

// discard marks a server as deleted.
func (all *servers) discard(name string) error {
	i := slices.IndexFunc(all.All, func(one server) bool { return one.Name == name })
	if i < 0 {
		return noServer(name)
	}
	all.All[i].Deleted = true
	return nil
}

func noServer(name string) error {
	return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no Redis server %q", name), Hint: "`devctl redis list` shows all."}
}

// getServers describes one Redis server with its password, or all without.
func (c *controller) getServers(w http.ResponseWriter, r *http.Request) error {
	s, err := c.look(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	name := r.URL.Query().Get("name")
	out := []api.RedisServerStatus{}
	for _, one := range s.servers.All {
		switch {
		case name == "":
			out = append(out, s.serverStatus(one.RedisServer))
		case name == one.Name:
			st := s.serverStatus(one.RedisServer)
			st.Password = one.Password
			out = append(out, st)
		}
	}
	if name != "" && len(out) == 0 {
		return noServer(name)
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (s state) serverStatus(one api.RedisServer) api.RedisServerStatus {
	st := api.RedisServerStatus{RedisServer: one, State: api.ServerStarting}
	if s.deployment != nil {
		st.TLS = one.TLSWith(s.deployment.Balancer)
	}
	config := redis.Server(one, "").Files[0].Content
	service, copies := one.Service(), 0
	for _, a := range s.assignments {
		if a.Service != service || a.Once() {
			continue
		}
		copies++
		primary := a.Instance.Number == max(1, one.Primary)
		if primary {
			st.Node = a.Node
		} else {
			st.ReplicaNodes = append(st.ReplicaNodes, a.Node)
		}
		u := s.units[a.Node][a.Unit]
		_, live := s.node(a.Node)
		// After a change, the old configuration is still assigned for a moment.
		latest := slices.ContainsFunc(a.Files, func(f api.File) bool { return strings.HasPrefix(f.Content, config) })
		switch {
		case !live:
			st.Problem = a.Node + " does not respond"
		case u.Ready() && u.Hash == a.Hash && latest:
			if primary {
				st.State = api.ServerRunning
			}
		default:
			st.Problem = cmp.Or(u.Message, "it starts on "+a.Node)
		}
	}
	switch {
	case one.Deleted:
		st.State = api.ServerDeleting
	case st.Node == "":
		st.Problem = "no " + s.deployment.VolumeHost() + " runs it yet" + s.startingSpares()
	case copies != 1+one.Replicas:
		st.Problem = fmt.Sprintf("it has %d replicas, and gets %d", copies-1, one.Replicas) + s.startingSpares()
	}
	return st
}

// copies returns the addresses (host:port) of a server's copies on nodes that respond, by their numbers.
func (s state) copies(one api.RedisServer) map[int]string {
	out, service := map[int]string{}, one.Service()
	for _, a := range s.assignments {
		if a.Service != service || a.Once() {
			continue
		}
		if n, live := s.node(a.Node); live {
			out[a.Instance.Number] = net.JoinHostPort(n.Address, strconv.Itoa(a.Instance.Ports[redis.ServerPort]))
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

// info returns what a server's primary says about itself.
func (s state) info(ctx context.Context, one api.RedisServer) (map[string]string, error) {
	address, err := s.primary(one)
	if err != nil {
		return nil, err
	}
	return redis.Info(ctx, address, redis.Manager(s.manager))
}

// keepServers marks Redis servers whose time is over as deleted. It forgets the deleted data of servers and copies, and then the deleted
// servers. It also forgets a copy's data on a lost disk, so that the copy starts on the new one.
func (l *leader) keepServers(ctx context.Context, s *state) error {
	now, clock := s.observed(), l.now()
	discarded := map[string]bool{} // units that have deleted their volume
	for _, a := range s.assignments {
		discarded[a.Unit] = discarded[a.Unit] || a.Once() && now.Done(a)
	}
	var target api.Deployment
	if s.deployment != nil {
		target = s.target()
	}
	for _, volume := range slices.Sorted(maps.Keys(s.volumes)) {
		ours := func(one server) bool { return one.CopyOf(volume) > 0 }
		deleted := discarded[units.DiscardName(volume)] && slices.ContainsFunc(s.servers.All, ours)
		if !deleted && !containers.Refillable(target, volume) {
			continue
		}
		if err := l.write(ctx, clientv3.OpDelete(discovery.VolumeKey(volume))); err != nil {
			return fmt.Errorf("forget volume %s: %w", volume, err)
		}
		delete(s.volumes, volume)
	}
	gone := func(one server) bool {
		if !one.Deleted {
			return false
		}
		runs := slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Service == one.Service() && !a.Once() })
		keeps := slices.ContainsFunc(slices.Collect(maps.Keys(s.volumes)), func(volume string) bool { return one.CopyOf(volume) > 0 })
		return !runs && !keeps
	}
	expired := func(one server) bool { return !one.Deleted && !one.Expires.IsZero() && !clock.Before(one.Expires) }
	if !slices.ContainsFunc(s.servers.All, func(one server) bool { return gone(one) || expired(one) || one.Manager == "" }) {
		return nil
	}
	manager, err := l.manager(ctx, *s) // for the servers of an older devctl
	if err != nil {
		return fmt.Errorf("update the Redis servers: %w", err)
	}
	err = update(ctx, l.etcd, discovery.ServersKey, func(all *servers) error {
		all.All = slices.DeleteFunc(all.All, func(one server) bool {
			// One that was requested in the meantime has not run yet.
			return slices.Contains(s.servers.All, one) && gone(one)
		})
		for i := range all.All {
			all.All[i].Deleted, all.All[i].Manager = all.All[i].Deleted || expired(all.All[i]), manager
		}
		s.servers = *all
		return nil
	}, l.elected)
	if err != nil {
		return fmt.Errorf("update the Redis servers: %w", err)
	}
	return nil
}
