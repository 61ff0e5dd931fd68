package commands_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

// TestInterruptWhileReadingFiles uses a named pipe as a Compose file that takes forever to read.
func TestInterruptWhileReadingFiles(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"config check", "preview --offline", "up --yes"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:services: [endless.yaml]\n")
			file := filepath.Join(w.Dir, "stacks/endless.yaml")
			if err := syscall.Mkfifo(file, 0o600); err != nil {
				t.Fatal(err)
			}

			ctx, interrupt := context.WithCancel(t.Context())
			go func() {
				pipe, err := os.OpenFile(file, os.O_WRONLY, 0) // waits until the command reads
				interrupt()
				if err == nil {
					<-t.Context().Done()
					_ = pipe.Close()
				}
			}()

			w.RunContext(ctx, strings.Fields(command)...).Want(t, cmdutil.ExitCancelled, "cancelled: interrupted")
		})
	}
}

func TestInterruptWhileReadingStdin(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	in, typing := io.Pipe()
	defer typing.Close()
	w.Session.Streams.In = in

	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(typing, "{") // waits until the command reads
		interrupt()
	}()

	w.RunContext(ctx, "stack", "import", "-", "--yes").Want(t, cmdutil.ExitCancelled, "cancelled: interrupted")
}
