package redisservers

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/redis"
	"devctl/internal/redis/mrredis"
	"devctl/internal/redis/sentinel"
)

// server is a Redis server on request, with its password. Only controllers can read it.
type server struct {
	api.RedisServer
	Password string `json:"password"`
	Caller   string `json:"caller,omitempty"`  // address of the page's visitor who got it
	Request  string `json:"request,omitempty"` // ID of the request that has created it

	Crowded   bool            `json:"crowded,omitempty"` // nearly all of its connections are in use
	Incidents redis.Incidents `json:"incidents,omitzero"`
}

// List contains all Redis servers on request, as stored in etcd.
type List struct {
	Started  int64    `json:"started"` // from the page, so far
	All      []server `json:"all"`
	LastPort int      `json:"lastPort,omitempty"` // that a new server got
	// Gone are the deleted instances of mr-redis. Its clients expect to see them.
	Gone []mrredis.Instance `json:"gone,omitempty"`

	published []int // ports of the stack's own services, which no new server gets
}

const (
	minServerMemory = 3 << 20 // an empty Redis takes 1 MiB of it
	maxReplicas     = 100     // as in the clients of mr-redis
	// membersPerNode limits the copies of one server. Each is a container that follows each write, and 50 of them
	// starve a node's agent although their memory fits.
	membersPerNode = 4
)

// Requested returns the Redis servers without their passwords.
func (all List) Requested() []api.RedisServer {
	return lists.Map(all.All, func(one server) api.RedisServer { return one.RedisServer })
}

// AddTo implements kind.Part.
func (all List) AddTo(f *api.StackFacts) { f.Servers = all.Requested() }

// readServer reads a request for a Redis server, and the state.
func (k *keeper) readServer(r *http.Request) (req api.RedisServerRequest, s state, err error) {
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return req, s, err
	}
	req.ID = fmt.Sprintf("%.64s", r.URL.Query().Get("request"))
	s, err = look(r.Context(), k.Controller)
	return req, s, k.Explain(r.Context(), err)
}

// storeServer changes a server as requested, and lets put add it to the list or replace it there.
func (k *keeper) storeServer(ctx context.Context, s state, one *server, req api.RedisServerRequest, put func(*List, *server) error) error {
	if err := k.fit(ctx, s, one, req); err != nil {
		return err
	}
	return k.changeServers(ctx, func(all *List) error {
		before, _ := all.find(one.Name) // a new server had nothing
		all.published, _ = api.PublishedPorts(s.Deployment.Services)
		if err := put(all, one); err != nil || one.Memory <= before.Memory && one.Copies() <= before.Copies() {
			return err
		}
		return s.checkRoom(all, one.RedisServer)
	})
}

// updateServer changes an existing server. What the request leaves out stays as it is stored, because another request may have
// changed it meanwhile.
func (k *keeper) updateServer(ctx context.Context, s state, one *server, req api.RedisServerRequest) error {
	if silent := s.silentHost(one.RedisServer); silent != "" && req.Memory != 0 && req.Memory != one.Memory {
		return kind.Refuse(http.StatusConflict, "Try again when `devctl status` lists it as ready.",
			"Redis server %s has data on %s, which does not respond, so its memory cannot change", one.Name, silent)
	}
	return k.storeServer(ctx, s, one, req, func(all *List, one *server) error {
		at := slices.IndexFunc(all.All, func(o server) bool { return o.Hash == one.Hash && !o.Deleted })
		if at < 0 {
			return noServer(one.Name)
		}
		stored := &all.All[at]
		stored.apply(req)
		if req.Replicas != nil && s.Deployment.MainsWork() {
			stored.Single = *req.Replicas == 0
		}
		stored.Manager = one.Manager
		*one = *stored
		return nil
	})
}

// silentHost returns a node that has a copy of the server and does not respond, or "" if there is none.
func (s state) silentHost(one api.RedisServer) string {
	silent, _ := lists.Find(s.assigned(one), func(a api.Assignment) bool { return !s.Live(a.Node) })
	return silent.Node
}

