package provider

import (
	"context"
	"slices"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi-go-provider/infer"

	"devctl/api"
	"devctl/internal/clouds/localcloud"
)

// nodeGroup is a resource with all machines of one role.
type nodeGroup struct{ cloud docker }

type nodeGroupArgs struct {
	Stack   string        `pulumi:"stack"`
	Role    string        `pulumi:"role"`
	Nodes   []machineArgs `pulumi:"nodes"` // in slot order
	Spares  []machineArgs `pulumi:"spares,optional"`
	Network string        `pulumi:"network"`
	Image   string        `pulumi:"image"`
	Store   string        `pulumi:"store"`
	Config  string        `pulumi:"config"`                    // the public Ignition config
	Secrets string        `pulumi:"secrets" provider:"secret"` // the Ignition config with the role's keys
	Units   []string      `pulumi:"units"`                     // must be active before a node counts as ready
	Works   *bool         `pulumi:"works,optional"`            // see api.Identity; it only changes with Config
}

type machineArgs struct {
	Name    string `pulumi:"name"`
	Zone    string `pulumi:"zone"`
	Address string `pulumi:"address"`
}

type nodeGroupState struct {
	nodeGroupArgs
	// Machines are the running and ready machines: a hash of their configuration by name.
	Machines map[string]string `pulumi:"machines"`
	// Formed is set once the group was complete.
	Formed bool `pulumi:"formed"`
}

func (*nodeGroup) Annotate(a infer.Annotator) { a.SetToken("local", "NodeGroup") }

func (args nodeGroupArgs) group() localcloud.Group {
	g := localcloud.Group{
		Stack: args.Stack, Role: api.Role(args.Role), Network: args.Network, Image: args.Image, Store: args.Store,
		Config: args.Config, Secrets: args.Secrets, Units: args.Units,
	}
	for _, m := range args.Nodes {
		node := api.Identity{Stack: args.Stack, Name: m.Name, Role: g.Role, Zone: m.Zone, Address: m.Address}
		node.Works = args.Works != nil && *args.Works
		g.Nodes = append(g.Nodes, node)
	}
	for _, m := range args.Spares {
		g.Spares = append(g.Spares, api.Identity{Stack: args.Stack, Name: m.Name, Role: g.Role, Zone: m.Zone, Address: m.Address})
	}
	return g
}

// machines returns the fingerprints of the ready nodes. Spares come and go without an update, so they only count if they are
// outdated.
func machines(g localcloud.Group, nodes []localcloud.Node) map[string]string {
	m := map[string]string{}
	for _, n := range nodes {
		if n.Running && n.Ready {
			m[n.Name] = n.Fingerprint
		}
	}
	for _, spare := range g.Spares {
		if m[spare.Name] == g.Fingerprint(spare) {
			delete(m, spare.Name)
		}
	}
	return m
}

func (n nodeGroup) Create(ctx context.Context, req infer.CreateRequest[nodeGroupArgs]) (infer.CreateResponse[nodeGroupState], error) {
	resp := infer.CreateResponse[nodeGroupState]{
		ID:     api.ResourceName(req.Inputs.Stack, req.Inputs.Role),
		Output: nodeGroupState{nodeGroupArgs: req.Inputs},
	}
	if req.DryRun {
		return resp, nil
	}
	var err error
	resp.Output, err = n.converge(ctx, resp.Output)
	return resp, err
}

func (n nodeGroup) Update(ctx context.Context, req infer.UpdateRequest[nodeGroupArgs, nodeGroupState]) (infer.UpdateResponse[nodeGroupState], error) {
	out := nodeGroupState{nodeGroupArgs: req.Inputs, Machines: req.State.Machines, Formed: req.State.Formed}
	if req.DryRun {
		return infer.UpdateResponse[nodeGroupState]{Output: out}, nil
	}
	out, err := n.converge(ctx, out)
	return infer.UpdateResponse[nodeGroupState]{Output: out}, err
}

