package nodecmd

import (
	"context"
	"io"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/ops/remote"
)

// relayed returns the way for a request whose command only the controllers can write.
func relayed(ctx context.Context, sess *session.Session, req api.ExecRequest) (way, error) {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return way{}, err
	}
	defer c.Close()
	conn, err := c.Exec(ctx, req)
	run := func(o process.Options) (int, error) { return remote.Attach(ctx, conn, o) }
	return way{run: run, next: sess.Command("status") + " shows the nodes"}, err
}

// AttachRelayed is RunOnNode for such a request.
func AttachRelayed(ctx context.Context, sess *session.Session, req api.ExecRequest) error {
	req.Terminal = sess.Streams.Terminal()
	w, err := relayed(ctx, sess, req)
	if err != nil {
		return err
	}
	return w.attach(ctx, sess, req.Node, req.Argv[0])
}

// ExecRelayed runs such a request without a terminal, and returns its exit code.
func ExecRelayed(ctx context.Context, sess *session.Session, req api.ExecRequest, in io.Reader, out, errs io.Writer) (int, error) {
	w, err := relayed(ctx, sess, req)
	if err != nil {
		return 0, err
	}
	return w.run(process.Options{Stdin: in, Stdout: out, Stderr: errs})
}
