// Package nodecmd has the commands that run programs on nodes and read their logs.
package nodecmd

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/host"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

func NewExecCommand(d *session.Session) *cobra.Command {
	var user string
	cmd := &cobra.Command{
		Use:   "exec NODE|SERVICE [--] COMMAND [ARG...]",
		Short: "Run a command on a node, or in a container of a service",
		Long: `Runs a command on a node as root, and exits with its exit code. With the name of one of your own services, the
command runs in the container of its first instance. For the second instance of "web", write "web-2". If a node and an
instance have the same name, write node/worker-2 or service/worker-2. The command gets a terminal if stdin, stdout and
stderr are terminals.

On clouds, this uses your SSH client and your key in devctl:sshKeys.`,
		Example: `  devctl exec main-1 -- systemctl --failed
  devctl exec web -- sh
  devctl exec -u postgres db -- psql
  devctl exec data-1 -- podman ps
  devctl exec worker-1 -- cat /etc/devctl/node.env > worker-1.env`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) == 2 && args[1] == "--" {
				return session.Usagef(cmd, "node or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: session.CompleteTargets(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			argv := args[1:]
			if argv[0] == "--" {
				argv = argv[1:]
			}
			spec, err := d.Spec()
			if err != nil {
				return err
			}
			onNode, options := argv, []string(nil)
			if user != "" {
				onNode, options = append([]string{"runuser", "--user=" + user, "--"}, argv...), []string{"--user=" + user}
			}
			name, isNode := strings.CutPrefix(args[0], "node/")
			if isNode || len(spec.Services) == 0 {
				return RunOnNode(cmd.Context(), d, name, onNode)
			}
			nodes, err := nodeNames(cmd.Context(), d, spec)
			if err != nil {
				return err
			}
			if slices.Contains(nodes, name) {
				services, _ := d.Services().Load(spec, &compose.Vault{}) // a node must be reachable without controllers, and with a broken file
				if role, _, _ := strings.Cut(name, "-"); slices.Contains(session.ServiceNames(services), role) {
					return session.Usagef(cmd, "%s may be a node or an instance of service %s: write node/%[1]s or service/%[1]s", name, role)
				}
				return RunOnNode(cmd.Context(), d, name, onNode)
			}
			c, _, err := d.Reach(cmd.Context(), spec.Stack)
			if err != nil {
				return err
			}
			defer c.Close()
			found, _, err := d.Stack(c).Instance(cmd.Context(), strings.TrimPrefix(name, "service/"), nodes)
			if err != nil {
				return err
			}
			enter := EnterContainer(d, strings.TrimSuffix(found.Unit, ".service"), options...)
			return RunOnNode(cmd.Context(), d, found.Node, append(enter, argv...))
		},
	}
	cmd.Flags().StringVarP(&user, "user", "u", "", "run as this user; in a container also UID or USER:GROUP")
	cmd.Flags().SetInterspersed(false) // flags after NODE belong to the command
	return cmd
}

func NewRunCommand(d *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run SERVICE [[--] COMMAND [ARG...]]",
		Short: "Run a service or a command once",
		Long: `Runs a command in a new container with the image, the variables, the files and the volumes of one of your own
services, and exits with its exit code. The container is deleted afterwards. It runs on the same worker as the first
instance of the service, and reaches other services in the same way. For a service that ends by itself, it runs where
the next run would. That run waits until the command has ended.

Without a command, it runs a service that ends by itself, for example before its schedule, and waits
until it has ended.`,
		Example: `  devctl run web -- ./manage.py migrate
  devctl run web -- sh
  devctl run cleanup`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) == 2 && args[1] == "--" {
				return session.Usagef(cmd, "service or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: session.CompleteServices(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				c, err := d.Connect(cmd.Context())
				if err != nil {
					return err
				}
				defer c.Close()
				show := d.Display()
				defer show.Close()
				return d.Stack(c).Run(cmd.Context(), args[0])
			}
			argv := args[1:]
			if argv[0] == "--" {
				argv = argv[1:]
			}
			spec, err := d.Spec()
			if err != nil {
				return err
			}
			return runOnce(cmd.Context(), d, spec, args[0], argv)
		},
	}
	cmd.Flags().SetInterspersed(false)
	return cmd
}

// runOnce runs argv in a new container of a service.
func runOnce(ctx context.Context, d *session.Session, spec *stacks.Spec, service string, argv []string) error {
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	return ops.Once{
		Stack: d.Stack(c), Terminal: d.Streams.Terminal(), Exec: ExecOn(d, spec), Hard: d.Hard,
		Attach: func(ctx context.Context, node string, argv []string) error { return RunOnNode(ctx, d, node, argv) },
	}.Run(ctx, service, argv)
}

// ExecOn returns how commands without a terminal run on the nodes of a stack.
func ExecOn(d *session.Session, spec *stacks.Spec) ops.Exec {
	return func(ctx context.Context, node string, argv []string, in io.Reader, out, errs io.Writer) (int, error) {
		if exec := d.Driver(spec.Provider).Exec; exec != nil {
			return exec(ctx, spec.Stack, node, process.Options{Argv: argv, Stdin: in, Stdout: out, Stderr: errs})
		}
		s, err := sessionOn(ctx, d, node)
		if err != nil {
			return 0, err
		}
		s.Stdin, s.Stdout, s.Stderr = in, out, errs
		return d.SSH(ctx, s, argv)
	}
}

