package nodecmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops/transfer"
)

// NewCopyCommand returns `devctl cp`.
func NewCopyCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "cp SOURCE TARGET",
		Short: "Copy files to or from a container of a service",
		Long: `Copies a file or a directory between this machine and the first instance of one of your services. Write the path in the
container as SERVICE:PATH, or as web-2:PATH for the second instance of "web". If TARGET is a directory, the copy goes
into it. If SOURCE ends with "/.", only its content is copied.

In the container, copies belong to its user. Those outside a volume are lost when it restarts.
On this machine, git, builds and mounts leave out new copies, because they may have data. Rename one to use it there.
With --access, this needs the role operator.`,
		Example: `  devctl cp db:/tmp/dump.sql .
  devctl cp ./images/. wiki:/var/www/images`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly("SOURCE", "TARGET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			source, from := splitPlace(args[0])
			target, to := splitPlace(args[1])
			if (source == "") == (target == "") || from == "" || to == "" || from == "-" || to == "-" {
				return cmdutil.Usagef(cmd, "one argument must be SERVICE:PATH, and the other a path on this machine")
			}
			container, err := containerOf(cmd.Context(), sess, source+target)
			if err != nil {
				return err
			}
			container.Created = sess.KeepPrivate
			run := container.Download
			if source == "" {
				run = container.Upload
			}
			if err := run(from, to); err != nil {
				return fmt.Errorf("copy %s to %s: %w", args[0], args[1], err)
			}
			return nil
		},
	}
}

// splitPlace splits SERVICE:PATH. A path on this machine has no service, even if it is ./a:b.
func splitPlace(arg string) (service, path string) {
	service, path, found := strings.Cut(arg, ":")
	if !found || service == "" || service[0] == '.' || service[0] == '/' {
		return "", arg
	}
	return service, path
}

// containerOf returns the container of an instance, or the first one of a service.
func containerOf(ctx context.Context, sess *session.Session, name string) (transfer.Container, error) {
	found, err := findInstance(ctx, sess, name, nil)
	return transfer.Container{Run: func(req api.ExecRequest, in io.Reader, out io.Writer) error {
		var complaint strings.Builder
		req.Node, req.Unit = found.Node, found.Unit
		code, err := execute(ctx, sess, req, in, out, &complaint)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && code != 0:
			return fmt.Errorf("%s (exit code %d)", strings.TrimPrefix(strings.TrimSpace(complaint.String()), "Error: "), code)
		}
		return err
	}}, err
}
