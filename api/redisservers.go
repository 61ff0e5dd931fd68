package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Ports of the endpoint that lead to Redis servers on request. No service from a Compose file may publish one.
const (
	FirstServerPort = 30000
	LastServerPort  = 31999
)

// EndOfBlock returns the last port that the proxies open together with a server's port. Only opening a block takes a reload.
func EndOfBlock(port int) int {
	const block = 100
	return port - port%block + block - 1
}

// Paths of the controller's API for Redis servers.
const (
	PathRedis     = "/v1/redis"      // POST or PUT RedisServerRequest, GET, GET ?name=NAME, DELETE ?name=NAME
	PathRedisList = "/v1/redis/list" // GET → list of RedisServerStatus, without passwords and their hashes
	PathRedisData = "/v1/redis/data" // GET ?name=NAME → its data, as a Redis file; POST (see RestoreServer) → nothing
)

// RedisServer is a Redis that somebody has requested. It has its own address and password, and is not part of the Redis
// Cluster.
type RedisServer struct {
	Name    string    `json:"name"`
	Port    int       `json:"port"`   // at the endpoint; it never changes
	Memory  int64     `json:"memory"` // maximum size of its data, in bytes
	Hash    string    `json:"hash"`   // SHA-256 of its password, which is random
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // when it is deleted
	// Connections is the maximum number of clients; 0 means Redis' own limit.
	Connections int  `json:"connections,omitempty"`
	Deleted     bool `json:"deleted,omitempty"` // it is gone when its data is
	Expired     bool `json:"expired,omitempty"` // it is deleted because of Expires
	Open        bool `json:"open,omitempty"`    // clients need no password
	// NoScripts means that clients can use neither Lua nor RESTORE. It never changes, because Redis replays its log
	// with their rights.
	NoScripts bool `json:"noScripts,omitempty"`
	// Durable means that each confirmed write is on the disk, and that it confirms none without a replica, if it has any.
	Durable bool   `json:"durable,omitempty"`
	Manager string `json:"manager,omitempty"` // SHA-256 of SecretServers
	// Instance is its name for the clients of mr-redis who requested it. It differs from the server's name.
	Instance string `json:"instance,omitempty"`
	// PerNode is how many of its copies may share a node; 0: any number.
	PerNode int `json:"perNode,omitempty"`
	// Restoring is the name of a backup of which it only has a part so far.
	Restoring string `json:"restoring,omitempty"`
	Engine    Engine `json:"engine,omitempty"`
	// Settings are from requests. ServiceSettings are from the services that name it, and come first.
	Settings        RedisSettings `json:"settings,omitzero"`
	ServiceSettings RedisSettings `json:"serviceSettings,omitzero"`
	// Full means that it has almost no free memory, and no key that it may evict.
	Full bool `json:"full,omitempty"`
	// Linked is set once the services that name it can connect.
	Linked bool `json:"linked,omitempty"`
	// Environment names the one with which it is deleted, if any.
	Environment string `json:"environment,omitempty"`
	// Single keeps a server that services name from getting a replica by itself, on a stack whose main nodes work.
	Single bool `json:"single,omitempty"`
	// Replicas is the wanted number of copies in addition to the first one. The fields below are only used if there are any.
	Replicas int    `json:"replicas,omitempty"`
	Group    string `json:"group,omitempty"`   // its name for the Sentinels; no other server ever had it
	Primary  int    `json:"primary,omitempty"` // number of the copy that most Sentinels last named; 0: none yet
}

// SavedServer is what a backup knows about a server, apart from its data.
type SavedServer struct {
	Name     string `json:"name"`
	Port     int    `json:"port"`
	Memory   int64  `json:"memory"`
	Replicas int    `json:"replicas,omitempty"`
	Durable  bool   `json:"durable,omitempty"`
	Instance string `json:"instance,omitempty"`
	PerNode  int    `json:"perNode,omitempty"`
	Engine   Engine `json:"engine,omitempty"`

	Settings RedisSettings `json:"settings,omitzero"`
}

// Saved returns the servers that belong into a backup: all but those that are deleted, or end by themselves.
func Saved(all []RedisServer) []SavedServer {
	var out []SavedServer
	for _, s := range all {
		if s.IsSaved() {
			out = append(out, SavedServer{
				Name: s.Name, Port: s.Port, Memory: s.Memory, Replicas: s.Replicas, Durable: s.Durable,
				Instance: s.Instance, PerNode: s.PerNode, Engine: s.Engine, Settings: s.Settings,
			})
		}
	}
	return out
}

