package session

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

func TestTimeoutDoesNotCountThePrompt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &Session{}
		keyboard, user := io.Pipe()
		d.Streams.In, d.Streams.Err = keyboard, io.Discard
		cmd := WithTimeout(&cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			time.Sleep(20 * time.Second)
			time.AfterFunc(time.Hour, func() { _, _ = io.WriteString(user, "yes\n") })
			if err := Confirm(ctx, d, "Move it?"); err != nil {
				return err
			}
			<-ctx.Done()
			return ctx.Err()
		}})
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs([]string{"--timeout", "1m"})
		start := time.Now()
		err := cmd.ExecuteContext(t.Context())
		if took := time.Since(start); took != time.Hour+time.Minute || ExitCode(err) != ExitFailed {
			t.Errorf("the command ended after %v with exit code %d: %v", took, ExitCode(err), err)
		}
	})
}
