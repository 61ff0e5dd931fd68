package nodecmd

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/access"
)

// NewForwardCommand returns `devctl forward`.
func NewForwardCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "forward SERVICE [LOCAL:]PORT",
		Short: "Forward a local port to a service",
		Long: `Listens on 127.0.0.1 and forwards each connection to a TCP port of one of your services, until you press Ctrl-C.
The port does not have to be published. For the second instance of "web", write "web-2". With 0 as LOCAL, devctl
chooses a free port. It prints the address.

Connections go through the controllers, and need no SSH. With --access, you need the role operator.`,
		Example: `  devctl forward db 5432
  devctl forward web 8000:80
  devctl --access prod-bob.json forward db 0:5432`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("SERVICE", "PORT"),
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			local, far, both := strings.Cut(args[1], ":")
			if !both {
				far = local
			}
			_, errLocal := strconv.ParseUint(local, 10, 16)
			port, err := strconv.ParseUint(far, 10, 16)
			if errLocal != nil || err != nil || port == 0 {
				return cmdutil.Usagef(cmd, "%q is not a TCP port: write 5432, or 15432:5432 for another port on this machine", args[1])
			}
			return runForward(cmd.Context(), sess, local, api.ForwardRequest{Name: sess.ServiceName(args[0]), Port: int(port)})
		},
	}
}

func runForward(ctx context.Context, sess *session.Session, local string, to api.ForwardRequest) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	connect := func(ctx context.Context) (io.ReadWriteCloser, error) { return c.Forward(ctx, to) }
	trial, err := connect(ctx) // a mistake should end the command, and not each client
	if err != nil {
		return err
	}
	_ = trial.Close()
	l, err := net.Listen("tcp", "127.0.0.1:"+local)
	if err != nil {
		return ops.WithNext(err, "%s chooses a free port", fmt.Sprintf("forward %s 0:%d", to.Name, to.Port))
	}
	fmt.Fprintln(sess.Streams.Out, l.Addr())
	sess.Say("Forwarding %s to port %d of %s. Press Ctrl-C to stop.", l.Addr(), to.Port, to.Name)
	var mu sync.Mutex
	return access.Forward(ctx, l, connect, func(err error) {
		mu.Lock()
		defer mu.Unlock()
		sess.Say("warning: %v", err)
	})
}
