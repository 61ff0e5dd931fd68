package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
)

// TestClosedTerminal signals the process of all tests, so it does not run in parallel.
func TestClosedTerminal(t *testing.T) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // under nohup, the tests start with this signal ignored
	defer signal.Stop(hangups)

	soft, hard, stop := interruptible(t.Context())
	defer stop()
	send := func(s syscall.Signal) {
		if err := syscall.Kill(os.Getpid(), s); err != nil {
			t.Fatal(err)
		}
	}

	send(syscall.SIGHUP)
	<-soft.Done()
	send(syscall.SIGHUP)
	if hard.Err() != nil {
		t.Error("a closed terminal stops the command at once")
	}
}

func closedPipe(t *testing.T) *os.File {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = writer.Close() })
	_ = reader.Close()
	return writer
}

func TestClosedPipeCancelsTheCommand(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	streams := watchPipes(session.Streams{Err: closedPipe(t)}, cancel)

	_, err := fmt.Fprintln(streams.Err, "progress")

	if err != nil || !errors.Is(context.Cause(ctx), cmdutil.ErrClosedPipe) {
		t.Errorf("the write returns %v, and the command ends with %v", err, context.Cause(ctx))
	}
}

func TestClosedPipeNeedsNoMessage(t *testing.T) {
	t.Parallel()
	var said strings.Builder

	code := Run(t.Context(), session.Streams{Out: closedPipe(t), Err: &said}, []string{"config", "schema"})

	if code != cmdutil.ExitClosedPipe || said.Len() > 0 {
		t.Errorf("exit code %d: %s", code, &said)
	}
}
