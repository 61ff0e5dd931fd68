package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// PathDrops answers GET with the latest Drop of each subject. POST starts one for the whole stack.
const PathDrops = "/v1/drops"

// DropKind is the sort of data that a Drop deletes.
type DropKind string

// The kinds of drops. The controllers only close and save a whole stack, and `devctl destroy` deletes it.
const (
	DropRedis    DropKind = "redis"
	DropPostgres DropKind = "postgres"
	DropVolume   DropKind = "volume"
	DropStack    DropKind = "stack"
)

// DropSubject names the data of a Drop.
type DropSubject struct {
	Kind DropKind `json:"kind"`
	Name string   `json:"name,omitempty"` // empty for the stack
}

// WholeStack is the subject with all data.
var WholeStack = DropSubject{Kind: DropStack}

// Named returns the subject of this kind with a name.
func (k DropKind) Named(name string) DropSubject { return DropSubject{Kind: k, Name: name} }

// Title returns the words for the subject, such as "Redis server cache".
func (s DropSubject) Title() string {
	switch s.Kind {
	case DropRedis:
		return "Redis server " + s.Name
	case DropPostgres:
		return "PostgreSQL server " + s.Name
	case DropVolume:
		return "volume " + s.Name
	}
	return "the stack"
}

// DropStep is how far a Drop is.
type DropStep string

// The steps of a drop, in their order. Each one can lead to DropFailed, which lets the writers continue.
const (
	DropClosing   DropStep = "closing" // its writers stop
	DropSaving    DropStep = "saving"
	DropChecking  DropStep = "checking"
	DropDeleting  DropStep = "deleting"
	DropRestoring DropStep = "restoring" // instead of DropDeleting
	DropDone      DropStep = "done"
	DropFailed    DropStep = "failed"
)

// Drop is a deletion that loses no acknowledged write: the controllers stop the writers, save the data, check the saved
// copy, and only then delete the data.
type Drop struct {
	DropSubject
	Created time.Time `json:"created,omitzero"` // of the server; a later one may get its name
	Full    bool      `json:"full,omitempty"`   // the backup builds on no earlier one
	Begun   time.Time `json:"begun"`
	Step    DropStep  `json:"step"`
	Backup  string    `json:"backup,omitempty"`  // has the data; empty without data, and for a server with its own archive
	Problem string    `json:"problem,omitempty"` // why it has failed
	// Restore is set if a restore overwrites the data. Its request keeps moving Expires, after which the drop fails.
	Restore bool      `json:"restore,omitempty"`
	Expires time.Time `json:"expires,omitzero"`
	// Replaced is set for data that a restore replaces, or has replaced. Its backup has nothing else, and never counts
	// as the latest one.
	Replaced bool `json:"replaced,omitempty"`
	// Unused is set for a stack without backups whose services have never worked.
	Unused bool `json:"unused,omitempty"`
	// Reopening is set after a failure or a restore, until all databases are known to take writes again.
	Reopening bool `json:"reopening,omitempty"`
}

// Running reports whether the controllers still work on it.
func (d Drop) Running() bool { return d.Step != DropDone && d.Step != DropFailed }

// Closes reports whether it keeps clients from writing. A saved stack stays closed until it is destroyed.
func (d Drop) Closes() bool { return d.Running() || d.Step == DropDone && d.Kind == DropStack }

// AddTo adds the subjects that are closed.
func (b BackupStatus) AddTo(f *StackFacts) {
	for _, d := range b.Drops {
		if d.Closes() {
			f.Closed = append(f.Closed, d.DropSubject)
		}
	}
}

// IsClosed reports whether a Drop keeps clients away from a subject, or from the whole stack.
func (f StackFacts) IsClosed(subject DropSubject) bool {
	return slices.Contains(f.Closed, subject) || slices.Contains(f.Closed, WholeStack)
}

// DropRequest starts a Drop.
type DropRequest struct {
	DropSubject
	NoBackup bool // delete a server or a volume without saving it
	Full     bool // as in Drop; only for the stack
}

// Drop starts a drop and returns it. Drops shows its progress. That of a server is done at once if there is
// nothing to save.
func (c *Client) Drop(ctx context.Context, req DropRequest) (Drop, error) {
	query := url.Values{"name": {req.Name}}
	if req.NoBackup {
		query.Set("backup", "false")
	}
	if req.Full {
		query.Set("full", "true")
	}

	action := "delete " + req.Title()
	switch req.Kind {
	case DropRedis:
		return c.ask[Drop](ctx, action, http.MethodDelete, PathRedis+"?"+query.Encode(), struct{}{})
	case DropPostgres:
		return c.ask[Drop](ctx, action, http.MethodDelete, PathPostgres+"?"+query.Encode(), struct{}{})
	case DropVolume:
		return c.ask[Drop](ctx, action, http.MethodDelete, PathVolume+"?"+query.Encode(), struct{}{})
	}
	query.Set("kind", string(req.Kind))
	return c.ask[Drop](ctx, "close "+req.Title(), http.MethodPost, PathDrops+"?"+query.Encode(), struct{}{})
}

// Drops returns the drops that are running, and the latest ones that have ended.
func (c *Client) Drops(ctx context.Context) ([]Drop, error) {
	return c.ask[[]Drop](ctx, "list the deletions", http.MethodGet, PathDrops, nil)
}
