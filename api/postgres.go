package api

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/lists"
)

// MaxPostgresServers is how many PostgreSQL servers a stack can have. Their copies share what a node may send to etcd.
const MaxPostgresServers = 10

// Ports of the endpoint that lead to PostgreSQL servers.
const (
	FirstPostgresPort = 32000
	LastPostgresPort  = FirstPostgresPort + MaxPostgresServers - 1
)

// Paths of the controller's API for PostgreSQL servers.
const (
	PathPostgres         = "/v1/postgres"          // POST or PUT PostgresRequest → PostgresAccess, GET ?name=NAME → the same, DELETE ?name=NAME
	PathPostgresPrimary  = "/v1/postgres/primary"  // PUT SwitchoverRequest → nothing
	PathPostgresPassword = "/v1/postgres/password" // POST ?name=NAME → PostgresAccess

	PathPostgresPromotion = "/v1/postgres/promotion" // GET ?name=NAME → PostgresPromotion, POST SwitchoverRequest → nothing
)

// PostgresServer is a PostgreSQL with one address, and with copies on several nodes. It contains no secrets.
type PostgresServer struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`      // no earlier server of this name had it
	Port    int       `json:"port"`    // at the endpoint; it never changes
	Version int       `json:"version"` // the major version that wrote its data
	Memory  int64     `json:"memory"`  // of each copy, in bytes
	Created time.Time `json:"created"`
	// Replicas is the wanted number of copies in addition to the primary. With Grows, it rises to two as the stack gets more nodes.
	Replicas int  `json:"replicas"`
	Grows    bool `json:"grows,omitempty"`
	// Async means that commits do not wait for a replica. A failover may then lose the last ones.
	Async bool `json:"async,omitempty"`
	// Settings are the parameters of PostgreSQL that users have set, by their names in lower case.
	Settings map[string]string `json:"settings,omitempty"`
	// Restored is set from a restore until a replica has the data.
	Restored bool `json:"restored,omitempty"`
	// Archive names one life of the data. A restore starts another one. See also NoArchive.
	Archive string `json:"archive"`
	// Founder is the number of the only copy that may create empty data. It is 0 once the server has data.
	Founder   int                `json:"founder,omitempty"`
	Databases []PostgresDatabase `json:"databases"` // the first one is named like the server
	Copies    []PostgresCopy     `json:"copies"`
	Deleted   bool               `json:"deleted,omitempty"` // it is gone when its data is
}

// PostgresDatabase is a database, and the user of the same name who owns it.
type PostgresDatabase struct {
	Name    string `json:"name"`
	Archive string `json:"archive,omitempty"` // of the server, when both were created there
	// PasswordID changes each time that the password is replaced.
	PasswordID string `json:"passwordId,omitempty"`
}

// PostgresCopy is a copy of a server's data. A node has at most one.
type PostgresCopy struct {
	Number int    `json:"number"`
	Node   string `json:"node"`
	Zone   string `json:"zone"`
	State  string `json:"state"`
	// DiskFull is set while the disk with its data is full.
	DiskFull bool `json:"diskFull,omitempty"`
}

// States of a PostgresCopy.
const (
	CopyPrimary = "primary"
	CopyReplica = "replica" // in sync, so it can take over
	CopySyncing = "syncing" // it starts, or catches up
	CopyDown    = "down"
)

// InSync reports whether the copy is the primary, or can take over.
func (c PostgresCopy) InSync() bool { return c.State == CopyPrimary || c.State == CopyReplica }

const postgresSuffix = "_postgres"

// Service returns the name of the server's service. Names of services from Compose files have no underscore.
func (s PostgresServer) Service() string { return s.Name + postgresSuffix }

// IsPostgres reports whether a service is a PostgreSQL server, or deletes one of its volumes.
func IsPostgres(service string) bool { return strings.Contains(service, postgresSuffix) }

// Volume returns the name of a copy's volume.
func (s PostgresServer) Volume(number int) string {
	return fmt.Sprintf("%s-%s-%d", s.Service(), s.ID, number)
}

// CopyOf returns the number of the copy that a volume belongs to, or 0 if it does not belong to the server.
func (s PostgresServer) CopyOf(volume string) int {
	number, _ := strconv.Atoi(volume[strings.LastIndex(volume, "-")+1:]) // with an error, the names differ
	if volume != s.Volume(number) {
		return 0
	}
	return number
}

// Owns reports whether a volume belongs to the server.
func (s PostgresServer) Owns(volume string) bool { return s.CopyOf(volume) > 0 }

// Copy returns the copy with this number.
func (s PostgresServer) Copy(number int) (PostgresCopy, bool) {
	return lists.Find(s.Copies, func(c PostgresCopy) bool { return c.Number == number })
}

// CopyOn returns the copy on a node.
func (s PostgresServer) CopyOn(node string) (PostgresCopy, bool) {
	return lists.Find(s.Copies, func(c PostgresCopy) bool { return c.Node == node })
}

// Primary returns the copy that takes writes.
func (s PostgresServer) Primary() (PostgresCopy, bool) {
	return lists.Find(s.Copies, func(c PostgresCopy) bool { return c.State == CopyPrimary })
}

// HasDatabase reports whether a database and its user exist in the server's data.
func (s PostgresServer) HasDatabase(name string) bool {
	db := s.Database(name)
	return db.Name != "" && db.Archive == s.Archive
}

// Database returns the database with this name, or the zero value.
func (s PostgresServer) Database(name string) PostgresDatabase {
	found, _ := lists.Find(s.Databases, func(db PostgresDatabase) bool { return db.Name == name })
	return found
}

// Problem says what the server lacks, or returns "".
func (s PostgresServer) Problem() string {
	if _, found := s.Primary(); !found && s.Founder > 0 {
		return "it starts for the first time"
	} else if !found {
		return "it has no primary"
	}
	if c, found := lists.Find(s.Copies, func(c PostgresCopy) bool { return !c.InSync() }); found {
		return fmt.Sprintf("its member on %s is %s", c.Node, c.State)
	}
	if len(s.Copies) != 1+s.Replicas {
		return fmt.Sprintf("it has %d members, and should have %d", len(s.Copies), 1+s.Replicas)
	}
	for _, db := range s.Databases {
		if !s.HasDatabase(db.Name) {
			return "its database " + db.Name + " is not ready yet"
		}
	}
	return ""
}

// URL returns what clients need to reach a database. endpoint is the stack's address. The password needs no escaping.
func (s PostgresServer) URL(endpoint, database, password string) string {
	return fmt.Sprintf("postgresql://%s:%s@%s/%[1]s?sslmode=require", database, password, net.JoinHostPort(endpoint, strconv.Itoa(s.Port)))
}

// SplitPostgres returns the server and the database in SERVER/DATABASE. A server alone means the database of the same name.
func SplitPostgres(name string) (server, database string) {
	server, database, both := strings.Cut(name, "/")
	if !both {
		database = server
	}
	return server, database
}

var (
	// A server's name is a part of the names of containers and volumes.
	postgresServerName = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$`)
	postgresDatabase   = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,39}$`)
	postgresReserved   = regexp.MustCompile(`^(postgres|template[01]|public|none|pg_.*)$`)
)

// CheckPostgres refuses a SERVER or SERVER/DATABASE with a name that devctl does not accept.
func CheckPostgres(name string) error {
	server, database := SplitPostgres(name)
	switch {
	case !postgresServerName.MatchString(server):
		return fmt.Errorf("%.80q is not a name for a PostgreSQL server: use up to 40 lowercase letters, digits and hyphens, "+
			"start with a letter, and do not end with a hyphen", server)
	case !postgresDatabase.MatchString(database):
		return fmt.Errorf("%.80q is not a name for a database: use up to 40 lowercase letters, digits, hyphens and underscores, and start with a letter", database)
	}
	for _, own := range []string{server, database} {
		if postgresReserved.MatchString(own) {
			return fmt.Errorf("PostgreSQL reserves the name %q: use another one, for example app", own)
		}
	}
	return nil
}

// PostgresRequest is the body of POST and PUT /v1/postgres. PUT does not change what is missing.
type PostgresRequest struct {
	Name     string `json:"name"`
	Memory   int64  `json:"memory,omitempty"` // bytes
	Replicas *int   `json:"replicas,omitempty"`
	Async    *bool  `json:"async,omitempty"`
	Version  int    `json:"version,omitempty"`
	// Settings are only for PUT, because the running server checks them.
	Settings *PostgresSettings `json:"settings,omitempty"`
}

// PostgresSettings changes parameters of PostgreSQL. Their names are in lower case.
type PostgresSettings struct {
	Set   map[string]string `json:"set,omitempty"`
	Reset []string          `json:"reset,omitempty"` // these get their defaults
}

// PostgresAccess is a server, and the login to one of its databases.
type PostgresAccess struct {
	PostgresServer
	Database string `json:"database"`
	Password string `json:"password"`
	// Applied is set if all copies run with the server's settings.
	Applied bool `json:"applied"`
	// Awaits is set if all that is left to do is on these nodes, which no longer respond.
	Awaits []string `json:"awaits,omitempty"`
}

// PostgresPromotion describes the best copy of a server that has no primary.
type PostgresPromotion struct {
	Node string `json:"node"`
	// LastCommit is the time of the last commit that the copy has replayed since its start, if any.
	LastCommit time.Time `json:"lastCommit,omitzero"`
	// Missing are the nodes whose copies do not run. These may have later commits.
	Missing []string `json:"missing,omitempty"`
}

// SwitchoverRequest is the body of PUT /v1/postgres/primary and POST /v1/postgres/promotion.
type SwitchoverRequest struct {
	Name string `json:"name"`
	Node string `json:"node"` // of the new primary
}

// CreatePostgres requests a PostgreSQL server. It returns before the server runs.
func (c *Client) CreatePostgres(ctx context.Context, req PostgresRequest) (PostgresAccess, error) {
	path := PathPostgres + "?request=" + rand.Text() // a controller recognizes a repeated request
	return c.ask[PostgresAccess](ctx, "create PostgreSQL server", http.MethodPost, path, req)
}

// UpdatePostgres changes a PostgreSQL server. It returns before the copies have changed.
func (c *Client) UpdatePostgres(ctx context.Context, req PostgresRequest) (PostgresAccess, error) {
	return c.ask[PostgresAccess](ctx, "update PostgreSQL server", http.MethodPut, PathPostgres, req)
}

// Postgres describes a SERVER or a SERVER/DATABASE. Status lists all servers.
func (c *Client) Postgres(ctx context.Context, name string) (PostgresAccess, error) {
	path := PathPostgres + "?name=" + url.QueryEscape(name)
	return c.ask[PostgresAccess](ctx, "find PostgreSQL server", http.MethodGet, path, nil)
}

// RotatePostgres replaces the password of a SERVER or a SERVER/DATABASE. It returns before the new one works.
func (c *Client) RotatePostgres(ctx context.Context, name string) (PostgresAccess, error) {
	path := PathPostgresPassword + "?name=" + url.QueryEscape(name)
	return c.ask[PostgresAccess](ctx, "replace the password", http.MethodPost, path, struct{}{})
}

// Switchover asks a replica to become the primary. It returns before that has happened.
func (c *Client) Switchover(ctx context.Context, req SwitchoverRequest) error {
	return wrap("switch the primary", c.call(ctx, http.MethodPut, PathPostgresPrimary, req, &struct{}{}))
}

// PlanPromotion returns the copy that Promote would make the primary. It changes nothing.
func (c *Client) PlanPromotion(ctx context.Context, name string) (PostgresPromotion, error) {
	path := PathPostgresPromotion + "?name=" + url.QueryEscape(name)
	return c.ask[PostgresPromotion](ctx, "find a member to promote", http.MethodGet, path, nil)
}

// Promote gives a server without a primary a new one, which may lack commits. It returns before that has happened.
func (c *Client) Promote(ctx context.Context, req SwitchoverRequest) error {
	return wrap("promote a member", c.call(ctx, http.MethodPost, PathPostgresPromotion, req, &struct{}{}))
}

// DeletePostgres starts the Drop of a PostgreSQL server. The server stays if its data cannot be saved.
func (c *Client) DeletePostgres(ctx context.Context, name string) error {
	return wrap("delete PostgreSQL server", c.call(ctx, http.MethodDelete, PathPostgres+"?name="+url.QueryEscape(name), struct{}{}, &struct{}{}))
}
