package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"devctl/internal/base/lists"
)

// Paths for the backups of PostgreSQL servers.
const (
	PathPostgresRanges  = "/v1/postgres/ranges"  // GET ?name=NAME → []PostgresRange
	PathPostgresMark    = "/v1/postgres/mark"    // POST ?name=NAME → a time
	PathPostgresBase    = "/v1/postgres/base"    // GET ?name=NAME → a line of JSON and a tar file
	PathPostgresRestore = "/v1/postgres/restore" // POST a line of JSON and tar files → nothing
)

// PathPostgresUnlogged lists the tables whose rows are in no backup: GET ?name=NAME → []string.
const PathPostgresUnlogged = "/v1/postgres/unlogged"

// PostgresBackupsPort is where nodes with PostgreSQL take jobs from the controllers.
const PostgresBackupsPort = 32040

// ServicePostgresBackups is the service of the units that listen there.
const ServicePostgresBackups = "devctl/postgres-backups"

// PostgresRange is a time span in which each moment of a server can be restored.
type PostgresRange struct {
	Server  string    `json:"server"`
	Archive string    `json:"archive"` // each restore starts a new one
	KeyID   string    `json:"keyId"`   // of the key that encrypts it
	From    time.Time `json:"from"`
	Until   time.Time `json:"until"`
}

// Has reports whether t is in the range.
func (r PostgresRange) Has(t time.Time) bool { return !t.Before(r.From) && !t.After(r.Until) }

func (r PostgresRange) String() string { return ExactTime(r.From) + " to " + ExactTime(r.Until) }

// ExactTime formats a time as a restore accepts it.
func ExactTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// PostgresBackups is the state of the backups of one server.
type PostgresBackups struct {
	Server  string          `json:"server"`
	Archive string          `json:"archive"`          // the one that gets its changes
	Ranges  []PostgresRange `json:"ranges,omitempty"` // of all its archives, oldest first
	Off     bool            `json:"off,omitempty"`    // the stack has no place for backups
	// LastBase is the time of the latest base backup in Archive.
	LastBase time.Time `json:"lastBase,omitzero"`
	// Problem is why the archive has not worked for some time.
	Problem string `json:"problem,omitempty"`
}

// Latest returns the range that grows. It reports false before the archive's first base backup.
func (b PostgresBackups) Latest() (PostgresRange, bool) {
	for _, r := range slices.Backward(b.Ranges) {
		if r.Archive == b.Archive {
			return r, true
		}
	}
	return PostgresRange{}, false
}

// Summary says which times can be restored, and how old the end of the archive is.
func (b PostgresBackups) Summary(now time.Time) string {
	r, started := b.Latest()
	switch {
	case b.Off:
		return "none, because the stack has no bucket for backups"
	case b.Server == "":
		return "unknown, until the leading controller has read them"
	case !started:
		return "the first one is not complete yet"
	}
	return r.String() + ", archived " + max(now.Sub(r.Until), 0).Round(time.Second).String() + " ago"
}

// BackupsOfPostgres returns the state of a server's backups. It is empty until the leading controller has looked at them.
func (st Status) BackupsOfPostgres(server string) PostgresBackups {
	found, _ := lists.Find(st.PostgresBackups, func(b PostgresBackups) bool { return b.Server == server })
	return found
}

// PostgresRanges returns the times that can be restored, oldest first. The server may be deleted. "" stands for all servers.
func (c *Client) PostgresRanges(ctx context.Context, server string) (out []PostgresRange, err error) {
	err = c.call(ctx, http.MethodGet, PathPostgresRanges+"?name="+url.QueryEscape(server), nil, &out)
	return out, wrap("list the backups of PostgreSQL", err)
}

// UnloggedTables returns the tables of a server whose rows are in no backup, each as DATABASE/SCHEMA.TABLE.
func (c *Client) UnloggedTables(ctx context.Context, server string) ([]string, error) {
	path := PathPostgresUnlogged + "?name=" + url.QueryEscape(server)
	return c.ask[[]string](ctx, "list the unlogged tables", http.MethodGet, path, nil)
}

// MarkPostgres lets a server archive its commits now, and returns the time. Status shows when the archive has reached it.
func (c *Client) MarkPostgres(ctx context.Context, server string) (at time.Time, err error) {
	err = c.call(ctx, http.MethodPost, PathPostgresMark+"?name="+url.QueryEscape(server), struct{}{}, &at)
	return at, err
}

// PostgresBase takes a base backup of a server, and returns it.
func (c *Client) PostgresBase(ctx context.Context, server string) (io.ReadCloser, error) {
	return c.download(ctx, PathPostgresBase+"?name="+url.QueryEscape(server))
}

// RestorePostgres restores a server. open is as for Keys.
func (c *Client) RestorePostgres(ctx context.Context, open func() (io.ReadCloser, error)) error {
	return c.upload(ctx, PathPostgresRestore, open)
}
