package stackcmd

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// NewInitCommand returns `devctl init`.
func NewInitCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "init [NAME]",
		Short: "Create a small stack for the Compose file in this directory",
		Long: `Writes the spec of a local stack that runs the directory's compose.yaml or docker-compose.yml, and selects the stack.
It has one main node, one worker and no Redis Cluster. You can add nodes later.

The stack has the directory's name, unless you give another one. Outside a project, init also writes Pulumi.yaml. It
never overwrites a file. For a larger stack or a cloud, use "devctl stack init".`,
		Example: `  devctl init && devctl up
  devctl init shop`,
		Annotations:       cmdutil.Needs(cmdutil.NoStack),
		Args:              cmdutil.AtMostOne("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := filepath.Abs(sess.Global.Dir)
			if err != nil {
				return err
			}
			name := drafts.NameFor(dir)
			if len(args) > 0 {
				name = args[0]
			} else if cmd.Flags().Changed("stack") || sess.Getenv("DEVCTL_STACK") != "" {
				name = sess.Global.Stack
			}
			return runInit(cmd, sess, name, format)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runInit(cmd *cobra.Command, sess *session.Session, name string, format output.Format) error {
	project, err := stacks.FindProject(sess.Global.Dir)
	if err != nil {
		return err
	}
	if other := sess.Services().OtherProject(name); other != "" { // up would replace its services
		return ops.WithNext(fmt.Errorf("the project in %s has a stack %q, nothing was written", other, name), "%s uses another name", "init NAME")
	}
	if other, _ := sess.Services().Namesake(name); other != "" {
		return ops.WithNext(fmt.Errorf("the project %s has a stack %q, nothing was written", other, name), "%s uses another name", "init NAME")
	}
	if err := drafts.NameProject(project, sess.Global.Dir); err != nil {
		return err
	}
	created, err := drafts.Small(project, sess.Global.Dir, name, ownNetworks())
	if err != nil {
		return notCreated(cmd, name, err)
	}
	if project, err = stacks.FindProject(sess.Global.Dir); err != nil {
		return err
	}
	if err := sess.Remember(project, name); err != nil {
		return err
	}
	sess.Global.Stack, sess.Global.Selected = name, name
	files := created.File
	if created.Project != "" {
		files += " and " + created.Project
	}
	lines := []string{"Wrote " + files + "."}
	if spec, err := sess.Spec(); err == nil { // up reports the error
		if hint := managedHint(sess, spec); hint != "" {
			lines = append(lines, hint)
		}
	}
	return sess.Write(format, created, append(lines,
		"Stack "+sess.OutStyle().Bold(name)+" has one main node and one worker. To start it:",
		"  "+sess.Command("up"))...)
}

// managedHint returns a line if devctl could manage databases of the Compose files, or "".
func managedHint(sess *session.Session, spec *stacks.Spec) string {
	keys := compose.Manageable(spec, sess.Environ())
	if len(keys) == 0 {
		return ""
	}
	return "Your databases run as they are. For managed ones with failover, see " + strings.Join(keys, " and ") + " in `devctl docs databases`."
}

// ownNetworks returns the networks of this machine, among them those of running stacks.
func ownNetworks() (networks []netip.Prefix) {
	addresses, _ := net.InterfaceAddrs() // up checks the network again
	for _, address := range addresses {
		if network, err := netip.ParsePrefix(address.String()); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}
