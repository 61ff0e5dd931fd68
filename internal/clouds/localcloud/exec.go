package localcloud

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"
	"golang.org/x/sync/errgroup"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver/process"
)

// ExecOptions describe a command to run on a node.
type ExecOptions = process.Options

// Exec runs a command on a node of the stack and returns its exit code.
func Exec(ctx context.Context, stack, node string, o ExecOptions) (exit int, err error) {
	return fromCloud(func(c *Cloud) (int, error) { return c.exec(ctx, stack, node, o) })
}

func (c *Cloud) exec(ctx context.Context, stack, node string, o ExecOptions) (exit int, err error) {
	nodes, err := c.Nodes(ctx, stack, "")
	if err != nil {
		return 0, err
	}
	n, found := lists.Find(nodes, func(n Node) bool { return n.Name == node })
	if !found {
		return 0, fmt.Errorf("stack %q has no node %q; run `devctl status -s %s` to see its nodes", stack, node, stack)
	}
	if !n.Running {
		return 0, fmt.Errorf("node %q of stack %q is not running; run `devctl up -s %s` to bring it back", node, stack, stack)
	}
	exit, err = c.execIn(ctx, n.ID, throughShell(o, node))
	return exit, c.Explain(ctx, fmt.Sprintf("run %q on node %s", strings.Join(o.Argv, " "), node), err)
}

// throughShell runs the command through a shell. If the command does not exist, the result is the usual exit code 127
// and a line on stderr. Without a shell, it would be an error of the container runtime. The line starts with the node's
// name.
func throughShell(o ExecOptions, node string) ExecOptions {
	script := `exec "$@"`
	if o.Tied { // Docker closes stdin, and sends no signal
		script = `exec 3<&0 </dev/null; { read -r _ <&3; kill $$; } >/dev/null 2>&1 & exec "$@" 3<&-`
	}
	o.Argv = append([]string{"/bin/sh", "-c", script, node}, o.Argv...)
	return o
}

// run runs a command in a container. It returns the exit code and the output, including stderr.
func (c *Cloud) run(ctx context.Context, id string, argv ...string) (output string, exit int, err error) {
	var printed bytes.Buffer
	exit, err = c.execIn(ctx, id, ExecOptions{Argv: argv, Stdout: &printed, Stderr: &printed})
	return printed.String(), exit, err
}

// execIn runs a command in a container. If ctx ends, the command may continue to run there.
func (c *Cloud) execIn(ctx context.Context, id string, o ExecOptions) (exit int, err error) {
	options := client.ExecCreateOptions{
		Cmd: o.Argv, TTY: o.TTY, AttachStdin: o.Stdin != nil || o.Tied, AttachStdout: true, AttachStderr: true,
	}
	options.Env = o.Env
	if o.TTY {
		options.Env = append(options.Env, "TERM=xterm-256color")
	}
	created, err := c.API.ExecCreate(ctx, id, options)
	if err != nil {
		return 0, err
	}
	streams, err := c.API.ExecAttach(ctx, created.ID, client.ExecAttachOptions{TTY: o.TTY})
	if err != nil {
		return 0, err
	}
	// When ctx ends, closing the connection stops the copying below.
	unwatch := context.AfterFunc(ctx, streams.Close)
	defer func() { unwatch(); streams.Close() }()

	if o.Stdin != nil {
		// Do not wait for stdin. A read from a terminal cannot be cancelled, and the command may not read all input.
		go func() {
			_, _ = io.Copy(streams.Conn, o.Stdin)
			_ = streams.CloseWrite()
		}()
	}
	done := make(chan struct{})
	var copying errgroup.Group
	copying.Go(func() error { return c.resize(ctx, created.ID, o.Sizes, done) })
	copying.Go(func() error {
		defer close(done)
		if o.TTY {
			_, err := io.Copy(o.Stdout, streams.Reader)
			return err
		}
		_, err := stdcopy.StdCopy(o.Stdout, o.Stderr, streams.Reader)
		return err
	})
	if err := copying.Wait(); err != nil && ctx.Err() == nil {
		return 0, err
	}
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	result, err := c.API.ExecInspect(ctx, created.ID, client.ExecInspectOptions{})
	if err != nil {
		return 0, err
	}
	if result.Running {
		return 0, errors.New("the connection to the command was lost")
	}
	return result.ExitCode, nil
}

// resize sends the size of the terminal to Docker until done is closed.
func (c *Cloud) resize(ctx context.Context, exec string, sizes <-chan process.Size, done <-chan struct{}) error {
	for sizes != nil {
		select {
		case size, more := <-sizes:
			if !more {
				return nil
			}
			// The command may have finished already. The other stream reports that.
			_, _ = c.API.ExecResize(ctx, exec, client.ExecResizeOptions{Width: size.Width, Height: size.Height})
		case <-done:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
