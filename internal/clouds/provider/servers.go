package provider

import (
	"cmp"
	"context"
	"slices"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi-go-provider/infer"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers"
)

// Servers install nodes on existing machines: a *servers.Cloud, or PaperServers.
type Servers interface {
	Converge(ctx context.Context, g servers.Group, last servers.State, log func(string)) (servers.State, error)
	Refresh(ctx context.Context, stackID string, last servers.State) map[string]string
	Destroy(ctx context.Context, stackID string, installed []servers.Server, log func(string)) error
}

// serverGroup is a resource with all servers of a stack. It is never replaced, because that would delete all data.
type serverGroup struct{ cloud Servers }

type serverGroupArgs struct {
	Stack   string       `pulumi:"stack"`
	StackID string       `pulumi:"stackId"`
	Nodes   []serverArgs `pulumi:"nodes"`
	Config  string       `pulumi:"config"`
	Secrets string       `pulumi:"secrets" provider:"secret"`
	Network string       `pulumi:"network"`
	Key     string       `pulumi:"key" provider:"secret"`
	Images  []string     `pulumi:"images"`
}

type serverArgs struct {
	Name    string `pulumi:"name"`
	Zone    string `pulumi:"zone"`
	Address string `pulumi:"address"`
	SSH     string `pulumi:"ssh"`
	Public  string `pulumi:"public"`
	Machine string `pulumi:"machine"`
}

// serverGroupState has a servers.State.
type serverGroupState struct {
	serverGroupArgs
	Installed []serverArgs      `pulumi:"installed,optional"`
	Machines  map[string]string `pulumi:"machines,optional"`
	Formed    bool              `pulumi:"formed"`
	Lost      []serverArgs      `pulumi:"lost,optional"`
}

func (*serverGroup) Annotate(a infer.Annotator) { a.SetToken("servers", "NodeGroup") }

func (args serverGroupArgs) server(s serverArgs) servers.Server {
	node := api.Identity{Stack: args.Stack, Name: s.Name, Role: api.RoleMain, Works: true, Zone: s.Zone, Address: s.Address}
	return servers.Server{Identity: node, SSH: s.SSH, Public: s.Public, Machine: s.Machine}
}

func (args serverGroupArgs) group() servers.Group {
	return servers.Group{
		Stack: args.Stack, StackID: args.StackID, Servers: lists.Map(args.Nodes, args.server),
		Config: args.Config, Secrets: args.Secrets, Network: args.Network, Key: args.Key, Images: args.Images,
	}
}

func (s serverGroupState) state() servers.State {
	return servers.State{
		Installed: lists.Map(s.Installed, s.server), Applied: s.Machines, Formed: s.Formed, Lost: lists.Map(s.Lost, s.server),
	}
}

func argsOf(s servers.Server) serverArgs {
	return serverArgs{Name: s.Name, Zone: s.Zone, Address: s.Address, SSH: s.SSH, Public: s.Public, Machine: s.Machine}
}

func (g serverGroup) Create(ctx context.Context, req infer.CreateRequest[serverGroupArgs]) (resp infer.CreateResponse[serverGroupState], err error) {
	resp.ID, resp.Output.serverGroupArgs = api.ResourceName(req.Inputs.Stack, "servers"), req.Inputs
	if !req.DryRun {
		err = g.converge(ctx, &resp.Output)
	}
	return resp, err
}

func (g serverGroup) Update(ctx context.Context, req infer.UpdateRequest[serverGroupArgs, serverGroupState]) (resp infer.UpdateResponse[serverGroupState], err error) {
	resp.Output = req.State
	resp.Output.serverGroupArgs = req.Inputs
	if !req.DryRun {
		err = g.converge(ctx, &resp.Output)
	}
	return resp, err
}

// converge also updates the state if it fails, so that the next update continues from there.
func (g serverGroup) converge(ctx context.Context, out *serverGroupState) error {
	now, err := g.cloud.Converge(ctx, out.group(), out.state(), reporter(ctx))
	out.Machines, out.Formed = now.Applied, now.Formed
	out.Installed, out.Lost = lists.Map(now.Installed, argsOf), lists.Map(now.Lost, argsOf)
	slices.SortFunc(out.Installed, func(a, b serverArgs) int { return cmp.Compare(a.Name, b.Name) })
	if err != nil {
		return infer.ResourceInitFailedError{Reasons: []string{err.Error()}}
	}
	return nil
}

func (serverGroup) Diff(_ context.Context, req infer.DiffRequest[serverGroupArgs, serverGroupState]) (infer.DiffResponse, error) {
	want, have, diff := req.Inputs, req.State, differences{}
	diff.note("nodes", !slices.Equal(want.Nodes, have.Nodes), changed())
	diff.note("config", want.Config != have.Config, changed())
	diff.note("secrets", want.Secrets != have.Secrets, changed())
	diff.note("network", want.Network != have.Network, changed())
	diff.note("key", want.Key != have.Key, changed())
	diff.note("images", !slices.Equal(want.Images, have.Images), changed())
	wanted := want.group().Wanted().String()
	behind := slices.ContainsFunc(want.Nodes, func(s serverArgs) bool { return have.Machines[s.Name] != wanted })
	diff.note("machines", behind || !slices.Equal(want.Nodes, have.Installed), p.PropertyDiff{Kind: p.Update})
	return infer.DiffResponse{HasChanges: len(diff) > 0, DetailedDiff: diff}, nil
}

func (g serverGroup) Read(ctx context.Context, req infer.ReadRequest[serverGroupArgs, serverGroupState]) (infer.ReadResponse[serverGroupArgs, serverGroupState], error) {
	req.State.Machines = g.cloud.Refresh(ctx, req.State.StackID, req.State.state())
	return infer.ReadResponse[serverGroupArgs, serverGroupState](req), ctx.Err()
}

func (g serverGroup) Delete(ctx context.Context, req infer.DeleteRequest[serverGroupState]) (infer.DeleteResponse, error) {
	return infer.DeleteResponse{}, g.cloud.Destroy(ctx, req.State.StackID, req.State.state().Installed, reporter(ctx))
}

// PaperServers is Paper for servers.
type PaperServers struct{}

// Converge returns the state that the group would have.
func (PaperServers) Converge(_ context.Context, g servers.Group, _ servers.State, _ func(string)) (servers.State, error) {
	applied := map[string]string{}
	for _, s := range g.Servers {
		applied[s.Name] = g.Wanted().String()
	}
	return servers.State{Installed: g.Servers, Applied: applied, Formed: true}, nil
}

// Refresh finds no changes.
func (PaperServers) Refresh(_ context.Context, _ string, last servers.State) map[string]string {
	return last.Applied
}

// Destroy does nothing.
func (PaperServers) Destroy(context.Context, string, []servers.Server, func(string)) error {
	return nil
}
