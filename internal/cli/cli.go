// Package cli is devctl's command line. It connects the commands in its folders to the real engine and clouds. Data goes
// to stdout, everything else to stderr.
package cli

import (
	"context"
	"os"

	_ "devctl/internal/cli/background"
	"devctl/internal/cli/commands"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
)

// Main is Run on the process's own streams.
func Main(args []string) int {
	return Run(context.Background(), session.StandardStreams(os.Stdin, os.Stdout, os.Stderr), args)
}

// Run runs devctl with the given arguments, without the program's name. It returns the exit code: 0 done, 1 failed, 2
// wrong usage or spec, 130 cancelled. With `--detailed-exitcode`, only changes return 2.
//
// The first SIGINT or SIGTERM cancels the command's context. The second one also cancels the hard context. A closed terminal or
// pipe acts like the first signal. After a closed pipe, the exit code is the 141 that a shell reports for SIGPIPE.
func Run(ctx context.Context, s session.Streams, args []string) int {
	ctx, hard, stop := interruptible(ctx)
	defer stop()
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)

	d := realDeps(watchPipes(s, interrupt))
	d.Interrupt = func() { interrupt(nil) }
	signIns := d.NewSignIns(ctx)
	d.Hard = driver.WithSession(hard, signIns)
	return commands.Run(driver.WithSession(ctx, signIns), d, args)
}
