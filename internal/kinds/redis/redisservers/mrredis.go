package redisservers

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
	"devctl/internal/redis/mrredis"
)

const (
	// maxDeleted is how many names of deleted instances the stack remembers for the clients of mr-redis.
	maxDeleted = 1000
	// numbersTimeout is how long a Redis may take to say how busy it is. Without an answer, clients get zeros.
	numbersTimeout = time.Second
	// readers is how many of them are asked at once.
	readers = 16
)

// instances are the Redis servers that clients of mr-redis have requested. These clients choose the name, and have no password.
type instances struct{ *keeper }

func (i instances) On(ctx context.Context) (bool, error) {
	s, err := look(ctx, i.Controller)
	return err == nil && s.Deployment != nil && s.Deployment.MrRedis > 0, err
}

// instance returns the server that a client knows by this name, unless it is deleted.
func (all List) instance(name string) (server, bool) {
	return lists.Find(all.All, func(one server) bool { return one.Instance == name && !one.Deleted })
}

// resolve returns the name of the server that a user means: its own, or else the one that a client of mr-redis gave it.
func (all List) resolve(name string) string {
	one, found := all.instance(name)
	if name == "" || !found || all.index(name) >= 0 {
		return name
	}
	return one.Name
}

func (i instances) Find(ctx context.Context, name string) (*mrredis.Instance, error) {
	s, err := look(ctx, i.Controller)
	if err != nil {
		return nil, err
	}
	if one, found := s.servers.instance(name); found {
		return new(i.describe(ctx, s, one)), nil
	}
	if at := slices.IndexFunc(s.servers.Gone, func(old mrredis.Instance) bool { return old.Name == name }); at >= 0 {
		return &s.servers.Gone[at], nil
	}
	return nil, nil
}

func (i instances) All(ctx context.Context) ([]mrredis.Instance, error) {
	s, err := look(ctx, i.Controller)
	if err != nil {
		return nil, err
	}
	running := slices.DeleteFunc(slices.Clone(s.servers.All), func(one server) bool {
		return one.Instance == "" || !s.serves(one.RedisServer)
	})
	return askAll(running, readers, func(one server) mrredis.Instance { return i.describe(ctx, s, one) }), nil
}

// serves reports whether a server's primary runs. It may not have the last change yet: for the clients, only a new server is CREATING.
func (s state) serves(one api.RedisServer) bool {
	return !one.Deleted && slices.ContainsFunc(s.assigned(one), func(a api.Assignment) bool {
		return a.Instance.Number == max(1, one.Primary) && s.Units[a.Node][a.Unit].Ready()
	})
}

// describe returns a server as the clients know it. It asks each of its copies how busy it is.
func (i instances) describe(ctx context.Context, s state, one server) mrredis.Instance {
	out := newInstance(one.RedisServer, one.Instance)
	out.Reason = s.serverStatus(one.RedisServer).Problem
	if !s.serves(one.RedisServer) {
		return out
	}
	out.Status = mrredis.Running
	copies := s.copies(one.RedisServer)
	for _, number := range slices.Sorted(maps.Keys(copies)) {
		if found := numbers(ctx, copies[number], out.Capacity); number == max(1, one.Primary) {
			out.Master = found
		} else {
			out.Slaves = append(out.Slaves, found)
		}
	}
	out.Master.IP = s.Deployment.Endpoint.ForClients()
	out.Master.Port = strconv.Itoa(one.Port)
	return out
}

// newInstance returns an instance that does not run yet.
func newInstance(s api.RedisServer, name string) mrredis.Instance {
	out := mrredis.Instance{Name: name, Type: "S", Status: mrredis.Creating, Capacity: int(s.Memory >> 20), Slaves: []mrredis.Server{}}
	if s.Replicas > 0 {
		out.Type = "MS"
	}
	out.Master.MemoryCapacity = out.Capacity
	return out
}

// numbers describes the copy at an address (host:port).
func numbers(ctx context.Context, address string, capacity int) mrredis.Server {
	s := mrredis.Server{MemoryCapacity: capacity}
	s.IP, s.Port, _ = strings.Cut(address, ":")
	ctx, cancel := context.WithTimeout(ctx, numbersTimeout)
	defer cancel()
	info, err := redis.Info(ctx, address, redis.Credentials{User: "default"})
	if err != nil {
		return s
	}
	number := func(field string) int { return int(info.Number(field)) }
	s.MemoryUsed = number("used_memory")
	s.Uptime = number("uptime_in_seconds")
	s.ClientsConnected = number("connected_clients")
	s.LastSyncedToMaster = max(0, number("master_last_io_seconds_ago"))
	return s
}

func (i instances) Create(ctx context.Context, name string, megabytes, replicas, perNode int) (again bool, err error) {
	if !instanceName(name) {
		return false, errors.New("use a name of up to 100 characters, without spaces")
	}
	s, err := look(ctx, i.Controller)
	if err != nil {
		return false, err
	}
	if _, found := s.servers.instance(name); found {
		return false, mrredis.ErrExists
	}
	// The name of the Redis server must fit devctl's rules, and the old server of the same name may still be deleted.
	one := newServer(api.RedisServerRequest{Name: "mr-" + strings.ToLower(rand.Text()[:10])}, s.Time)
	one.Instance = name
	one.Open = true
	one.PerNode = perNode
	err = i.storeServer(ctx, s, &one, api.RedisServerRequest{Memory: int64(megabytes) << 20, Replicas: &replicas}, func(all *List, one *server) error {
		if _, found := all.instance(name); found {
			return mrredis.ErrExists
		}
		before := len(all.Gone)
		all.Gone = slices.DeleteFunc(all.Gone, func(old mrredis.Instance) bool { return old.Name == name })
		again = len(all.Gone) < before
		return all.add(one)
	})
	return again, err
}

// instanceName reports whether clients of mr-redis may use a name. The project's older version also took names like "null".
func instanceName(name string) bool {
	odd := func(r rune) bool { return r <= ' ' || r == 0x7f }
	return name != "" && name != "null" && name != "undefined" && len(name) <= 100 && utf8.ValidString(name) && strings.IndexFunc(name, odd) < 0
}

func (i instances) Delete(ctx context.Context, name string) error {
	return i.changeServers(ctx, func(all *List) error {
		one, found := all.instance(name)
		if !found {
			return nil // another request was faster
		}
		return all.discard(one.Name)
	})
}

func (i instances) Resize(ctx context.Context, name string, megabytes int) error {
	if megabytes == 0 { // in a request, this would keep the size
		return errors.New("0 bytes are too little memory")
	}
	return i.change(ctx, name, api.RedisServerRequest{Memory: int64(megabytes) << 20})
}

func (i instances) Replicate(ctx context.Context, name string, replicas int) error {
	return i.change(ctx, name, api.RedisServerRequest{Replicas: &replicas})
}

func (i instances) change(ctx context.Context, name string, req api.RedisServerRequest) error {
	s, err := look(ctx, i.Controller)
	if err != nil {
		return err
	}
	one, found := s.servers.instance(name)
	if !found {
		return noServer(name)
	}
	return i.updateServer(ctx, s, &one, req)
}
