// Package nodecmd has the commands that run programs on nodes and read their logs.
package nodecmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/instances"
	"devctl/stacks"
)

func NewExecCommand(sess *session.Session) *cobra.Command {
	var user string
	cmd := &cobra.Command{
		Use:   "exec NODE|SERVICE [--] COMMAND [ARG...]",
		Short: "Run a command on a node, or in a container of a service",
		Long: `Runs a command on a node as root, and exits with its exit code. With the name of one of your services, the
command runs in the container of its first instance. For the second instance of "web", write "web-2". If a node and an
instance have the same name, write node/worker-2 or service/worker-2. The command gets a terminal if stdin, stdout and
stderr are terminals.

On clouds and with --access, the command goes through the controllers. A container needs the role operator, and a node
the role admin.`,
		Example: `  devctl exec main-1 -- systemctl --failed
  devctl exec web -- sh
  devctl exec -u postgres db -- psql
  devctl exec data-1 -- podman ps
  devctl exec worker-1 -- cat /etc/devctl/node.env > worker-1.env`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) == 2 && args[1] == "--" {
				return cmdutil.Usagef(cmd, "node or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: completion.Targets(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			argv := args[1:]
			target, err := findTarget(cmd, sess, args[0])
			switch {
			case err != nil:
				return err
			case target.Unit != "":
				req := api.ExecRequest{Action: api.ExecEnter, Node: target.Node, Unit: target.Unit, User: user, Argv: argv}
				return attach(cmd.Context(), sess, instances.Command{ExecRequest: req})
			case user != "":
				argv = append([]string{"runuser", "--user=" + user, "--"}, argv...)
			}
			return RunOnNode(cmd.Context(), sess, target.Node, argv)
		},
	}
	cmd.Flags().StringVarP(&user, "user", "u", "", "run as this user; in a container also UID or USER:GROUP")
	return sess.PassAfterName(cmd)
}

func NewRunCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run SERVICE [[--] COMMAND [ARG...]]",
		Short: "Run a one-off command or task in a new container",
		Long: `Runs a command in a new container with the image, the variables, the files and the volumes of one of your own
services, and exits with its exit code. The container is deleted afterwards. It runs on the same worker as the first
instance of the service, and reaches other services in the same way. It also works while the service is stopped. For a
task (a one-off or cron job), it runs where the next run would. That run waits until the command has exited.
The command stops when you close your terminal.

Without a command, it runs a task, for example before its schedule, and waits
until it has exited.`,
		Example: `  devctl run web -- ./manage.py migrate
  devctl run web -- sh
  devctl run cleanup`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) == 2 && args[1] == "--" {
				return cmdutil.Usagef(cmd, "service or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				run := func(s ops.Stack, _ *stacks.Outputs) error {
					return instances.RunTask(cmd.Context(), s, sess.ServiceName(args[0]))
				}
				return sess.WithStack(cmd.Context(), run)
			}
			return runOnce(cmd.Context(), sess, sess.ServiceName(args[0]), args[1:])
		},
	}
	return sess.PassAfterName(cmd)
}

// runOnce runs argv in a new container of a service.
func runOnce(ctx context.Context, sess *session.Session, service string, argv []string) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		return instances.Once{
			Stack: sess.Stack(c), Hard: sess.Hard,
			Attach: func(ctx context.Context, command instances.Command) error { return attach(ctx, sess, command) },
			Exec: func(ctx context.Context, req api.ExecRequest) (int, error) {
				return execute(ctx, sess, req, nil, io.Discard, io.Discard)
			},
		}.Run(ctx, service, argv)
	})
}

func NewSSHCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "ssh NODE",
		Short: "Open a shell on a node",
		Long: `Opens a login shell on a node as root, and exits with its exit code. Without a terminal, the shell reads commands
from stdin. On your own servers and on clouds, this uses your SSH client. Clouds need your key in devctl:sshKeys, or
the one that you got with "devctl access grant --ssh-key". With such a key, it also works with --access.`,
		Example: `  devctl ssh data-1
  echo 'systemctl is-system-running' | devctl ssh main-1`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NODE"),
		ValidArgsFunction: completion.Nodes(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			if sess.Global.Access != "" && sess.Access.SSHKeys == "" {
				return ops.WithNext(fmt.Errorf("the access of %s has no SSH key", sess.Access.Name),
					"ask an admin of the stack for a new file from `devctl access grant --role admin --ssh-key FILE`")
			}
			return openShell(cmd.Context(), sess, args[0])
		},
	}
}

// EnterContainer returns the start of a command that runs in a container of a node. It gets a terminal if devctl has one.
func EnterContainer(sess *session.Session, container string, options ...string) []string {
	enter := append([]string{"podman", "exec", "--interactive"}, options...)
	if sess.Streams.Terminal() {
		enter = append(enter, "--tty")
	}
	return append(enter, container)
}

// findTarget returns the instance that an argument of exec names. For a node, the result has no unit.
func findTarget(cmd *cobra.Command, sess *session.Session, arg string) (api.Assignment, error) {
	name, isNode := strings.CutPrefix(arg, "node/")
	node := api.Assignment{Node: name}
	if isNode {
		return node, nil
	}
	nodes, services, err := targets(cmd.Context(), sess)
	if err != nil || services == nil {
		return node, err
	}
	if !slices.Contains(nodes, name) {
		return findInstance(cmd.Context(), sess, strings.TrimPrefix(name, "service/"), nodes)
	}
	if role, _, _ := strings.Cut(name, "-"); slices.Contains(services(), role) {
		const both = "%s may be a node or an instance of service %s: write node/%[1]s or service/%[1]s"
		return node, cmdutil.Usagef(cmd, both, name, role)
	}
	return node, nil
}

// findInstance returns an instance, or the first one of a service. others are names that the command takes too.
func findInstance(ctx context.Context, sess *session.Session, name string, others []string) (api.Assignment, error) {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return api.Assignment{}, err
	}
	defer c.Close()
	found, _, err := instances.Find(ctx, sess.Stack(c), sess.ServiceName(name), others)
	return found, err
}

// targets returns the names of nodes and services. Both are nil if the spec has no Compose files.
func targets(ctx context.Context, sess *session.Session) (nodes []string, services func() []string, err error) {
	if sess.Global.Access != "" {
		return reportedTargets(ctx, sess)
	}
	spec, err := sess.Spec()
	if err != nil || len(spec.Services)+len(spec.Apps) == 0 {
		return nil, nil, err
	}
	nodes, err = nodeNames(ctx, sess, spec)
	return nodes, func() []string {
		// A node must be reachable without controllers, and with a broken file.
		all, _ := sess.Services().Load(spec, &compose.Vault{})
		return session.ServiceNames(all)
	}, err
}

// reportedTargets is targets for a user without the project.
func reportedTargets(ctx context.Context, sess *session.Session) (nodes []string, services func() []string, err error) {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	st, err := session.AskStatus(ctx, sess, c)
	nodes = lists.Map(slices.Concat(st.Nodes, st.Missing), func(n api.NodeStatus) string { return n.Name })
	names := lists.Map(st.Services, func(s api.ServiceStatus) string { return s.Name })
	return nodes, func() []string { return names }, err
}

// nodeNames returns the names of all nodes. On clouds, only the controllers know the workers.
func nodeNames(ctx context.Context, sess *session.Session, spec *stacks.Spec) ([]string, error) {
	if sess.Driver(spec.Provider).FixedWorkers {
		return ops.NodeNames(spec), nil
	}
	c, _, err := sess.Reach(ctx, spec.Stack)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	st, err := c.Status(ctx)
	return ops.NodeNames(spec, slices.Concat(st.Nodes, st.Missing)...), err
}
