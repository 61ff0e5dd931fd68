package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// PathChaos causes faults on purpose. Agents have this path too, for the controllers: GET ?unit=UNIT → Life, POST Crash → nothing.
const PathChaos = "/v1/chaos" // GET → ChaosPlan, POST FaultRequest → Fault

// How long the machines of a fault stay down.
const (
	MinDowntime     = 10 * time.Second // the others must notice it
	DefaultDowntime = 30 * time.Second
	MaxDowntime     = 5 * time.Minute
)

// CrashDelay is how long a machine still runs after it has accepted a Crash, so that its answers arrive.
const CrashDelay = time.Second

// Scope is how much a fault ends.
type Scope string

// The scopes of faults.
const (
	ScopeInstance Scope = "instance" // of a service from a Compose file
	ScopeNode     Scope = "node"
	ScopeZone     Scope = "zone"
)

// ChaosTarget is something that a fault can end.
type ChaosTarget struct {
	Scope Scope    `json:"scope"`
	Name  string   `json:"name"`
	Group string   `json:"group,omitempty"` // the service of an instance, or the role of a node
	Nodes []string `json:"nodes"`
	Unit  string   `json:"unit,omitempty"` // of an instance
	// Refusals say why it must not end, one sentence each.
	Refusals []string `json:"refusals,omitempty"`
}

func (t ChaosTarget) String() string {
	if t.Scope == ScopeNode {
		return "node " + t.Name
	}
	return fmt.Sprintf("%s %s (%s)", t.Scope, t.Name, strings.Join(t.Nodes, ", "))
}

// On reports whether the target includes a node, or runs on it.
func (t ChaosTarget) On(node string) bool { return slices.Contains(t.Nodes, node) }

// ChaosPlan says which faults may start now.
type ChaosPlan struct {
	Problems []string      `json:"problems,omitempty"` // why none may start
	Targets  []ChaosTarget `json:"targets"`
}

// Allowed returns the targets that may end.
func (p ChaosPlan) Allowed() []ChaosTarget {
	return slices.DeleteFunc(slices.Clone(p.Targets), func(t ChaosTarget) bool { return len(p.Problems)+len(t.Refusals) > 0 })
}

// Reasons returns the problems, or else the refusals of all targets.
func (p ChaosPlan) Reasons() (out []string) {
	if len(p.Problems) > 0 {
		return p.Problems
	}
	for _, t := range p.Targets {
		for _, why := range t.Refusals {
			out = append(out, fmt.Sprintf("%s %s: %s", t.Scope, t.Name, why))
		}
	}
	return out
}

// Only returns the plan for the targets of a scope with this name, or else in this group. An empty name selects the whole scope.
func (p ChaosPlan) Only(scope Scope, name string) ChaosPlan {
	named := slices.ContainsFunc(p.Targets, func(t ChaosTarget) bool { return t.Scope == scope && t.Name == name })
	p.Targets = slices.DeleteFunc(slices.Clone(p.Targets), func(t ChaosTarget) bool {
		return t.Scope != scope || name != "" && t.Name != name && (named || t.Group != name)
	})
	return p
}

// FaultRequest is the body of POST /v1/chaos.
type FaultRequest struct {
	ID      string `json:"id"` // random; a repeated request causes no second fault
	Scope   Scope  `json:"scope"`
	Name    string `json:"name"`    // as for ChaosPlan.Only; the controller chooses among several targets
	Seconds int    `json:"seconds"` // for which machines stay down
}

// Fault is a fault that was caused on purpose.
type Fault struct {
	ID      string      `json:"id"`
	Target  ChaosTarget `json:"target"`
	Seconds int         `json:"seconds"` // for which its machines stay down; 0 for an instance
	Started time.Time   `json:"started"`
	// Ended is when the stack was healthy again. With a Problem, it is when the controllers stopped waiting.
	Ended   time.Time `json:"ended,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// Open reports whether the stack has yet to heal. f may be nil.
func (f *Fault) Open() bool { return f != nil && f.Ended.IsZero() }

// Life identifies one run of a unit. It is empty unless the unit is active.
type Life string

// Crash asks an agent to end an instance, or without a Unit its whole machine.
type Crash struct {
	Unit    string `json:"unit,omitempty"`
	Life    Life   `json:"life"` // of the unit or the agent; a late request does not end the next one
	Seconds int    `json:"seconds,omitempty"`
}

// ChaosPlan asks which faults may start now. It changes nothing.
func (c *Client) ChaosPlan(ctx context.Context) (ChaosPlan, error) {
	return c.ask[ChaosPlan](ctx, "plan a fault", http.MethodGet, PathChaos, nil)
}

// StartFault starts a fault, which ends by itself. Status.Fault shows its progress.
func (c *Client) StartFault(ctx context.Context, req FaultRequest) (Fault, error) {
	return c.ask[Fault](ctx, "start the fault", http.MethodPost, PathChaos, req)
}