// IsSaved reports whether its data belongs into backups.
func (s RedisServer) IsSaved() bool { return !s.Deleted && !s.FromPage() && s.Environment == "" }

// Copies returns how many copies the server has now. One that is the primary stays until another one is.
func (s RedisServer) Copies() int { return 1 + max(s.Replicas, s.Primary-1) }

// FromPage reports whether a visitor of the page got the server. Only these expire.
func (s RedisServer) FromPage() bool { return !s.Expires.IsZero() }

// TLSWith returns whether the server's clients may or must use TLS. The clients of the page and of mr-redis know no TLS, so their
// servers never require it.
func (s RedisServer) TLSWith(b BalancerSpec) string {
	if b.TLS == TLSRequired && !s.Open && !s.FromPage() {
		return TLSRequired
	}
	return TLSOptional
}

// Service returns the name of the server's service and volume. Names of services from Compose files have no underscore.
func (s RedisServer) Service() string { return s.Name + serverSuffix }

const serverSuffix = "_redis"

// CopyVolumes is a regular expression for all that CopyVolume can return.
const CopyVolumes = `[a-z0-9-]+` + serverSuffix + `(-[0-9]+)?`

var copyVolume = regexp.MustCompile("^" + CopyVolumes + "$")

// IsCopyVolume reports whether a volume has a name that CopyVolume can return.
func IsCopyVolume(name string) bool { return copyVolume.MatchString(name) }

// CopyVolume returns the name of the volume of one copy of a Redis server. The first copy is number 1.
func CopyVolume(service string, number int) string {
	if number == 1 {
		return service
	}
	return fmt.Sprintf("%s-%d", service, number)
}

// CopyOf returns the number of the copy that a volume belongs to, or 0 if it does not belong to the server.
func (s RedisServer) CopyOf(volume string) int {
	number, err := strconv.Atoi(strings.TrimPrefix(volume, s.Service()+"-"))
	switch {
	case volume == s.Service():
		return 1
	case err != nil || volume != CopyVolume(s.Service(), number):
		return 0
	}
	return number
}

// IsRedisServer reports whether a service is a Redis server on request.
func IsRedisServer(service string) bool { return strings.HasSuffix(service, serverSuffix) }

// ServerOf returns the name of the Redis server that has this service.
func ServerOf(service string) string { return strings.TrimSuffix(service, serverSuffix) }

// Sentinels is how many a stack has at most. Two of them can replace a primary after the loss of a node.
const Sentinels = 3

// PageSpec describes the web page on which anybody can get a Redis server, and the limits of these servers.
type PageSpec struct {
	Port        int   `json:"port"`        // at the endpoint
	Memory      int64 `json:"memory"`      // bytes
	Connections int   `json:"connections"` // to one server
	Seconds     int   `json:"seconds"`     // until a server is deleted
	PerCaller   int   `json:"perCaller"`   // servers of one address
	Total       int   `json:"total"`       // servers of all addresses
}

// RedisServerRequest is the body of POST and PUT /v1/redis. PUT does not change what is missing.
type RedisServerRequest struct {
	Name     string `json:"name"`
	Memory   int64  `json:"memory,omitempty"`   // bytes
	Replicas *int   `json:"replicas,omitempty"` // copies in addition to the first one
	Durable  bool   `json:"durable,omitempty"`  // only for POST
	Engine   Engine `json:"engine,omitempty"`   // a new server gets that of the stack

	Settings RedisSettings `json:"settings,omitzero"`
	// ID lets a controller recognize a POST that is repeated because its answer was lost. It is sent as ?request=ID.
	ID string `json:"-"`
}

// States of a Redis server.
const (
	ServerStarting = "starting"
	ServerRunning  = "running"
	ServerDeleting = "deleting"
)

