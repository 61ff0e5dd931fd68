package access

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"devctl/api"
	"devctl/internal/base/duplex"
	"devctl/internal/ops"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

// Route returns how SSH reaches a node on a cloud. Only main nodes have public addresses, and one of them leads to the others.
func Route(ctx context.Context, s ops.Stack, out *stacks.Outputs, node string) (to, via remote.Machine, err error) {
	st, err := s.API.Status(ctx)
	if err != nil {
		return to, via, ops.WithNext(fmt.Errorf("find the machine of %s: %w", node, err), "ssh core@ADDRESS, to a main node's address in `devctl outputs`")
	}
	public := map[string]string{} // addresses by node
	for i, controller := range out.Controllers {
		public[stacks.NodeName(api.RoleMain, i)], _, _ = net.SplitHostPort(controller) // the spec may have fewer now
	}
	for _, n := range st.Nodes {
		// The controllers have replaced this machine. Its old public address may belong to a stranger now.
		if saved := out.Nodes[n.Name]; n.Role == api.RoleMain && saved != "" && saved != n.Address {
			if delete(public, n.Name); n.Name == node {
				return to, via, ops.WithNext(fmt.Errorf("%s has a new machine, whose public address is not in the state yet", node), "%s adds it", "up")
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
	return to, via, ops.WithNext(ops.CheckNode(s.Name, node, names), "%s shows the nodes", "status")
}

// Forward joins each client of l with a new connection, until ctx ends. If one cannot be opened, it calls failed and continues: the
// service may only restart.
func Forward(ctx context.Context, l net.Listener, connect func(context.Context) (io.ReadWriteCloser, error), failed func(error)) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		client, err := l.Accept()
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("forward %s: %w", l.Addr(), err)
		}
		clients.Go(func() {
			defer client.Close()
			if far, err := connect(ctx); err == nil {
				duplex.Join(ctx, client, far)
			} else if ctx.Err() == nil {
				failed(err)
			}
		})
	}
}