// apply sets the memory, the engine, the settings and the replicas that a request names.
func (one *server) apply(req api.RedisServerRequest) {
	one.Memory = cmp.Or(req.Memory, one.Memory)
	one.Engine = cmp.Or(req.Engine.Stored(), one.Engine)
	one.Settings = req.Settings.Or(one.Settings)
	one.Full = false // until the next check
	if req.Replicas != nil {
		if one.Copies() == 1 && *req.Replicas > 0 { // the Sentinels may remember replicas that it had before
			one.Group = one.Name + "-" + strings.ToLower(rand.Text()[:8])
		}
		one.Replicas = *req.Replicas
	}
}

// fit changes a server as requested. It refuses what cannot run in the stack.
func (k *keeper) fit(ctx context.Context, s state, one *server, req api.RedisServerRequest) (err error) {
	if s.servers.index(one.Name) < 0 && s.Deployment != nil { // a new one
		req.Engine = cmp.Or(req.Engine, s.Deployment.Redis.Engine)
	}
	if err := s.checkEngine(one.RedisServer, req.Engine); err != nil {
		return err
	}
	if err := s.checkSettings(one.RedisServer, req.Settings); err != nil {
		return err
	}

	ask := sync.OnceValues(func() (redis.Fields, error) { return s.info(ctx, one.RedisServer, busyAttempts) })
	if req.Memory != 0 && req.Memory < one.Memory {
		if err := s.checkShrink(*one, req.Memory, ask); err != nil {
			return err
		}
	}
	if req.Replicas != nil && *req.Replicas < one.Replicas && one.Primary > 0 {
		if err := s.checkHasPrimary(ctx, *one, ask); err != nil {
			return err
		}
	}

	alone := one.Replicas == 0 && one.Restoring == "" // what exists or existed may stay as it is
	before := one.Replicas
	one.apply(req)
	if err := s.checkServer(one.RedisServer); err != nil {
		return err
	}
	if most := s.mostReplicas(); one.Replicas > max(before, most) {
		return kind.Refuse(http.StatusConflict, "Ask for fewer replicas, or add nodes to the spec and run `devctl up`.",
			"Redis server %s cannot have %d replicas: the nodes carry at most %d, which is %d members on each",
			one.Name, one.Replicas, most, membersPerNode)
	}
	if alone && one.Replicas > 0 {
		if err := s.checkCanFailOver(one.Name); err != nil {
			return err
		}
	}

	if one.Manager, err = manager(ctx, k.Controller, s); err != nil {
		return k.Unavailable(ctx, err)
	}
	return nil
}

// mostReplicas returns how many replicas of one server the nodes can carry.
func (s state) mostReplicas() int {
	if s.Deployment == nil {
		return 0
	}
	target := s.Target()
	return membersPerNode*max(1, len(target.VolumeNodes())) - 1
}

// checkShrink refuses less memory unless the server's data is known to fit. ask returns what its primary says.
func (s state) checkShrink(one server, memory int64, ask func() (redis.Fields, error)) error {
	info, err := ask()
	if (err != nil || !serves(info)) && s.hasData(one) {
		return kind.Refuse(http.StatusConflict, fmt.Sprintf("Try again when `devctl redis send --to %s PING` gets an answer.", one.Name),
			"Redis server %s does not respond, so it is unknown whether its data fits into %d MiB", one.Name, memory>>20)
	}

	if used := info.Number("used_memory"); used > memory {
		return kind.Refuse(http.StatusConflict, "Delete keys first, or ask for more memory.",
			"Redis server %s uses %d MiB, which does not fit into %d MiB", one.Name, used>>20+1, memory>>20)
	}
	if held := info.Number("used_memory_rss"); held > sentinel.ServerLimit(memory) { // the kernel would kill it
		return kind.Refuse(http.StatusConflict, "Try again in a minute, or ask for more memory.",
			"Redis server %s still holds %d MiB of its node's memory, which is too much for a server of %d MiB",
			one.Name, held>>20+1, memory>>20)
	}
	return nil
}

// checkHasPrimary refuses fewer replicas while one of them may have the only data. ask returns what the primary says.
func (s state) checkHasPrimary(ctx context.Context, one server, ask func() (redis.Fields, error)) error {
	// A primary that was replaced while it hung keeps its role for some seconds. Silent Sentinels must not keep a server
	// from dropping lost replicas.
	primary := s.copies(one.RedisServer)[one.Primary]
	replaced, _ := sentinel.Replaced(ctx, s.sentinels(), s.manager, one.Group, primary)

	info, _ := ask()
	if info["role"] != "master" || replaced {
		return kind.Refuse(http.StatusConflict, fmt.Sprintf("Try again when `devctl redis show %s` shows no problem.", one.Name),
			"Redis server %s has no primary now, so only a replica may have its data", one.Name)
	}
	return nil
}

