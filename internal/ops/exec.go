package ops

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

// NodeNames returns the names of the nodes in a spec, and those of the workers among the reported ones.
func NodeNames(spec *stacks.Spec, reported ...api.NodeStatus) (names []string) {
	for _, id := range spec.AllNodes() {
		names = append(names, id.Name)
	}
	return append(names, namesOf(reported, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker })...)
}

// CheckNode refuses a name that is not among the nodes of a stack.
func CheckNode(stack, name string, nodes []string) error {
	if slices.Contains(nodes, name) {
		return nil
	}
	return inputf("stack %q has no node %q%s (nodes: %s)", stack, name, suggest.Hint(name, nodes), strings.Join(nodes, ", "))
}

// Route returns how SSH reaches a node on a cloud. Only main nodes have public addresses, and one of them leads to the others.
func (s Stack) Route(ctx context.Context, out *stacks.Outputs, node string) (to, via remote.Machine, err error) {
	st, err := s.API.Status(ctx)
	if err != nil {
		return to, via, WithNext(fmt.Errorf("find the machine of %s: %w", node, err), "ssh core@ADDRESS, to a main node's address in `devctl outputs`")
	}
	public := map[string]string{} // addresses by node
	for i, controller := range out.Controllers {
		public[stacks.NodeName(api.RoleMain, i)], _, _ = net.SplitHostPort(controller) // the spec may have fewer now
	}
	for _, n := range st.Nodes {
		// The controllers have replaced this machine. Its old public address may belong to a stranger now.
		if saved := out.Nodes[n.Name]; n.Role == api.RoleMain && saved != "" && saved != n.Address {
			if delete(public, n.Name); n.Name == node {
				return to, via, WithNext(fmt.Errorf("%s has a new machine, whose public address is not in the state yet", node), "%s adds it", "up")
			}
		}
	}
	var names []string
	for _, n := range slices.Concat(st.Nodes, st.Missing) { // the agent may fail on a machine that runs
		names = append(names, n.Name)
		m := remote.Machine{ID: cmp.Or(n.ID, n.Name), Address: cmp.Or(public[n.Name], n.Address)}
		if n.Name == node {
			to = m
		}
		if via.ID == "" && public[n.Name] != "" && public[node] == "" {
			via = m
		}
	}
	return to, via, WithNext(CheckNode(s.Name, node, names), "%s shows the nodes", "status")
}

// visible returns the assignments that the user's role may see.
func (s Stack) visible(ctx context.Context) (api.Assigned, error) {
	now, err := s.API.Assignments(ctx)
	if Refused(err, http.StatusForbidden) {
		return s.API.Services(ctx)
	}
	return now, err
}

// Instance returns the named instance, or the first one of a service on a node that responds. others are names that the
// command takes too. It also returns a service that has no instance, with an error.
func (s Stack) Instance(ctx context.Context, name string, others []string) (found api.Assignment, service api.Service, err error) {
	now, err := s.visible(ctx)
	if err != nil {
		return found, service, WithNext(fmt.Errorf("find service %s: %w", name, err), "%s shows more", "status")
	}
	now = now.WithEnvironments()
	rank := func(a api.Assignment) int {
		if slices.ContainsFunc(now.Live, func(n api.Identity) bool { return n.Name == a.Node }) {
			return a.Instance.Number
		}
		return a.Instance.Number + len(now.Assignments)
	}
	for _, one := range cmp.Or(now.Deployment, &api.Deployment{}).Services {
		others = append(others, one.Name)
		for _, a := range now.Assignments {
			named := one.Name == name || a.Instance != nil && fmt.Sprintf("%s-%d", one.Name, a.Instance.Number) == name
			if a.Service == one.Name && named && (found.Instance == nil || rank(a) < rank(found)) {
				found, service = a, one
			}
		}
	}
	switch known := now.Deployment.Service(name); {
	case found.Instance != nil:
		return found, service, nil
	case len(others) == 0:
		return found, service, WithNext(fmt.Errorf("stack %q runs no services of its own", s.Name), "name a Compose file as devctl:services in the spec, and run %s", "deploy")
	case known == nil:
		return found, service, inputf("stack %q has no %q%s (%s)", s.Name, name, suggest.Hint(name, others), strings.Join(others, ", "))
	default:
		service, err = *known, fmt.Errorf("service %s has no container now, so there is none to enter or to copy", name)
	}
	if service.Trigger != nil {
		return found, service, WithNext(err, "it ends by itself: %s runs a command in a new one", "run "+name+" -- COMMAND")
	}
	return found, service, WithNext(err, "%s shows its instances", "service show "+name)
}

// cancelTimeout is how long a node has to end the container of an interrupted command.
const cancelTimeout = time.Minute

// Command is a command on a node.
type Command struct {
	api.ExecRequest
	Service api.Service // for api.ExecRun without the controllers
}

// Once runs commands in new containers of services.
type Once struct {
	Stack Stack
	// Attach runs a command with the user's streams.
	Attach func(context.Context, Command) error
	// Exec ends the container after an interrupt, and returns an exit code.
	Exec func(context.Context, api.ExecRequest) (int, error)
	Hard context.Context // cancels this too
}

// Run runs argv where the service runs, or where its next run would.
func (o Once) Run(ctx context.Context, name string, argv []string) error {
	found, service, err := o.Stack.Instance(ctx, name, nil)
	if service.Trigger != nil {
		found, err = o.Stack.hold(ctx, service.Name)
	}
	if err != nil {
		return err
	}
	service = containers.AsAssigned(service, found)
	number := 1 + rand.N[uint16](math.MaxUint16)
	req := api.ExecRequest{Action: api.ExecRun, Node: found.Node, Unit: found.Unit, Number: number, Argv: argv}
	err = o.Attach(ctx, Command{req, service})
	if ctx.Err() != nil { // the end of the connection may not end the container
		ctx, cancel := context.WithTimeout(o.Hard, cancelTimeout)
		defer cancel()
		req.Action = api.ExecCancel
		if code, failed := o.Exec(ctx, req); failed != nil || code != 0 {
			return WithNext(err, "the command may still run: %s", "exec node/"+found.Node+" -- podman ps")
		}
	}
	return err
}