func NewSSHCommand(d *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "ssh NODE",
		Short: "Open a shell on a node",
		Long: `Opens a login shell on a node as root, and exits with its exit code. Without a terminal, the shell reads commands
from stdin. On clouds, this uses your SSH client and your key in devctl:sshKeys, or the one that you got with
"devctl access grant --ssh-key". With such a key, it also works with --access.`,
		Example: `  devctl ssh data-1
  echo 'systemctl is-system-running' | devctl ssh main-1`,
		Args:              session.Exactly("NODE"),
		ValidArgsFunction: session.CompleteNodes(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			shell := []string{"/bin/bash", "--login"}
			switch {
			case d.Global.Access == "":
				return RunOnNode(cmd.Context(), d, args[0], shell)
			case d.Access.SSHKeys == "":
				return ops.WithNext(fmt.Errorf("the access of %s has no SSH key", d.Access.Name),
					"ask an admin of the stack for a new file from `devctl access grant --role admin --ssh-key FILE`")
			}
			return runOnMachine(cmd.Context(), d, args[0], shell, nil)
		},
	}
}

// EnterContainer returns the start of a command that runs in a container of a node. It gets a terminal if devctl has one.
func EnterContainer(d *session.Session, container string, options ...string) []string {
	enter := append([]string{"podman", "exec", "--interactive"}, options...)
	if d.Streams.Terminal() {
		enter = append(enter, "--tty")
	}
	return append(enter, container)
}

// RunOnNode runs argv on a node with the command's own streams. devctl exits with the same exit code.
func RunOnNode(ctx context.Context, d *session.Session, node string, argv []string, env ...string) error {
	spec, err := d.Spec()
	if err != nil {
		return err
	}
	exec := d.Driver(spec.Provider).Exec
	if exec == nil {
		return runOnMachine(ctx, d, node, argv, env)
	}
	if err := ops.CheckNode(spec.Stack, node, ops.NodeNames(spec)); err != nil {
		return ops.WithNext(err, "%s shows the nodes", "status")
	}
	s := d.Streams
	o := process.Options{Argv: argv, Stdin: s.In, Stdout: s.Out, Stderr: s.Err, Env: env}
	if s.Terminal() {
		sizes, restore, err := s.Raw()
		if err != nil {
			return fmt.Errorf("prepare the terminal for %q: %w", node, err)
		}
		defer restore()
		o.TTY, o.Sizes = true, sizes
	}
	code, err := exec(ctx, spec.Stack, node, o)
	return ended(ctx, node, argv, code, err, d.Command("status")+" shows the nodes, "+d.Command("up")+" replaces missing ones")
}

// ended returns the result of a command on a node. next is what to do if it could not run.
func ended(ctx context.Context, node string, argv []string, code int, err error, next string) error {
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return ops.WithNext(fmt.Errorf("run %q on %s: %w", argv[0], node, err), next)
	case code != 0:
		return &session.ExitError{Code: code}
	}
	return nil
}

// runOnMachine is RunOnNode for clouds.
func runOnMachine(ctx context.Context, d *session.Session, node string, argv, env []string) error {
	s, err := sessionOn(ctx, d, node)
	if err != nil {
		return err
	}
	const next = "your SSH key must be in devctl:sshKeys or in your access, and your address in devctl:adminCidrs"
	var prefix []string
	if len(env) > 0 { // process lists and sudo's log show arguments, so the variables go through a file that only root can read
		var file strings.Builder
		s.Stdin, s.Stdout, s.Stderr = strings.NewReader(strings.Join(env, "\n")+"\n"), &file, d.Streams.Err
		code, err := d.SSH(ctx, s, []string{"/bin/sh", "-ec", `file=$(mktemp); cat >"$file"; printf %s "$file"`})
		if err := ended(ctx, node, argv, code, err, next); err != nil {
			return err
		}
		prefix = []string{"/bin/sh", "-ec", `while IFS= read -r line; do export "$line"; done <"$0"; rm "$0"; exec "$@"`, file.String()}
	}
	s.Terminal, s.Stdin, s.Stdout, s.Stderr = d.Streams.Terminal(), d.Streams.In, d.Streams.Out, d.Streams.Err
	code, err := d.SSH(ctx, s, append(prefix, argv...))
	return ended(ctx, node, argv, code, err, next)
}

// sessionOn returns how SSH reaches a node on a cloud.
func sessionOn(ctx context.Context, d *session.Session, node string) (s remote.Session, err error) {
	home, err := host.DataDir(d.Getenv)
	if err != nil {
		return s, err
	}
	c, out, err := d.Controllers(ctx)
	if err != nil {
		return s, err
	}
	defer c.Close()
	s.KnownHosts = filepath.Join(home, "known_hosts")
	s.Machine, s.Via, err = d.Stack(c).Route(ctx, out, node)
	return s, err
}

// nodeNames returns the names of all nodes. On clouds, only the controllers know the workers.
func nodeNames(ctx context.Context, d *session.Session, spec *stacks.Spec) ([]string, error) {
	if d.Driver(spec.Provider).FixedWorkers {
		return ops.NodeNames(spec), nil
	}
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	st, err := c.Status(ctx)
	return ops.NodeNames(spec, slices.Concat(st.Nodes, st.Missing)...), err
}
