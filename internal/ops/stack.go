// Package ops does the work of devctl's commands on a stack: it decides, calls the controllers and waits. It knows no
// terminal, so a web page or a test can call it.
package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds"
)

// Progress shows the steps of an operation.
type Progress interface {
	Start(title string) // starts a step
	Wait(what string)   // shows what the step waits for
	Done(text string)   // finishes the step
}

// Stack is a running stack.
type Stack struct {
	Name  string
	API   Controllers
	After func(time.Duration) <-chan time.Time // time.After
	// Say shows a message. Long waits use it to say what is missing.
	Say func(format string, args ...any)
	// Show shows progress. Waits alone do not need it.
	Show Progress
}

// Status asks the controllers once. Its error says what to do next.
func (s Stack) Status(ctx context.Context) (api.Status, error) {
	st, err := ask(ctx, s.API.Status)
	if err == nil || ctx.Err() != nil {
		return st, err
	}
	return st, WithNext(fmt.Errorf("reach stack %q: %w", s.Name, err), "%s shows what the controller says, %s repairs the stack", "logs main-1 devctl-controller", "up")
}

// answerTimeout is how long the controllers have to answer a question that a command can do without, or that it repeats.
const answerTimeout = 10 * time.Second

// ask asks a question within AnswerTimeout.
func ask[T any](ctx context.Context, question func(context.Context) (T, error)) (T, error) {
	asked, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return question(asked)
}

// The pace of waits.
const (
	healTimeout = 5 * time.Minute // for a stack to repair itself
	healPoll    = time.Second
	pollEvery   = 100 * time.Millisecond // for changes that take a moment
	healTell    = 10                     // polls before a wait says what is missing
)

// wait is a state of the stack to wait for.
type wait struct {
	who     string // who needs it: a node, or a task
	until   string // the condition, in words
	timeout time.Duration
	fits    func(api.Status) bool
	vain    func(api.Status) error // returns why waiting is useless, or nil; may be nil
	// lacks returns problems that the status does not show. It is only called if the status fits, and may be nil.
	lacks func(context.Context) ([]string, error)
}

// errLate means that a condition did not come true in time.
var errLate = errors.New("waited")

// wait polls the controllers until the stack fits, and returns their last status. After the timeout it returns errLate and
// the problems of the stack.
func (s Stack) wait(ctx context.Context, w wait) (last api.Status, err error) {
	limited, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	for polls := 1; ; polls++ {
		st, err := s.API.Status(limited)
		fits := err == nil && w.fits(st)
		if fits && w.lacks != nil {
			var more []string
			more, err = w.lacks(limited)
			fits, st.Problems = err == nil && len(more) == 0, slices.Concat(st.Problems, more)
		}
		switch {
		case fits:
			return st, nil
		case err == nil:
			last = st
			if w.vain != nil {
				if err := w.vain(st); err != nil {
					return last, err
				}
			}
			if polls == healTell {
				s.Say("%s: waiting until %s:%s", w.who, w.until, problems(st))
			}
		case ctx.Err() != nil:
			return last, ctx.Err()
		case limited.Err() != nil:
			return last, fmt.Errorf("%w %s until %s:%s", errLate, w.timeout, w.until, problems(last))
		default:
			return last, err
		}
		s.Pause(limited, healPoll)
	}
}

// problems lists the problems of a stack, one per line and without their logs.
func problems(st api.Status) string {
	const problemWidth = 160
	var b strings.Builder
	for _, problem := range st.Problems {
		line := []rune(strings.ReplaceAll(problem, "\n", " "))
		if len(line) > problemWidth {
			line = append(line[:problemWidth-1], '…')
		}
		b.WriteString("\n  " + string(line))
	}
	return b.String()
}

