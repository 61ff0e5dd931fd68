// Package tlsmigration takes a running stack from plain text to TLS, one api.Transport after the other. A new stack starts
// with TLS.
package tlsmigration

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/login"
	"devctl/internal/postgres"
)

// Kind has no units. Those of other kinds follow api.Deployment.Transport.
var Kind = kind.Kind{Keeper: newKeeper, Health: kind.Health{Status: status}}

// Key contains the stack's step. It never goes back, so a node that claims to be old cannot turn TLS off.
const Key kind.Key[Progress] = api.KeyRoot + "transport"

// Progress is the value of Key. The zero value is that of a stack from before TLS.
type Progress struct {
	Begun bool          `json:"begun"`
	Step  api.Transport `json:"step"`
}

// Now returns the current step.
func (p Progress) Now() api.Transport {
	if !p.Begun {
		return api.TransportPlain
	}
	return p.Step
}

// AddTo implements kind.Part.
func (p Progress) AddTo(d *api.Deployment) { d.Transport = p.Now() }

func newKeeper(kind.Controller) kind.Keeper { return kind.Keeper{Key: Key, Wakes: true, Pass: pass} }

// pass takes the next step if the stack is ready for it.
func pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	now := Key.In(s.Values).Now()
	reached := Progress{Begun: true, Step: next(now, s)}
	if reached.Step == now {
		return nil, nil
	}
	if now == api.TransportServers {
		if plain, err := anyPlainPatroni(ctx, l, s.Target().Postgres); plain || err != nil {
			return nil, err
		}
	}
	err := Key.Change(ctx, l.Store, func(stored *Progress) { *stored = reached })
	if err != nil {
		return nil, fmt.Errorf("store the stack's step to TLS: %w", err)
	}
	Key.Set(s.Values, reached)
	l.Log.Info("finished a step to TLS between nodes", "step", now)
	return nil, nil
}

// next returns the step that the stack can take, or the current one.
func next(now api.Transport, s kind.State) api.Transport {
	switch {
	case now == api.TransportPlain:
		return first(s)
	case now == api.TransportTLS || !applied(s):
		return now
	case now == api.TransportClients:
		return api.TransportServers
	}
	return api.TransportTLS
}

// first is next for a stack that has stored no step.
func first(s kind.State) api.Transport {
	switch {
	case slices.ContainsFunc(s.Assignments, verifies): // etcd is from an old snapshot, with the latest units
		return api.TransportTLS
	case len(s.Assignments) == 0 && !slices.ContainsFunc(s.Nodes, isOld):
		return api.TransportTLS
	case upgraded(s.Target().Nodes, s.Nodes):
		return api.TransportClients
	}
	return api.TransportPlain
}

func verifies(a api.Assignment) bool {
	return follows(a) && slices.ContainsFunc(a.Files, func(f api.File) bool { return f.Content == api.Authorities })
}

func isOld(n api.NodeRecord) bool {
	return version.TLSBetweenNodes.MissingIn(n.Version)
}

// upgraded reports whether all nodes are known to speak TLS. A silent one may be old.
func upgraded(expected []api.Identity, nodes kind.Nodes) bool {
	silent := func(n api.Identity) bool { return !nodes.Live(n.Name) }
	return !slices.ContainsFunc(expected, silent) && !slices.ContainsFunc(nodes, isOld)
}

// follows reports whether the files of a unit depend on the step.
func follows(a api.Assignment) bool {
	return a.Service == api.ServiceProxy || a.Unit == postgres.BridgeName || postgres.KeysOf(a) != ""
}

// applied reports whether all units have the files of the current step. A copy may be down: it reads them at its start.
func applied(s kind.State) bool {
	late := func(a api.Assignment) bool {
		if a.Instance != nil {
			return follows(a) && s.Units[a.Node][a.Unit].Hash != a.Hash
		}
		return follows(a) && !s.Done(a)
	}
	return !slices.ContainsFunc(s.Pending(), follows) && !slices.ContainsFunc(s.Assignments, late)
}

// anyPlainPatroni reports whether a Patroni has yet to load its new files.
func anyPlainPatroni(ctx context.Context, l kind.Leader, servers []api.PostgresServer) (bool, error) {
	for _, s := range servers {
		values, err := l.List(ctx, postgres.Keys(s))
		if err != nil || postgres.ReadCluster(values).HasPlainAPI() {
			return true, err
		}
	}
	return false, nil
}

// status lets `up` wait for the last step. It only warns while a server is broken, because no repair must wait for TLS.
func status(v kind.View) (st kind.Status) {
	d := kind.Complete(v.Deployment, v.Values)
	if d.Transport == api.TransportTLS || len(d.Postgres) == 0 && !login.Used(&d) || !upgraded(d.Nodes, v.Nodes) {
		return st
	}
	lines := []string{"the nodes are switching to TLS between each other"}
	if slices.ContainsFunc(d.Postgres, func(s api.PostgresServer) bool { return s.Problem() != "" }) {
		return kind.Status{Warnings: lines}
	}
	return kind.Status{Problems: lines}
}
