// Package machines drains, replaces and scales the machines of a running stack, while its services stay up.
package machines

import (
	"context"
	"errors"
	"strings"

	"devctl/api"
	"devctl/internal/ops"
)

// turnTimeout limits one request for a turn. The controllers ask the members of etcd and of databases.
const turnTimeout = 2 * ops.AnswerTimeout

// AwaitTurn waits until the controllers let the nodes of a request go down. No answer means no permission.
func AwaitTurn(ctx context.Context, s ops.Stack, req api.TurnRequest) (api.Status, error) {
	var answer api.TurnResponse
	var failure error
	return s.Wait(ctx, ops.Goal{
		Who: strings.Join(req.Nodes, ", "), Until: "it can be replaced safely", Timeout: ops.HealTimeout,
		Fits: func(api.Status) bool {
			answer, failure = TakeTurn(ctx, s, req)
			return answer.Granted
		},
		Lacks: func() []string { return answer.Objections },
		Vain: func(api.Status) error {
			switch {
			case answer.Final:
				return errors.New(strings.Join(answer.Objections, "; "))
			case errors.Is(failure, context.DeadlineExceeded): // the next poll asks again
				return nil
			}
			return failure
		},
	})
}

// TakeTurn asks the controllers once. An error is also the objection in the answer.
func TakeTurn(ctx context.Context, s ops.Stack, req api.TurnRequest) (api.TurnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	answer, err := s.API.TakeTurn(ctx, req)
	if err != nil {
		return api.TurnResponse{Objections: []string{err.Error()}}, err
	}
	return answer, nil
}

// endTurn ends the turn of a node that keeps its machine. If that fails, the turn expires.
func endTurn(ctx context.Context, s ops.Stack, node string) {
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerTimeout)
	defer cancel()
	_ = s.API.EndTurn(ctx, node)
}

func turnOf(node string) api.TurnRequest { return api.TurnRequest{Nodes: []string{node}} }

// steadyPolls is how often in a row a stack must be healthy. One good moment may come just before the next problem shows.
const steadyPolls = 3

// WaitHealthy waits until a new node has joined and the stack stays healthy.
func WaitHealthy(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	inRow := 0
	return s.Wait(ctx, ops.Goal{
		Who: node.Name, Until: "the stack is healthy again", Timeout: ops.HealTimeout,
		Fits: func(st api.Status) bool {
			if inRow++; !healthyWith(st, node) {
				inRow = 0
			}
			return inRow >= steadyPolls
		},
	})
}

// healthyWith reports whether the stack is healthy and includes the node, whose instances have started. A stack without a
// deployment has nothing to lose, so it counts as healthy.
func healthyWith(st api.Status, node api.Identity) bool {
	n, _ := ops.NodeOf(st, node.Name)
	return ready(st, node.Name) && n.Starting == 0 && (st.Healthy || st.Deployed == "")
}

func ready(st api.Status, node string) bool {
	n, live := ops.NodeOf(st, node)
	return live && n.State == api.NodeReady
}
