// Package kind defines what devctl must know about a kind of service that it deploys. It names no product.
package kind

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"devctl/api"
)

// Kind is a kind of service: what runs where, and what the controllers do for it. Any field may be missing, also in
// its parts. Hooks are asked about the units and services of all kinds, and return the zero value for those of others.
type Kind struct {
	// Units returns what runs where, in the order in which it should start. current are the assignments of all
	// services. What they have placed should stay where it is, even if its node does not respond.
	// It is pure, and gets sorted nodes and assignments.
	Units func(d api.Target, current []api.Assignment) []Unit
	// Keeper is called once by each controller.
	Keeper func(c Controller) Keeper

	Spec      Spec
	Admission Admission
	Rollout   Rollout
	Replicas  Replicas
	Access    Access
	Health    Health
	Agent     Agent
	Archives  func(d api.Deployment) []Archive
	Commands  []Command
}

// Password is a secret whose old value stays valid for a while. Without Former, the new value is only used once all copies of the
// data accept it.
type Password struct {
	Secret string
	Former string // the secret that contains the old value, or a random one
	Nodes  bool   // nodes use it, and need time to read the new value
	// Balancers is set if load balancers fail without it. The old value then stays while one of them does not respond.
	Balancers bool
}

// ErrRefused means that a running unit does not accept its new files.
var ErrRefused = errors.New("refused")

// Unit is a unit that a node should run. If it has a hash, it stays as it is.
type Unit struct {
	api.Assignment
	Image  string // reference of its image; empty if it has none
	Reason string // why it runs there
	// Essentials are the parts of its text that justify a restart. If they are set, other changes of the text wait for one
	// of them.
	Essentials []string
}

// View is what the controllers know.
type View struct {
	Deployment  api.Deployment // as it is written, with the services of environments
	Facts       api.StackFacts
	Assignments []api.Assignment
	Nodes
	Units   Units
	Holders []string // the nodes that have the endpoint's address
	Values  Values
}

// Nodes are the nodes that send heartbeats.
type Nodes []api.NodeRecord

// Node returns the record of a node that sends heartbeats.
func (all Nodes) Node(name string) (record api.NodeRecord, live bool) {
	for _, n := range all {
		if n.Name == name {
			return n, true
		}
	}
	return api.NodeRecord{}, false
}

// Live reports whether a node sends heartbeats.
func (all Nodes) Live(name string) bool {
	_, live := all.Node(name)
	return live
}

// Units are the states of units by live node, then by name. A missing unit is unknown, which is not the same as down.
type Units map[string]map[string]api.UnitStatus

// Done reports whether the current version of the assignment runs and is ready.
func (all Units) Done(a api.Assignment) bool {
	u := all[a.Node][a.Unit]
	return u.Ready() && u.Hash == a.Hash
}

// Status is the state of a service.
type Status struct {
	Conditions api.Conditions
	Lagging    []string // services whose copies are not all in sync, so none of them may change
	Pinned     []string // units that must not restart yet, because their clients do not wait
	Emptied    []string // services whose surplus parts hold no data any longer, so all their copies may end
	Unsaved    []string // nodes whose copies of the data may not be on their disks
	Lines      []Line
	Rows       []api.KindStatus   // for `devctl status`
	Details    []Part[api.Status] // fill the kind's own fields in the status of the stack
}

// Add adds conditions.
func (s *Status) Add(more ...api.Condition) { s.Conditions = append(s.Conditions, more...) }

// Merge appends the status of another kind.
func (s *Status) Merge(other Status) {
	s.Add(other.Conditions...)
	s.Lagging = append(s.Lagging, other.Lagging...)
	s.Pinned = append(s.Pinned, other.Pinned...)
	s.Emptied = append(s.Emptied, other.Emptied...)
	s.Unsaved = append(s.Unsaved, other.Unsaved...)
	s.Lines = append(s.Lines, other.Lines...)
	s.Rows = append(s.Rows, other.Rows...)
	s.Details = append(s.Details, other.Details...)
}

// AddTo adds the rows and the details to the status of the stack.
func (s Status) AddTo(st *api.Status) {
	st.Kinds = append(st.Kinds, s.Rows...)
	for _, detail := range s.Details {
		detail.AddTo(st)
	}
}

// Line becomes an event when its message changes. An empty message means that the last one may still be true.
type Line struct {
	About string // identifies the line in the stack
	api.Event
}

// Levels of events. The first message of a line is never a warning: something must have worked before.
const (
	Info    = "info"
	Warning = "warning"
	Error   = "error"
)

// Group returns the nodes of a role, in their order.
func Group(nodes []api.Identity, role api.Role) []api.Identity {
	return slices.DeleteFunc(slices.Clone(nodes), func(n api.Identity) bool { return !n.Has(role) })
}

// HasNode reports whether one of the nodes has this name.
func HasNode(nodes []api.Identity, name string) bool {
	return slices.ContainsFunc(nodes, func(n api.Identity) bool { return n.Name == name })
}

// Node is what Agent.Run can use on its node.
type Node struct {
	api.Identity
	Platform api.Platform
	Log      *slog.Logger
	Secret   func(ctx context.Context, name string) (string, error)
	// Assigned returns what runs on the node, except instances. This works without etcd, and sets only Unit, Shard and Endpoint.
	Assigned func() []api.Assignment
	// Records and Placement call changed at the start and after changes, until ctx ends. Only workers may read both.
	Records   func(ctx context.Context, changed func([]api.NodeRecord)) error
	Placement func(ctx context.Context, changed func(*api.Placement)) error
	// FollowSecrets lets units get changed secrets with a prefix at once, until ctx ends. Others take half a minute.
	FollowSecrets func(ctx context.Context, prefix string) error
	// Reload lets a unit read its files again.
	Reload func(ctx context.Context, unit string) error
	// Launch runs a program in a unit of its own, with all rights. It does nothing while that unit runs.
	Launch func(ctx context.Context, unit string, argv ...string) error
	// Pace returns the time until the next check.
	Pace func() time.Duration
	// Report replaces the last report.
	Report func(Report)
}

// Report is the state of a service on a node.
type Report struct {
	Fill  func(*api.NodeRecord) // adds the state to a heartbeat
	News  bool                  // others wait for it, so the next heartbeat comes at once
	Moves bool                  // it will soon change, so the next check comes earlier
}

// Crowded reports whether 90% or more of the connections that a server accepts are in use.
func Crowded(open, limit int) bool { return limit > 0 && open*10 >= limit*9 }

// Bit returns 1 for true, to count or to rank nodes.
func Bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Best returns the first item with the lowest rank. Earlier numbers of a rank count more. There must be an item.
func Best[T any, N cmp.Ordered](items []T, rank func(T) []N) T {
	return slices.MinFunc(items, func(a, b T) int { return slices.Compare(rank(a), rank(b)) })
}