// RedisServerStatus is the state of a Redis server on request.
type RedisServerStatus struct {
	RedisServer
	State   string `json:"state"`
	Node    string `json:"node,omitempty"`    // where it runs, or its primary
	Problem string `json:"problem,omitempty"` // why it or one of its replicas does not run
	// ProblemOn is the node of the member that Problem is about. Only ServersNeeding sets it.
	ProblemOn string `json:"problemOn,omitempty"`
	Password  string `json:"password,omitempty"` // only in the answer about one server
	Used      int64  `json:"used,omitempty"`     // bytes of its Memory; only in that answer too
	// ReplicaNodes are the nodes of its replicas.
	ReplicaNodes []string `json:"replicaNodes,omitempty"`
	TLS          string   `json:"tls,omitempty"` // see RedisServer.TLSWith
	// Awaits is set if all that is left to do is on these nodes, which no longer respond.
	Awaits []string `json:"awaits,omitempty"`
}

// CreateRedis requests a Redis server. It returns before the server runs.
func (c *Client) CreateRedis(ctx context.Context, req RedisServerRequest) (RedisServerStatus, error) {
	path := PathRedis + "?request=" + url.QueryEscape(cmp.Or(req.ID, rand.Text()))
	return c.ask[RedisServerStatus](ctx, "create Redis server "+req.Name, http.MethodPost, path, req)
}

// UpdateRedis changes the memory of a Redis server. It returns before the server has restarted.
func (c *Client) UpdateRedis(ctx context.Context, req RedisServerRequest) (RedisServerStatus, error) {
	return c.ask[RedisServerStatus](ctx, "update Redis server "+req.Name, http.MethodPut, PathRedis, req)
}

// RedisServers describes the Redis server with the given name, or all without their passwords if it is empty.
func (c *Client) RedisServers(ctx context.Context, name string) ([]RedisServerStatus, error) {
	path := PathRedis + "?name=" + url.QueryEscape(name)
	return c.ask[[]RedisServerStatus](ctx, "find the Redis servers", http.MethodGet, path, nil)
}

// ListRedis describes all Redis servers as a viewer may see them.
func (c *Client) ListRedis(ctx context.Context) ([]RedisServerStatus, error) {
	return c.ask[[]RedisServerStatus](ctx, "list the Redis servers", http.MethodGet, PathRedisList, nil)
}

// ServersNeeding returns the Redis servers that have a copy on the node, and another one that does not run or is not in sync.
func (c *Client) ServersNeeding(ctx context.Context, node string) ([]RedisServerStatus, error) {
	path := PathRedis + "?needing=" + url.QueryEscape(node)
	return c.ask[[]RedisServerStatus](ctx, "find the Redis servers that need "+node, http.MethodGet, path, nil)
}

// DeleteRedis starts the Drop of a Redis server. The server stays if its data cannot be saved.
func (c *Client) DeleteRedis(ctx context.Context, name string) error {
	return wrap("delete Redis server "+name, c.call(ctx, http.MethodDelete, PathRedis+"?name="+url.QueryEscape(name), struct{}{}, &struct{}{}))
}

// ServerData returns the data of a Redis server, like Shard.
func (c *Client) ServerData(ctx context.Context, name string) (io.ReadCloser, error) {
	return c.download(ctx, PathRedisData+"?name="+url.QueryEscape(name))
}

// RestoreServer restores the keys of a Redis server, which it creates if it does not exist. open is as for Keys. If it is nil, the
// controllers have the backup.
func (c *Client) RestoreServer(ctx context.Context, backup string, s SavedServer, open func() (io.ReadCloser, error)) error {
	return c.restoreServer(ctx, url.Values{"backup": {backup}}, s, open)
}

// RestoreOverServer is RestoreServer for a server that may have keys. Those of the backup replace them, and others stay.
// The controllers first save the present keys with a Drop.
func (c *Client) RestoreOverServer(ctx context.Context, backup string, s SavedServer, open func() (io.ReadCloser, error)) error {
	return c.restoreServer(ctx, url.Values{"backup": {backup}, "replace": {"true"}}, s, open)
}

// OverwriteServer is RestoreOverServer without the Drop.
func (c *Client) OverwriteServer(ctx context.Context, backup string, s SavedServer, open func() (io.ReadCloser, error)) error {
	return c.restoreServer(ctx, url.Values{"backup": {backup}, "replace": {"true"}, "save": {"false"}}, s, open)
}

func (c *Client) restoreServer(ctx context.Context, query url.Values, s SavedServer, open func() (io.ReadCloser, error)) error {
	text, _ := json.Marshal(s) // it is plain data
	query.Set("server", string(text))
	return wrap("restore Redis server "+s.Name, c.restoreFile(ctx, PathRedisData, query, open))
}
