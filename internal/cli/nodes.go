package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/compose"
	"devctl/internal/localcloud"
	"devctl/internal/ops"
	"devctl/internal/remote"
	"devctl/stacks"
	"devctl/units"
)

func newExecCommand(d *deps) *cobra.Command {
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
  devctl exec data-1 -- podman ps
  devctl exec worker-1 -- cat /etc/devctl/node.env > worker-1.env`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) == 2 && args[1] == "--" {
				return usagef(cmd, "node or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: completeTargets(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			argv := args[1:]
			if argv[0] == "--" {
				argv = argv[1:]
			}
			spec, err := d.spec()
			if err != nil {
				return err
			}
			name, isNode := strings.CutPrefix(args[0], "node/")
			if isNode || len(spec.Services) == 0 {
				return runOnNode(cmd.Context(), d, name, argv)
			}
			nodes, err := d.nodeNames(cmd.Context(), spec)
			if err != nil {
				return err
			}
			if slices.Contains(nodes, name) {
				services, _ := d.services().Load(spec, &compose.Vault{}) // a node must be reachable without controllers, and with a broken file
				if role, _, _ := strings.Cut(name, "-"); slices.Contains(serviceNames(services), role) {
					return usagef(cmd, "%s may be a node or an instance of service %s: write node/%[1]s or service/%[1]s", name, role)
				}
				return runOnNode(cmd.Context(), d, name, argv)
			}
			found, _, err := instanceOf(cmd, d, spec, strings.TrimPrefix(name, "service/"), nodes)
			if err != nil {
				return err
			}
			enter := enterContainer(d, strings.TrimSuffix(found.Unit, ".service"))
			return runOnNode(cmd.Context(), d, found.Node, append(enter, argv...))
		},
	}
	cmd.Flags().SetInterspersed(false) // flags after NODE belong to the command
	return cmd
}

func newRunCommand(d *deps) *cobra.Command {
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
				return usagef(cmd, "service or command is missing: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: completeServices(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				c, err := d.connect(cmd.Context())
				if err != nil {
					return err
				}
				defer c.Close()
				show := d.display()
				defer show.Close()
				return d.stack(c).Run(cmd.Context(), args[0])
			}
			argv := args[1:]
			if argv[0] == "--" {
				argv = argv[1:]
			}
			spec, err := d.spec()
			if err != nil {
				return err
			}
			return runOnce(cmd, d, spec, args[0], argv)
		},
	}
	cmd.Flags().SetInterspersed(false)
	return cmd
}

// cancelTimeout is how long a node has to end the container of an interrupted command.
const cancelTimeout = time.Minute

// runOnce runs argv in a new container of a service.
func runOnce(cmd *cobra.Command, d *deps, spec *stacks.Spec, name string, argv []string) error {
	ctx := cmd.Context()
	found, service, err := instanceOf(cmd, d, spec, name, nil)
	if service.Trigger != nil {
		found, err = hold(ctx, d, service.Name)
	}
	if err != nil {
		return err
	}
	service.Disk = found.Instance.Disk
	number := 1 + rand.N[uint16](math.MaxUint16)
	argv = units.Once(service, found.Unit, number, d.streams.terminal(), argv)
	if service.Trigger != nil {
		argv = units.Held(found.Unit, argv)
	}
	err = runOnNode(ctx, d, found.Node, argv)
	if ctx.Err() != nil { // the end of the connection does not end the container
		ctx, cancel := context.WithTimeout(d.hard, cancelTimeout)
		defer cancel()
		if code, failed := d.execOn(spec)(ctx, found.Node, units.CancelOnce(found.Unit, number), nil, io.Discard, io.Discard); failed != nil || code != 0 {
			return ops.WithNext(err, "the command may still run: %s", "exec node/"+found.Node+" -- podman ps")
		}
	}
	return err
}

func hold(ctx context.Context, d *deps, service string) (api.Assignment, error) {
	c, err := d.connect(ctx)
	if err != nil {
		return api.Assignment{}, err
	}
	defer c.Close()
	return d.stack(c).Hold(ctx, service)
}

// execOn returns how commands without a terminal run on the nodes of a stack.
func (d *deps) execOn(spec *stacks.Spec) ops.Exec {
	return func(ctx context.Context, node string, argv []string, in io.Reader, out, errs io.Writer) (int, error) {
		if spec.Provider == stacks.ProviderLocal {
			return d.exec(ctx, spec.Stack, node, localcloud.ExecOptions{Argv: argv, Stdin: in, Stdout: out, Stderr: errs})
		}
		s, err := sessionOn(ctx, d, spec, node)
		if err != nil {
			return 0, err
		}
		s.Stdin, s.Stdout, s.Stderr = in, out, errs
		return d.ssh(ctx, s, argv)
	}
}

func newSSHCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:   "ssh NODE",
		Short: "Open a shell on a node",
		Long: `Opens a login shell on a node as root, and exits with its exit code. Without a terminal, the shell reads commands
from stdin. On clouds, this uses your SSH client and your key in devctl:sshKeys.`,
		Example: `  devctl ssh data-1
  echo 'systemctl is-system-running' | devctl ssh main-1`,
		Args:              exactly("NODE"),
		ValidArgsFunction: completeNodes(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runOnNode(cmd.Context(), d, args[0], []string{"/bin/bash", "--login"})
		},
	}
}

// enterContainer returns the start of a command that runs in a container of a node. It gets a terminal if devctl has one.
func enterContainer(d *deps, container string, options ...string) []string {
	enter := append([]string{"podman", "exec", "--interactive"}, options...)
	if d.streams.terminal() {
		enter = append(enter, "--tty")
	}
	return append(enter, container)
}

// runOnNode runs argv on a node with the command's own streams. devctl exits with the same exit code.
func runOnNode(ctx context.Context, d *deps, node string, argv []string, env ...string) error {
	spec, err := d.spec()
	if err != nil {
		return err
	}
	if spec.Provider != stacks.ProviderLocal {
		return runOnMachine(ctx, d, spec, node, argv, env)
	}
	if err := knownNode(spec, node, nodeNames(spec)); err != nil {
		return ops.WithNext(&usageError{err: err}, d.command("status")+" shows the nodes")
	}
	s := d.streams
	o := localcloud.ExecOptions{Argv: argv, Stdin: s.In, Stdout: s.Out, Stderr: s.Err, Env: env}
	if s.terminal() {
		sizes, restore, err := s.Raw()
		if err != nil {
			return fmt.Errorf("prepare the terminal for %q: %w", node, err)
		}
		defer restore()
		o.TTY, o.Sizes = true, sizes
	}
	code, err := d.exec(ctx, spec.Stack, node, o)
	return ended(ctx, node, argv, code, err, d.command("status")+" shows the nodes, "+d.command("up")+" replaces missing ones")
}

// ended returns the result of a command on a node. next is what to do if it could not run.
func ended(ctx context.Context, node string, argv []string, code int, err error, next string) error {
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return ops.WithNext(fmt.Errorf("run %q on %s: %w", argv[0], node, err), next)
	case code != 0:
		return &exitError{code: code}
	}
	return nil
}

// runOnMachine is runOnNode for clouds.
func runOnMachine(ctx context.Context, d *deps, spec *stacks.Spec, node string, argv, env []string) error {
	s, err := sessionOn(ctx, d, spec, node)
	if err != nil {
		return err
	}
	const next = "the spec must have your SSH key in devctl:sshKeys and your address in devctl:adminCidrs"
	var prefix []string
	if len(env) > 0 { // process lists and sudo's log show arguments, so the variables go through a file that only root can read
		var file strings.Builder
		s.Stdin, s.Stdout, s.Stderr = strings.NewReader(strings.Join(env, "\n")+"\n"), &file, d.streams.Err
		code, err := d.ssh(ctx, s, []string{"/bin/sh", "-ec", `file=$(mktemp); cat >"$file"; printf %s "$file"`})
		if err := ended(ctx, node, argv, code, err, next); err != nil {
			return err
		}
		prefix = []string{"/bin/sh", "-ec", `while IFS= read -r line; do export "$line"; done <"$0"; rm "$0"; exec "$@"`, file.String()}
	}
	s.Terminal, s.Stdin, s.Stdout, s.Stderr = d.streams.terminal(), d.streams.In, d.streams.Out, d.streams.Err
	code, err := d.ssh(ctx, s, append(prefix, argv...))
	return ended(ctx, node, argv, code, err, next)
}

// sessionOn returns how SSH reaches a node on a cloud. Only main nodes have public addresses, and one of them leads to the others.
func sessionOn(ctx context.Context, d *deps, spec *stacks.Spec, node string) (remote.Session, error) {
	c, out, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return remote.Session{}, err
	}
	defer c.Close()
	st, err := c.Status(ctx)
	if err != nil {
		return remote.Session{}, ops.WithNext(fmt.Errorf("find the machine of %s: %w", node, err), "ssh core@ADDRESS, to a main node's address in `devctl outputs`")
	}
	public := map[string]string{} // addresses by node
	for i, controller := range out.Controllers {
		public[stacks.NodeName(api.RoleMain, i)], _, _ = net.SplitHostPort(controller) // the spec may have fewer now
	}
	var names []string
	var to, via remote.Machine
	for _, n := range append(st.Nodes, st.Missing...) { // the agent may fail on a machine that runs
		names = append(names, n.Name)
		m := remote.Machine{ID: cmp.Or(n.ID, n.Name), Address: cmp.Or(public[n.Name], n.Address)}
		if n.Name == node {
			to = m
		}
		if via.ID == "" && public[n.Name] != "" {
			via = m
		}
	}
	if err := knownNode(spec, node, names); err != nil {
		return remote.Session{}, ops.WithNext(&usageError{err: err}, d.command("status")+" shows the nodes")
	}
	if public[node] != "" {
		via = remote.Machine{}
	}
	home, err := dataDir(d.getenv)
	if err != nil {
		return remote.Session{}, err
	}
	return remote.Session{Machine: to, Via: via, KnownHosts: filepath.Join(home, "known_hosts")}, nil
}

// instanceOf returns the named instance, or the first one of a service on a node that responds. others are names that the
// command takes too. It also returns a service that has no instance, with an error.
func instanceOf(cmd *cobra.Command, d *deps, spec *stacks.Spec, name string, others []string) (found api.Assignment, service api.Service, err error) {
	c, _, err := d.reach(cmd.Context(), spec.Stack)
	if err != nil {
		return found, service, err
	}
	defer c.Close()
	now, err := c.Assignments(cmd.Context())
	if err != nil {
		return found, service, ops.WithNext(fmt.Errorf("find service %s: %w", name, err), d.command("status")+" shows more")
	}
	if now.Deployment == nil {
		now.Deployment = &api.Deployment{}
	}
	rank := func(a api.Assignment) int {
		if slices.ContainsFunc(now.Live, func(n api.Identity) bool { return n.Name == a.Node }) {
			return a.Instance.Number
		}
		return a.Instance.Number + len(now.Assignments)
	}
	for _, s := range now.Deployment.Services {
		others = append(others, s.Name)
		for _, a := range now.Assignments {
			named := s.Name == name || a.Instance != nil && fmt.Sprintf("%s-%d", s.Name, a.Instance.Number) == name
			if a.Service == s.Name && named && (found.Instance == nil || rank(a) < rank(found)) {
				found, service = a, s
			}
		}
	}
	switch {
	case len(others) == 0:
		return found, service, ops.WithNext(fmt.Errorf("stack %q runs no services of its own", spec.Stack), "name a Compose file as devctl:services in the spec, and run "+d.command("deploy"))
	case found.Instance == nil && now.Deployment.Service(name) != nil:
		err := fmt.Errorf("service %s has no container now, so there is none to enter or to copy", name)
		if service = *now.Deployment.Service(name); service.Trigger != nil {
			return found, service, ops.WithNext(err, "it ends by itself: %s runs a command in a new one", "run "+name+" -- COMMAND")
		}
		return found, service, ops.WithNext(err, "%s shows its instances", "service show "+name)
	case found.Instance == nil:
		return found, service, usagef(cmd, "stack %q has no %q%s (%s)", spec.Stack, name, didYouMean(name, others), strings.Join(others, ", "))
	}
	return found, service, nil
}

// knownNode refuses a name that is not a node of the stack.
func knownNode(spec *stacks.Spec, name string, names []string) error {
	if slices.Contains(names, name) {
		return nil
	}
	return fmt.Errorf("stack %q has no node %q%s (nodes: %s)", spec.Stack, name, didYouMean(name, names), strings.Join(names, ", "))
}

// nodeNames returns the names of all nodes. On clouds, only the controllers know the workers.
func (d *deps) nodeNames(ctx context.Context, spec *stacks.Spec) ([]string, error) {
	names := nodeNames(spec)
	if spec.Provider == stacks.ProviderLocal {
		return names, nil
	}
	c, _, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	st, err := c.Status(ctx)
	for _, n := range st.Nodes {
		if n.Role == api.RoleWorker {
			names = append(names, n.Name)
		}
	}
	return names, err
}

func nodeNames(spec *stacks.Spec) []string {
	var names []string
	for _, id := range spec.AllNodes() {
		names = append(names, id.Name)
	}
	return names
}