// checkCanFailOver refuses a server's first replica if the stack has too few nodes for the Sentinels.
func (s state) checkCanFailOver(name string) error {
	deployment := s.Deployment
	if deployment.Facts().ElasticWorkers && len(deployment.Regular(deployment.VolumeNodes())) < api.Sentinels {
		return kind.Refuse(http.StatusConflict, "Ask for no replicas, or raise devctl:nodes.data.count in the spec and run `devctl up`.",
			"Redis server %s cannot have replicas: a failover needs %d data nodes", name, api.Sentinels)
	}
	if tooFewMains(deployment) {
		return kind.Refuse(http.StatusConflict, "Ask for no replicas, or add nodes to the spec and run `devctl up`.",
			"Redis server %s cannot have replicas: a failover needs %d nodes", name, api.Sentinels)
	}
	return nil
}

// serves reports whether a copy has all data of its server.
func serves(info redis.Fields) bool { return info["loading"] == "0" && info["role"] == "master" }

// manager returns the hash of the password with which devctl manages the servers. It creates the password for the first of them.
func manager(ctx context.Context, c kind.Controller, s state) (hash string, err error) {
	if s.manager != "" {
		return api.HashOf(s.manager), nil
	}
	if err := c.CreateSecret(ctx, api.SecretServers); err != nil {
		return "", err
	}
	password, err := c.Secret(ctx, api.SecretServers)
	return api.HashOf(password), err
}

// postServer creates a Redis server. The answer says how to reach it, and comes before it runs.
func (k *keeper) postServer(w http.ResponseWriter, r *http.Request) error {
	req, s, err := k.readServer(r)
	if err != nil {
		return err
	}
	one := newServer(req, s.Time)
	if err := k.storeServer(r.Context(), s, &one, req, (*List).add); err != nil {
		return err
	}
	k.Record(r, "Redis server %s created", one.Name)
	return httpbody.OK(w, api.RedisServerStatus{RedisServer: one.RedisServer, State: api.ServerStarting, Password: one.Password})
}

// putServer changes the memory, the engine, the settings or the number of replicas of a Redis server.
func (k *keeper) putServer(w http.ResponseWriter, r *http.Request) error {
	req, s, err := k.readServer(r)
	if err != nil {
		return err
	}
	wanted, err := s.servers.find(s.servers.resolve(req.Name))
	if err != nil {
		return err
	}
	if err := k.updateServer(r.Context(), s, &wanted, req); err != nil {
		return err
	}
	k.Record(r, "Redis server %s changed", wanted.Name)
	return httpbody.OK(w, api.RedisServerStatus{RedisServer: wanted.RedisServer, State: api.ServerStarting, Password: wanted.Password})
}

// find returns the server with the given name, unless it is deleted.
func (all List) find(name string) (server, error) {
	if one, found := lists.Find(all.All, func(one server) bool { return one.Name == name && !one.Deleted }); found {
		return one, nil
	}
	return server{}, noServer(name)
}

// newServer returns a server with a random password. It has no port yet.
func newServer(req api.RedisServerRequest, now time.Time) server {
	password := strings.ToLower(rand.Text())
	return server{
		Name: req.Name, Memory: req.Memory, Durable: req.Durable, Hash: api.HashOf(password), Created: now.UTC().Truncate(time.Second),
		Password: password,
		Request:  req.ID,
	}
}

// add gives the server a port, unless it has a free one, and adds it.
func (all *List) add(one *server) error {
	for _, other := range all.All {
		switch {
		case other.Name == one.Name && other.Deleted:
			return kind.Refuse(http.StatusConflict, "Try again in a moment.",
				"the old Redis server %q is still being deleted", one.Name)
		case other.Name == one.Name && other.Request != "" && other.Request == one.Request:
			*one = other
			return nil
		case other.Name == one.Name:
			return kind.Refuse(http.StatusConflict, fmt.Sprintf("`devctl redis show %s` says how to use it.", one.Name),
				"there already is a Redis server %q", one.Name)
		}
	}
	one.Port = all.freePort(one.Port)
	if one.Port == 0 {
		return kind.Refuse(http.StatusConflict, "`devctl redis delete NAME` deletes one.",
			"the stack already has %d Redis servers", len(all.All))
	}
	all.All = append(all.All, *one)
	all.LastPort = one.Port
	return nil
}

