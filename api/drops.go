package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"devctl/internal/base/lists"
)

// PathDrops answers GET with the latest Drop of each subject. POST starts one for the whole stack.
const PathDrops = "/v1/drops"

// DropKind is the sort of data that a Drop is about.
type DropKind string

// The kinds of drops. The controllers only close and save a whole stack, and `devctl destroy` deletes it.
const (
	DropRedis    DropKind = "redis"
	DropCluster  DropKind = "redis-cluster"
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
	case DropCluster:
		return "the Redis Cluster"
	case DropPostgres:
		return "PostgreSQL server " + s.Name
	case DropVolume:
		return "volume " + s.Name
	}
	return "the stack"
}

// DropStep is how far a Drop is.
type DropStep string

// The steps of drops. Each one can lead to DropFailed, which lets the writers continue.
const (
	DropWaiting   DropStep = "waiting"   // for another operation
	DropPreparing DropStep = "preparing" // nothing is closed yet
	DropClosing   DropStep = "closing"   // its writers stop
	DropSaving    DropStep = "saving"
	DropChecking  DropStep = "checking"
	DropCopying   DropStep = "copying" // to another node

	DropDeleting  DropStep = "deleting"
	DropRestoring DropStep = "restoring" // its holder writes
	DropSwitching DropStep = "switching" // the volumes get their new node

	DropUndoing     DropStep = "undoing"     // half-replaced data comes back from its backup
	DropInterrupted DropStep = "interrupted" // that is not possible now, so the data stays closed

	DropDone   DropStep = "done"
	DropFailed DropStep = "failed"
)

// Drop is the record of an operation that closes data to its writers, so that it loses no acknowledged write. The controllers
// stop the writers, save or copy the data, and only then delete, replace or move it.
type Drop struct {
	DropSubject
	// Action is empty for a deletion and for a restore. See Does.
	Action   Activity  `json:"action,omitempty"`
	Holder   string    `json:"holder,omitempty"` // as in an Operation
	Created  time.Time `json:"created,omitzero"` // of the server; a later one may get its name
	Full     bool      `json:"full,omitempty"`   // the backup builds on no earlier one
	NoBackup bool      `json:"noBackup,omitempty"`
	Begun    time.Time `json:"begun"`
	Step     DropStep  `json:"step"`
	Backup   string    `json:"backup,omitempty"`  // has the data; empty without data, and for a server with its own archive
	Problem  string    `json:"problem,omitempty"` // why it has failed
	// FailedAt is the step that has failed.
	FailedAt DropStep `json:"failedAt,omitempty"`
	// Restore is set if the data is not deleted.
	Restore bool `json:"restore,omitempty"`
	// From names the backup that a restore reads.
	From string `json:"from,omitempty"`
	// Expires is set if a request writes the data. It keeps moving this time, after which the drop fails.
	Expires time.Time `json:"expires,omitzero"`
	// Between is set while that request has ended, and another one brings more files.
	Between bool `json:"between,omitempty"`
	// Partial is set while the data may be half replaced.
	Partial bool `json:"partial,omitempty"`
	// Group is set if several volumes may go together.
	Group *VolumeGroup `json:"group,omitempty"`
	// Replaced is set if the backup has nothing else. It then never counts as the latest one.
	Replaced bool `json:"replaced,omitempty"`
	// Unused is set for a stack without backups whose services have never worked.
	Unused bool `json:"unused,omitempty"`
	// Reopening is set after its end, until all databases are known to take writes again, and a move has left no copy.
	Reopening bool `json:"reopening,omitempty"`
}

// VolumeGroup is the volumes of a Drop. The other fields are for a move.
type VolumeGroup struct {
	Names []string `json:"names"`
	From  string   `json:"from,omitempty"`
	To    string   `json:"to,omitempty"`
	// Claimed means that all files under these names on both nodes belong to the move.
	Claimed bool `json:"claimed,omitempty"`
}

// Does returns its action.
func (d Drop) Does() Activity {
	switch {
	case d.Action != "":
		return d.Action
	case d.Restore:
		return ActivityRestore
	}
	return ActivityDeletion
}

// Subjects returns all data that it closes.
func (d Drop) Subjects() []DropSubject {
	if d.Group == nil {
		return []DropSubject{d.DropSubject}
	}
	return lists.Map(d.Group.Names, DropVolume.Named)
}

// Covers reports whether some data is among its subjects.
func (d Drop) Covers(subject DropSubject) bool {
	return StackFacts{Closed: d.Subjects()}.IsClosed(subject)
}

// Running reports whether it has not ended.
func (d Drop) Running() bool { return d.Step != DropDone && d.Step != DropFailed }

// Closes reports whether it keeps clients from writing. A saved stack stays closed until it is destroyed.
func (d Drop) Closes() bool {
	return d.Running() && d.Step != DropWaiting && d.Step != DropPreparing || d.Step == DropDone && d.Kind == DropStack
}

// again returns the command that repeats a restore or an import.
func (d Drop) again() string {
	switch {
	case d.Action == ActivityImport:
		return "`devctl redis import " + cmp.Or(d.Name, "--cluster") + " SOURCE`"
	case d.Kind == DropCluster:
		return "`devctl backup restore " + d.From + " --cluster`"
	}
	return fmt.Sprintf("`devctl backup restore %s --%s %s`", d.From, d.Kind, d.Name)
}

// AddTo adds the subjects that are closed.
func (b BackupStatus) AddTo(f *StackFacts) {
	for _, d := range b.Drops {
		if d.Closes() {
			f.Closed = append(f.Closed, d.Subjects()...)
		}
	}
}

// CheckWhole fails while some data may be half replaced. No backup may have it.
func (b BackupStatus) CheckWhole(subject DropSubject) error {
	if d, found := lists.Find(b.Drops, func(d Drop) bool { return d.DropSubject == subject && d.Partial }); found {
		return fmt.Errorf("it is half replaced by an unfinished %s", d.Does())
	}
	return nil
}

// ClosesVolume reports whether a Drop keeps all services away from one of the volumes.
func (f StackFacts) ClosesVolume(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(f.Closed, DropVolume.Named(name)) })
}

// IsClosed reports whether a Drop keeps clients away from a subject, or from the whole stack.
func (f StackFacts) IsClosed(subject DropSubject) bool {
	return slices.Contains(f.Closed, subject) || slices.Contains(f.Closed, WholeStack)
}

// NoArchive is the archive of a PostgreSQL server that a restore has created, until it has its data.
const NoArchive = "0"

// Fillings returns the unfinished restores into new or empty servers. They replace nothing, so a mark on the server is their record.
func (f StackFacts) Fillings() (all []Operation) {
	add := func(subject DropSubject, next string) {
		all = append(all, Operation{
			Action: ActivityRestore, Subject: subject.Title(), Step: string(DropRestoring),
			Next: fmt.Sprintf("if it has stopped, %s finishes it, and `devctl %s delete %s` cancels it", next, subject.Kind, subject.Name),
		})
	}

	for _, s := range f.Servers {
		if s.Restoring != "" && !s.Deleted {
			add(DropRedis.Named(s.Name), Drop{DropSubject: DropRedis.Named(s.Name), From: s.Restoring}.again())
		}
	}
	for _, s := range f.Postgres {
		if s.Archive == NoArchive && !s.Deleted {
			add(DropPostgres.Named(s.Name), "the same command")
		}
	}
	return all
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