// converge creates or updates the group. If it fails, the state contains the machines so far, and the next update
// continues from there.
func (n nodeGroup) converge(ctx context.Context, out nodeGroupState) (nodeGroupState, error) {
	n.cloud.Want(out.group())
	nodes, err := n.cloud.Converge(ctx, out.group(), out.Formed, reporter(ctx))
	out.Machines = machines(out.group(), nodes)
	if err != nil {
		return out, infer.ResourceInitFailedError{Reasons: []string{err.Error()}}
	}
	out.Formed = true
	return out, nil
}

// Diff compares the existing machines with the desired ones, not only the inputs. A machine that a refresh found
// missing is therefore a difference. Every run calls it for every group, so it also registers unchanged groups with
// Want.
func (n nodeGroup) Diff(_ context.Context, req infer.DiffRequest[nodeGroupArgs, nodeGroupState]) (infer.DiffResponse, error) {
	n.cloud.Want(req.Inputs.group())
	return diffNodeGroup(req.Inputs, req.State), nil
}

func diffNodeGroup(want nodeGroupArgs, have nodeGroupState) infer.DiffResponse {
	diff := differences{}
	diff.note("stack", want.Stack != have.Stack, replaced())
	diff.note("role", want.Role != have.Role, replaced())
	diff.note("network", want.Network != have.Network, replaced())
	diff.note("nodes", !slices.Equal(want.Nodes, have.Nodes), changed())
	diff.note("spares", !slices.Equal(want.Spares, have.Spares), changed())
	diff.note("image", want.Image != have.Image, changed())
	diff.note("store", want.Store != have.Store, changed())
	diff.note("config", want.Config != have.Config, changed())
	diff.note("secrets", want.Secrets != have.Secrets, changed())
	diff.note("units", !slices.Equal(want.Units, have.Units), changed())

	group, surplus := want.group(), len(have.Machines)
	for _, node := range group.Nodes {
		fingerprint, exists := have.Machines[node.Name]
		if exists {
			surplus--
		}
		diff.note("machines", !exists || fingerprint != group.Fingerprint(node), p.PropertyDiff{Kind: p.Update})
	}
	diff.note("machines", surplus > 0, p.PropertyDiff{Kind: p.Update})
	return infer.DiffResponse{HasChanges: len(diff) > 0, DeleteBeforeReplace: true, DetailedDiff: diff}
}

func (n nodeGroup) Read(ctx context.Context, req infer.ReadRequest[nodeGroupArgs, nodeGroupState]) (infer.ReadResponse[nodeGroupArgs, nodeGroupState], error) {
	role := api.Role(req.State.Role)
	nodes, err := n.cloud.Nodes(ctx, req.State.Stack, role)
	if err != nil {
		return infer.ReadResponse[nodeGroupArgs, nodeGroupState]{}, err
	}
	gone := len(nodes) == 0
	if role == api.RoleMain && !slices.ContainsFunc(nodes, func(m localcloud.Node) bool { return m.Running || m.Ready }) {
		// If all main nodes are gone while others live, the etcd cluster is lost. Only a completely missing stack may
		// be created again without an error. An interrupted `destroy` may have left main nodes that it had ended.
		all, err := n.cloud.Nodes(ctx, req.State.Stack, "")
		if err != nil {
			return infer.ReadResponse[nodeGroupArgs, nodeGroupState]{}, err
		}
		gone = len(all) == len(nodes)
	}
	if gone {
		return infer.ReadResponse[nodeGroupArgs, nodeGroupState]{}, nil
	}
	req.State.Machines = machines(req.State.group(), nodes)
	return infer.ReadResponse[nodeGroupArgs, nodeGroupState](req), nil
}

func (n nodeGroup) Delete(ctx context.Context, req infer.DeleteRequest[nodeGroupState]) (infer.DeleteResponse, error) {
	return infer.DeleteResponse{}, n.cloud.RemoveGroup(ctx, req.State.Stack, api.Role(req.State.Role), reporter(ctx))
}