// freePort returns the preferred port if it is free, or else another one, or 0 if there is none. The open ports take turns, because
// clients of a deleted server may still try its port.
func (all List) freePort(preferred int) int {
	taken := map[int]bool{}
	open := api.EndOfBlock(api.FirstServerPort)
	for _, one := range all.All {
		taken[one.Port] = true
		open = max(open, api.EndOfBlock(one.Port))
	}
	for _, ports := range [][2]int{{preferred, preferred}, {all.LastPort + 1, open}, {api.FirstServerPort, api.LastServerPort}} {
		for port := max(ports[0], api.FirstServerPort); port <= min(ports[1], api.LastServerPort); port++ {
			if !taken[port] && !slices.Contains(all.published, port) {
				return port
			}
		}
	}
	return 0
}

// checkServer refuses a server that cannot run in the stack.
func (s state) checkServer(req api.RedisServer) error {
	switch err := api.CheckRedisServer(req.Name); {
	case err != nil:
		return kind.Refuse(http.StatusBadRequest, "", "%v", err)
	case req.Memory < minServerMemory:
		return kind.Refuse(http.StatusBadRequest, "",
			"%.3g MiB are too little memory for a Redis server, must be at least %d MiB", float64(req.Memory)/(1<<20), minServerMemory>>20)
	case req.Replicas < 0 || req.Replicas > maxReplicas:
		return kind.Refuse(http.StatusBadRequest, "",
			"a Redis server cannot have %d replicas, only 0 to %d", req.Replicas, min(maxReplicas, s.mostReplicas()))
	case s.Deployment == nil:
		return kind.Refuse(http.StatusConflict, "Run `devctl up` first.", "nothing is deployed yet")
	case s.Deployment.Facts().Disks && len(s.Deployment.Disks) == 0:
		return kind.Refuse(http.StatusConflict, "Set devctl:nodes.data.disk in the spec, and run `devctl up`.",
			"create Redis server %s: the stack has no disks for its data", req.Name)
	case strings.HasPrefix(s.Deployment.Endpoint.Address, "198.19."):
		return kind.Refuse(http.StatusConflict, "Create the stack with a network in 198.18.0.0/16.",
			"services need the range 198.19.0.0/16, which is the stack's own network")
	}
	// A volume that no service uses may exist: somebody has restored a backup.
	if volume := redishost.Borrowed(s.Deployment.Services, req); volume != "" {
		return kind.Refuse(http.StatusConflict, "Use another name.", "a service of a Compose file uses the volume %s", volume)
	}
	return nil
}

// checkRoom refuses a new or changed server if the nodes have no room for it. all is the list that is about to be stored, so
// requests at the same time cannot get the same room.
func (s state) checkRoom(all *List, req api.RedisServer) error {
	target := s.Target()
	if all.AddTo(&target.StackFacts); capacity.Roomy(target) {
		return nil
	}
	target, current := s.Sorted()
	all.AddTo(&target.StackFacts)
	if why := capacity.NoRoom(target, current, req); why != "" {
		return &api.Error{Status: http.StatusConflict, Message: why, Hint: target.RoomHint()}
	}
	return nil
}

// discard marks a server as deleted.
func (all *List) discard(name string) error {
	i := all.index(name)
	if i < 0 {
		return noServer(name)
	}
	if one := all.All[i]; one.Instance != "" && !one.Deleted {
		old := newInstance(one.RedisServer, one.Instance)
		old.Status = mrredis.Deleted
		all.Gone = append(all.Gone[max(0, len(all.Gone)+1-maxDeleted):], old)
	}
	all.All[i].Deleted = true
	return nil
}

func noServer(name string) error {
	return kind.Refuse(http.StatusNotFound, "`devctl redis list` shows all.", "there is no Redis server %q", name)
}

// Resize sets the memory of a server, with the same checks as for a user's request.
func Resize(ctx context.Context, c kind.Controller, now kind.State, name string, memory int64) error {
	k := &keeper{Controller: c}
	s := stateOf(now)
	one, err := s.servers.find(name)
	if err != nil {
		return err
	}
	return k.updateServer(ctx, s, &one, api.RedisServerRequest{Name: name, Memory: memory})
}
