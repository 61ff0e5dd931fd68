package prompt

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
)

func TestTimeoutDoesNotCountThePrompt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keyboard, user := io.Pipe()
		prompter := Prompter{In: keyboard, Err: io.Discard}
		cmd := cmdutil.WithTimeout(&cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			time.Sleep(20 * time.Second)
			time.AfterFunc(time.Hour, func() { _, _ = io.WriteString(user, "yes\n") })
			if err := prompter.Confirm(ctx, "Move it?"); err != nil {
				return err
			}
			<-ctx.Done()
			return ctx.Err()
		}})
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs([]string{"--timeout", "1m"})
		start := time.Now()
		err := cmd.ExecuteContext(t.Context())
		if took := time.Since(start); took != time.Hour+time.Minute || cmdutil.ExitCode(err) != cmdutil.ExitFailed {
			t.Errorf("the command ended after %v with exit code %d: %v", took, cmdutil.ExitCode(err), err)
		}
	})
}
