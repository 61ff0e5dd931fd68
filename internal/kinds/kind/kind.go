// Package kind defines what devctl must know about a kind of service that it deploys. Each kind has a folder next to this one.
package kind

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/base/metric"
)

// Kind is a kind of service. Any field may be missing. All functions except Adapt, Attend, Measure, Renew, Keeper and Commands are pure.
// Units, Obstacles and Status get sorted nodes and assignments.
type Kind struct {
	// Settings are its keys in the spec, each mapping before its content. Value reads them from a deployment.
	Settings []Setting
	// Images, Ports, Listeners and Archives return what the kind needs in a stack. They are also asked before there are machines,
	// so d may lack nodes, images and services.
	Images    func(d api.Deployment) []Image
	Ports     func(d api.Deployment) []Port
	Listeners func(d api.Deployment) []api.Listener
	Archives  func(d api.Deployment) []Archive
	// Rights returns what a node may do in etcd, besides reading Secrets. assigned are its own assignments.
	Rights func(role api.Role, assigned []api.Assignment) []Right
	// Role is the role of the nodes that may read Secrets and run Attend.
	Role    api.Role
	Secrets []string
	// Passwords are the secrets that are replaced while clients use them.
	Passwords []Password
	// Units returns what runs where, in the order in which it should start. current are the assignments of all services. What
	// they have placed should stay where it is, even if its node does not respond.
	Units func(d api.Deployment, current []api.Assignment) []Unit
	// Obstacles returns why d cannot be deployed without losing data, one sentence each.
	Obstacles func(d api.Deployment, current []api.Assignment) []string
	// Supports refuses a change of the deployment for which a node is too old.
	Supports func(before, after api.Deployment, nodes Nodes) error
	// RollBack returns the services of an earlier deployment, with what must stay as it is now.
	RollBack func(earlier, now []api.Service) []api.Service
	// Rollout returns how a service changes. It returns the zero value for the services of other kinds.
	Rollout func(service string) Rollout
	// Part returns of which part of its service's data a unit is a copy, from 1. It returns 0 for other units, and for those of other kinds.
	// Saved reports whether a node has that copy complete on its disk.
	Part  func(a api.Assignment) int
	Saved func(n api.NodeRecord, a api.Assignment) bool
	// Stranded reports whether the current version of such a copy cannot get in sync. Its change then waits for nothing.
	Stranded func(a api.Assignment, current []api.Assignment, nodes Nodes) bool
	// Status returns what the state of the units does not say.
	Status func(v View) Status
	// Dispensable reports whether the stack is healthy without a unit. It returns false for those of other kinds.
	Dispensable func(unit string) bool
	// Metrics adds what the controllers know about the kind. Measure adds what a unit on a node says about itself, and nothing for
	// the units of other kinds. Both only run when a client asks.
	Metrics func(s State, st api.Status, to metric.Subject)
	Measure func(ctx context.Context, n Node, a api.Assignment, to metric.Subject) error
	// Lacks says what the service waits for before it serves all its data, or returns "".
	Lacks func(st api.Status) string
	// Needs reports whether the service cannot do without a node of Role now. The error says why waiting will not help.
	Needs func(st api.Status, node string) (bool, error)
	// Reserves returns the bytes of memory that an assignment takes before services get any. It returns 0 for those of other kinds.
	Reserves func(d *api.Deployment, a api.Assignment) int64
	// Correct removes what a record says about units that are not assigned to its node.
	Correct func(n *api.NodeRecord, current []api.Assignment)
	// Adapt returns an assignment without what its node cannot run, and the reason, which becomes the unit's message.
	Adapt func(a api.Assignment) (_ api.Assignment, reason string)
	// Attend looks after the service on a node until ctx ends, and returns the cause.
	Attend func(ctx context.Context, n Node) error
	// Probe returns how to find out whether a unit on a node hangs. It returns nil for the units of other kinds. Without etcd, the
	// assignment may only have what Node.Assigned sets.
	Probe func(node api.Identity, a api.Assignment) liveness.Probe
	// Renews reports whether a running unit can get the new content of a file, or of its unit file, without a restart. Renew then
	// gives it its new files. It returns ErrRefused if only a restart helps.
	Renews func(a api.Assignment, before string, after api.File) bool
	Renew  func(ctx context.Context, n Node, a api.Assignment, files []api.File) error
	// Keeper is called once by each controller.
	Keeper   func(c Controller) Keeper
	Commands []Command
}

// Rollout is how the changes of a service differ from those of a service from a Compose file.
type Rollout struct {
	// Independent is set if no deployment contains the service. Deployments do not wait for it, and its instances end without waiting
	// for other services or for the proxies.
	Independent bool
	// DeletesLast is set if the instances that stay must change before others end.
	DeletesLast bool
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
}

// View is what the controllers know.
type View struct {
	Deployment  api.Deployment
	Assignments []api.Assignment
	Nodes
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

// Units are the states of units by live node, then by name. A missing unit is unknown, which is not the same as down.
type Units map[string]map[string]api.UnitStatus

// Done reports whether the current version of the assignment runs and is ready.
func (all Units) Done(a api.Assignment) bool {
	u := all[a.Node][a.Unit]
	return u.Ready() && u.Hash == a.Hash
}

// Status is the state of a service. Problems and warnings are one sentence each.
type Status struct {
	Problems []string // they make the stack unhealthy
	Warnings []string // they do not
	Lagging  []string // services whose copies are not all in sync, so none of them may change
	Emptied  []string // services whose surplus parts hold no data any longer, so all their copies may end
	Unsaved  []string // nodes whose copies of the data may not be on their disks
	Lines    []Line
	Rows     []api.KindStatus // for `devctl status`
	Folders  []api.FolderStatus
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
	return slices.DeleteFunc(slices.Clone(nodes), func(n api.Identity) bool { return n.Role != role })
}

// Node is what Attend can use on its node.
type Node struct {
	api.Identity
	Log    *slog.Logger
	Secret func(ctx context.Context, name string) (string, error)
	// Assigned returns what runs on the node, except instances. This works without etcd, and sets only Unit, Shard and Endpoint.
	Assigned func() []api.Assignment
	// Records and Placement call changed at the start and after changes, until ctx ends. Only workers may read both. The
	// placement is nil if the controllers are older.
	Records   func(ctx context.Context, changed func([]api.NodeRecord)) error
	Placement func(ctx context.Context, changed func(*api.Placement)) error
	// Reload lets a unit read its files again.
	Reload func(ctx context.Context, unit string) error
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

// Bit returns 1 for true, to count or to rank nodes.
func Bit(b bool) int {
	if b {
		return 1
	}
	return 0
}
