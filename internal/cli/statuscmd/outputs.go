package statuscmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

const statsUser = "stats"

// outputsView is the output of `devctl outputs`: everything that a client of the stack needs.
type outputsView struct {
	Stack string `json:"stack"`
	view.ClusterView
	Endpoint endpointView `json:"endpoint"`
	Stats    statsView    `json:"stats"`
	API      []string     `json:"api"` // URLs of the controllers
	CA       string       `json:"ca"`  // the certificate (PEM) with which clients check the endpoint
	// Addresses are those for DNS records, on your own servers.
	Addresses []string `json:"addresses,omitempty"`
	// Instances are the addresses of Redis servers on request, for programs and users without devctl.
	Instances view.Instances `json:"instances,omitzero"`
	stacks.CloudIDs
}

type endpointView struct {
	Address string `json:"address"`
	Port    int    `json:"port,omitempty"` // for Redis clients
}

type statsView struct {
	URL      string `json:"url"`
	Username string `json:"username"`
	Password string `json:"password"`
}

type outputsOptions struct {
	format      output.Format
	showSecrets bool
}

func NewOutputsCommand(sess *session.Session) *cobra.Command {
	var opts outputsOptions
	cmd := &cobra.Command{
		Use:   "outputs",
		Short: "Show the addresses, users and passwords of the stack",
		Long: `Shows the address, user and password for Redis clients, the stats page, and the controllers' API. Passwords are
hidden unless you use --show-secrets. On a cloud, it adds the IDs of the VPC, subnets, security groups and roles.

Redis clients must support Redis Cluster. With redis-cli, use the option -c.`,
		Example: `  devctl outputs
  export REDIS_URL=$(devctl outputs -o json --show-secrets | jq -r .redis.url)
  REDISCLI_AUTH=$(devctl outputs -o json --show-secrets | jq -r .redis.password) \
    redis-cli -c -h 198.18.0.10 -p 7010 --user app`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runOutputs(cmd.Context(), sess, opts) },
	}
	cmdutil.AddFormat(cmd, &opts.format)
	cmd.Flags().BoolVar(&opts.showSecrets, "show-secrets", false, "show passwords")
	return cmd
}

func runOutputs(ctx context.Context, sess *session.Session, opts outputsOptions) error {
	spec, out, err := sess.Standing(ctx)
	if err != nil {
		return err
	}
	if err := sess.PublishOutputs(ctx, spec, out); err != nil {
		sess.Warnf("%s.", err)
	}
	v := publicOutputs(compose.WithPorts(*spec, sess.Environ()), out, opts.showSecrets)
	g := output.NewGrid()
	if !v.ClusterView.AddRows(sess, g) {
		g.Row("endpoint", cmp.Or(strings.Join(v.Addresses, ", "), v.Endpoint.Address))
	}
	g.Row("stats", v.Stats.URL)
	g.Row("  user", v.Stats.Username)
	g.Row("  password", v.Stats.Password)
	v.Instances.AddRows(g, "", "page")
	for i, address := range v.API {
		g.Row(map[bool]string{true: "api", false: " "}[i == 0], address)
	}
	addCloudIDs(g, v.CloudIDs)
	return output.Write(sess.Streams.Out, opts.format, v, g.Write)
}

// addCloudIDs adds a row for each kind of resource that the stack's cloud has.
func addCloudIDs(g *output.Grid, ids stacks.CloudIDs) {
	add := func(name string, values ...string) {
		if text := strings.Join(values, ", "); text != "" {
			g.Row(name, text)
		}
	}

	add("vpc", ids.VPCID)
	add("  subnets", ids.SubnetIDs...)
	add("  route tables", ids.RouteTableIDs...)
	for _, role := range api.Roles() {
		add(string(role)+" security group", ids.SecurityGroupIDs[role])
		add(string(role)+" role", ids.RoleARNs[role])
	}
}

// publicOutputs returns the stack's outputs without internal ones. It contains passwords only if showSecrets is set.
func publicOutputs(spec *stacks.Spec, o *stacks.Outputs, showSecrets bool) outputsView {
	v := outputsView{
		Stack:       spec.Stack,
		ClusterView: view.NewCluster(o, showSecrets),
		Instances:   view.NewInstances(spec, o),
		Stats:       statsView{URL: view.ClientURL(o.StatsURL), Username: statsUser, Password: view.Masked},
		API:         []string{},
		CA:          o.CACert,
		Addresses:   o.Addresses,
		CloudIDs:    o.CloudIDs,
	}
	v.Endpoint.Address, v.Endpoint.Port = view.ForClients(o.Endpoint.Address, o.Endpoint.Port)
	if showSecrets {
		v.Stats.Password = o.Secrets[api.SecretStats]
	}
	for _, address := range o.Controllers {
		v.API = append(v.API, view.ClientURL("https://"+address))
	}
	return v
}