// WaitReplaceable waits until the other nodes can do without this one. This way, devctl never takes down two members of
// one service at once.
func (s Stack) WaitReplaceable(ctx context.Context, node api.Identity) (api.Status, error) {
	return s.wait(ctx, wait{
		who: node.Name, until: "it can be replaced safely", timeout: healTimeout,
		fits:  func(st api.Status) bool { return replaceable(st, node) },
		lacks: func(ctx context.Context) ([]string, error) { return s.serversNeeding(ctx, node) },
		vain: func(st api.Status) error {
			_, err := kinds.Needs(st, node)
			return err
		},
	})
}

// steadyPolls is how often in a row a stack must be healthy. One good moment may come just before the next problem shows.
const steadyPolls = 3

// WaitHealthy waits until a new node has joined and the stack stays healthy.
func (s Stack) WaitHealthy(ctx context.Context, node api.Identity) (api.Status, error) {
	inRow := 0
	return s.wait(ctx, wait{
		who: node.Name, until: "the stack is healthy again", timeout: healTimeout,
		fits: func(st api.Status) bool {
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
	n, _ := nodeOf(st, node.Name)
	return ready(st, node.Name) && n.Starting == 0 && (st.Healthy || st.Deployed == "")
}

// replaceable reports whether the other nodes can do without this one. etcd keeps its quorum, no service needs
// it, and another node can hold the endpoint. The node itself may be broken, because replacing it is the repair.
func replaceable(st api.Status, node api.Identity) bool {
	if needed, _ := kinds.Needs(st, node); needed {
		return false
	}
	switch node.Role {
	case api.RoleMain:
		return st.Etcd.Members == 1 || keepsQuorum(st, node.Name) // the only member has its data on a disk that stays
	case api.RoleData:
		return true
	default:
		if takesLastBalancer(st, node.Name) {
			return false
		}
		other := func(n api.NodeStatus) bool { return n.Role == node.Role && n.Name != node.Name && !n.Spare }
		return st.Deployed == "" || !slices.ContainsFunc(slices.Concat(st.Nodes, st.Missing), other) ||
			slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return other(n) && n.State == api.NodeReady })
	}
}

// keepsQuorum reports whether etcd has a quorum without these main nodes. A node may vote although its agent or its controller fails.
func keepsQuorum(st api.Status, without ...string) bool {
	others := st.Etcd.Healthy
	for _, name := range without {
		if slices.Contains(st.Etcd.Voters, name) || st.Etcd.Voters == nil && ready(st, name) {
			others--
		}
	}
	return others > st.Etcd.Members/2
}

func ready(st api.Status, node string) bool {
	n, live := nodeOf(st, node)
	return live && n.State == api.NodeReady
}

// nodeOf returns the node with that name, if it sends heartbeats.
func nodeOf(st api.Status, name string) (api.NodeStatus, bool) {
	i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
	if i < 0 {
		return api.NodeStatus{}, false
	}
	return st.Nodes[i], true
}

// Pause waits between two polls. It reports whether the time has passed before ctx ended.
func (s Stack) Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-s.After(d):
		return true
	}
}

// Amend deploys the running deployment with a change, which reports whether it has changed anything. If another user
// deploys at the same moment, it starts again from that deployment. It returns the new revision, or "" if it sent none.
func (s Stack) Amend(ctx context.Context, change func(*api.Deployment) bool) (revision string, err error) {
	var refused error
	for base := ""; ; {
		now, err := s.API.Assignments(ctx)
		if err != nil || now.Deployment == nil {
			return "", cmp.Or(refused, err)
		}
		if refused != nil && now.Deployed == base { // the conflict has another reason
			return "", refused
		}
		d := *now.Deployment
		d.Nodes, d.Spares = slices.Clone(d.Nodes), slices.Clone(d.Spares)
		if !change(&d) {
			return "", nil
		}
		deployed, err := s.API.Deploy(ctx, api.DeployRequest{Deployment: d, Base: now.Deployed})
		if !Refused(err, http.StatusConflict) {
			return deployed.Revision, err
		}
		base, refused = now.Deployed, err
	}
}
