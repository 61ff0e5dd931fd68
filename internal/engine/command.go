package engine

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/blang/semver"
	"github.com/pulumi/pulumi/sdk/v3"
	"github.com/pulumi/pulumi/sdk/v3/go/auto"
)

// terminateGrace is how long pulumi has to write its state after it must stop at once. GitHub kills a cancelled job 2.5 s after
// its second signal, and the lock must be gone by then.
const terminateGrace = time.Second

// outputGrace is how long other processes may keep the output of pulumi open after it has exited.
const outputGrace = 3 * time.Second

// command runs the pulumi CLI for the Automation API. It differs from the API's own command:
//   - The CLI runs in its own process group. Ctrl-C in a terminal therefore only reaches it once, through devctl. A
//     second SIGINT would stop pulumi at once.
//   - The CLI is killed when devctl exits.
//   - A cancelled context asks the CLI to finish, and then waits as long as that takes.
//   - It starts no process for unnecessary requests of the API (see answer).
type command struct {
	path   string
	env    func() []string
	kill   <-chan struct{}
	exists func(stack string) bool
	// stopped cleans up after a process that kill has stopped.
	stopped func(ctx context.Context, pid int)
}

var _ auto.PulumiCommand = (*command)(nil)

// Version returns the SDK's version. findPulumi has checked that the CLI has at least this one.
func (c *command) Version() semver.Version { return sdk.Version }

// Run runs pulumi and returns its output and exit code.
func (c *command) Run(ctx context.Context, dir string, stdin io.Reader, stdouts, stderrs []io.Writer, env []string,
	args ...string) (string, string, int, error) {
	if out, known := c.answer(args); known {
		return out, "", 0, nil
	}
	if err := ctx.Err(); err != nil {
		return "", "", -1, err
	}
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(c.path, append([]string{"--non-interactive"}, lazily(args)...)...)
	cmd.Dir = dir
	cmd.Env = append(append(c.env(), env...), "PULUMI_AUTOMATION_API=true")
	cmd.Stdin = stdin
	cmd.Stdout = io.MultiWriter(append(slices.Clone(stdouts), &stdout)...)
	cmd.Stderr = io.MultiWriter(append(slices.Clone(stderrs), &stderr)...)
	// The kernel kills pulumi when the thread that started it exits, so that thread must stay.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = processAttributes()
	cmd.WaitDelay = outputGrace
	if err := cmd.Start(); err != nil {
		return "", "", -1, fmt.Errorf("start %s: %w", c.path, err)
	}
	done, watched := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(watched)
		c.watch(ctx, cmd.Process, done)
	}()
	err := cmd.Wait()
	close(done)
	<-watched
	select {
	case <-c.kill:
		c.stopped(ctx, cmd.Process.Pid)
	default:
	}
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		fmt.Fprintf(&stderr, "\nerror: pulumi was ended by a signal (%s); run the command again", status.Signal())
	}
	return stdout.String(), stderr.String(), cmd.ProcessState.ExitCode(), err
}

// lazily makes a run look for a provider's plugin only when a resource needs it. Otherwise pulumi first looks for the
// plugins of all resources in the state. It would also ask GitHub for the newest plugin of a provider that this process
// serves, which takes half a second. The Automation API has no option for this (pulumi v3.277).
func lazily(args []string) []string {
	if len(args) == 0 || !slices.Contains([]string{"preview", "up", "refresh", "destroy"}, args[0]) {
		return args
	}
	return append(slices.Clone(args), "--skip-plugin-pre-install")
}

// watch stops pulumi if necessary, until done is closed.
func (c *command) watch(ctx context.Context, p *os.Process, done <-chan struct{}) {
	interrupt := func() { _ = p.Signal(os.Interrupt) } // only fails if the process has exited
	select {
	case <-done:
		return
	case <-c.kill:
	case <-ctx.Done():
		interrupt()
		select {
		case <-done:
			return
		case <-c.kill:
		}
	}
	// After a second signal, pulumi stops its current work and saves its progress.
	interrupt()
	select {
	case <-done:
	case <-time.After(terminateGrace):
		_ = syscall.Kill(-p.Pid, syscall.SIGKILL)
	}
}

// answer returns pulumi's answer if it is already known or not needed. Each process takes at least 0.2 s. Selecting a
// stack only checks that it exists, and every later command names the stack anyway. After each update the API also
// reads the outputs and the history, but devctl does not use those results.
func (c *command) answer(args []string) (stdout string, known bool) {
	switch {
	case len(args) == 4 && slices.Equal(args[:3], []string{"stack", "select", "--stack"}):
		return "", c.exists(args[3])
	case len(args) > 2 && slices.Equal(args[:2], []string{"stack", "output"}):
		return "{}", true
	case len(args) > 2 && slices.Equal(args[:2], []string{"stack", "history"}):
		return "[]", true
	}
	return "", false
}
