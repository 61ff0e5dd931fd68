package commands

import (
	"context"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"devctl/internal/base/version"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
)

// versionView is the output of `devctl version`.
type versionView struct {
	Devctl      string              `json:"devctl"`
	Go          string              `json:"go"`
	Platform    string              `json:"platform"`
	Engine      string              `json:"engine"` // of Pulumi
	Stack       string              `json:"stack"`
	Controllers []controllerVersion `json:"controllers"` // empty if the stack is not up
}

type controllerVersion struct {
	Address string `json:"address"`
	Node    string `json:"node,omitempty"`
	Version string `json:"version,omitempty"`
	Leader  bool   `json:"leader"`
	Error   string `json:"error,omitempty"` // why there is no version
}

type versionOptions struct {
	format output.Format
	client bool
}

func newVersionCommand(sess *session.Session) *cobra.Command {
	var opts versionOptions
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the versions of devctl, its engine and the controllers",
		Long: `Shows the versions of devctl and of its Pulumi engine. If the stack is up, it also shows the versions of the
controllers. It does not fail if they do not respond.`,
		Example: `  devctl version
  devctl version --client -o json | jq -r .devctl`,
		Annotations: cmdutil.Needs(cmdutil.NoStack),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runVersion(cmd.Context(), sess, opts) },
	}
	cmdutil.AddFormat(cmd, &opts.format)
	cmd.Flags().BoolVar(&opts.client, "client", false, "do not ask the controllers")
	return cmd
}

func runVersion(ctx context.Context, sess *session.Session, opts versionOptions) error {
	v := versionView{
		Devctl: version.Version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Engine: engine.Version(), Stack: sess.Global.Stack, Controllers: []controllerVersion{},
	}
	if !opts.client {
		v.Controllers = controllerVersions(ctx, sess)
	}
	g := output.NewGrid()
	g.Row("devctl", v.Devctl+" ("+v.Go+", "+v.Platform+")")
	g.Row("engine", "pulumi "+v.Engine)
	for _, c := range v.Controllers {
		switch {
		case c.Error != "":
			g.Row("controller", fmt.Sprintf("%s does not respond", c.Address))
		case c.Leader:
			g.Row("controller", fmt.Sprintf("%s on %s (leader)", c.Version, c.Node))
		default:
			g.Row("controller", fmt.Sprintf("%s on %s", c.Version, c.Node))
		}
	}
	return output.Write(sess.Streams.Out, opts.format, v, g.Write)
}

// controllerVersions asks every controller of the stack for its version. It returns none if the stack is not up.
func controllerVersions(ctx context.Context, sess *session.Session) []controllerVersion {
	_, out, err := sess.Standing(ctx)
	if err != nil {
		return []controllerVersion{}
	}

	all := []controllerVersion{}
	for _, c := range sess.AskEachController(ctx, out) {
		v := controllerVersion{Address: c.Address, Node: c.Node, Version: c.Version, Leader: c.Leader}
		if c.Err != nil {
			v.Error = c.Err.Error()
		}
		all = append(all, v)
	}
	return all
}
