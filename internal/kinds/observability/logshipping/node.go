package logshipping

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/sender"
	"devctl/internal/pki"
	"devctl/units"
)

const (
	// reportInterval is how often the agent reads the sender's state.
	reportInterval = 3 * time.Second
	// pathFlush is where a controller asks an agent to wait for the sender.
	pathFlush = "/v1/logs/flush"
)

// sendLogs is the sender's process.
func sendLogs(ctx context.Context, c kind.Call) error {
	controllers := &sender.Controllers{
		Endpoints: func() ([]string, error) { return endpoints(c) },
		TLS:       nodeTLS,
	}
	s := sender.Sender{
		LabelsFile: labelsFile, StateFile: stateFile, Post: controllers.Post, Log: c.Log, Idle: c.Idle, Busy: c.Busy,
	}

	return s.Run(ctx)
}

// endpoints returns the controllers in a random order, which spreads the nodes over them. A main node prefers its own.
func endpoints(c kind.Call) (all []string, err error) {
	mains, err := c.Mains()
	if err != nil {
		return nil, err
	}
	self, _ := c.Node() // it is incomplete early in a boot

	rand.Shuffle(len(mains), func(i, j int) { mains[i], mains[j] = mains[j], mains[i] })
	for _, main := range mains {
		at := len(all)
		if main.Name == self.Name {
			at = 0
		}
		all = slices.Insert(all, at, kind.HostPort(main.Address, api.ControllerPort))
	}

	return all, nil
}

func nodeTLS() (*tls.Config, error) {
	ca, err := os.ReadFile(api.PKIDir + "/ca.crt")
	if err != nil {
		return nil, fmt.Errorf("read the stack's authority: %w", err)
	}

	return pki.StoredClientTLS(string(ca), api.NodePKIDir, "node")
}

// report adds the sender's state to the node's heartbeats, until ctx ends.
func report(ctx context.Context, n kind.Node) error {
	wasAssigned := false
	for range backoff.Ticks(ctx, reportInterval) {
		assigned := slices.ContainsFunc(n.Assigned(), isSender)
		switch {
		case assigned:
			state, _ := sender.ReadState(stateFile) // the sender warns about a damaged file, and replaces it
			n.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.Logs = summarize(state, r.Units, time.Now()) }})
		case wasAssigned:
			n.Report(kind.Report{Fill: func(*api.NodeRecord) {}})

			// A later sender must not report the time in between as a gap.
			if err := os.Remove(stateFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
				n.Log.Warn("cannot delete the state of the log sender", "error", err)
			}
		}
		wasAssigned = assigned
	}

	return context.Cause(ctx)
}

func isSender(a api.Assignment) bool { return a.Unit == units.LogSenderName }

// summarize returns the part of a heartbeat about the sender. running are the node's units.
func summarize(state sender.State, running []api.UnitStatus, now time.Time) *api.LogShipping {
	summary := &api.LogShipping{Problem: state.Problem, Sent: state.Sent, Lost: state.Lost}
	if now.Sub(state.Gap.Noticed) < sender.GapMemory {
		summary.Gap = state.Gap
	}

	waiting := state.Waiting
	if !slices.ContainsFunc(running, func(u api.UnitStatus) bool { return u.Name == units.LogSenderName && u.Ready() }) {
		summary.Problem = "the sender does not run"
		waiting = state.Position.Time
	}
	if !waiting.IsZero() {
		summary.Backlog = max(0, now.Sub(waiting))
	}

	return summary
}

func agentRoutes(kind.Node) map[string]http.Handler {
	return kind.OrderRoute(pathFlush, func(ctx context.Context, _ struct{}) error {
		return sender.Await(ctx, sender.Journal{}, stateFile)
	})
}
