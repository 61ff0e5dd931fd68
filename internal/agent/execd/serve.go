package execd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/creack/pty"

	"devctl/internal/api/execstream"
	"devctl/internal/base/backoff"
)

const (
	pingPause  = 10 * time.Second
	notStarted = 127 // the exit code, as in a shell
)

// Serve runs the command of one connection. If the client leaves, the command loses its streams, as with SSH. Only one
// with a terminal gets a signal, so a script can still clean up.
func Serve(stream io.ReadWriter) error {
	conn := execstream.New(stream)
	var command execstream.Command
	var size execstream.Size
	if err := conn.Expect(execstream.Prepare, &command); err != nil {
		return fmt.Errorf("read the command: %w", err)
	}
	if err := conn.Expect(execstream.Resize, &size); err != nil {
		return fmt.Errorf("read the size of the terminal: %w", err)
	}

	running, err := start(conn, command, size)
	if err != nil {
		fmt.Fprintln(conn.Writer(execstream.Stderr), err)
		err = conn.SendJSON(execstream.Exit, notStarted)
		_, _ = io.Copy(io.Discard, stream)
		return err
	}

	connected, leave := context.WithCancel(context.Background())
	go func() {
		defer leave()
		running.feed(conn)
	}()
	go func() { // feed notices nothing while the command does not read
		defer leave()
		pingUntilClosed(connected, conn)
	}()

	ended := make(chan int)
	go func() { ended <- running.wait(conn) }()
	select {
	case code := <-ended:
		err = conn.SendJSON(execstream.Exit, code)
		<-connected.Done() // closing with unread input could discard the last output
	case <-connected.Done():
		err = running.hangUp(command.Cancel)
		<-ended
	}
	return err
}

// pingUntilClosed sends empty output until that fails, or ctx ends.
func pingUntilClosed(ctx context.Context, conn *execstream.Conn) {
	for backoff.Sleep(ctx, pingPause) == nil {
		if err := conn.Send(execstream.Stdout, nil); err != nil {
			return
		}
	}
}

// process is a command that has started.
type process struct {
	cmd      *exec.Cmd
	input    io.WriteCloser
	terminal *os.File // nil without one
}

func start(conn *execstream.Conn, c execstream.Command, size execstream.Size) (p process, err error) {
	if len(c.Argv) == 0 {
		return p, errors.New("the command is missing")
	}
	p.cmd = exec.Command(c.Argv[0], c.Argv[1:]...)
	if c.Terminal {
		p.cmd.Env = slices.Concat(os.Environ(), []string{"TERM=xterm"}, c.Env)
		p.terminal, err = pty.StartWithSize(p.cmd, window(size))
		p.input = p.terminal
		return p, err
	}
	p.cmd.Env = append(os.Environ(), c.Env...)
	p.cmd.Stdout = conn.Writer(execstream.Stdout)
	p.cmd.Stderr = conn.Writer(execstream.Stderr)
	if p.input, err = p.cmd.StdinPipe(); err != nil {
		return p, err
	}
	return p, p.cmd.Start()
}

func window(s execstream.Size) *pty.Winsize {
	return &pty.Winsize{Cols: uint16(s.Width), Rows: uint16(s.Height)}
}

// feed passes on the client's messages until its connection ends. The command need not read them.
func (p process) feed(conn *execstream.Conn) {
	for {
		var size execstream.Size
		switch t, data, err := conn.Receive(); {
		case err != nil:
			return
		case t == execstream.Stdin:
			_, _ = p.input.Write(data)
		case t == execstream.StdinEnd && p.terminal == nil:
			_ = p.input.Close()
		case t == execstream.Resize && p.terminal != nil && json.Unmarshal(data, &size) == nil:
			_ = pty.Setsize(p.terminal, window(size))
		}
	}
}

// wait returns the exit code, after all output was sent.
func (p process) wait(conn *execstream.Conn) int {
	if p.terminal != nil {
		defer p.terminal.Close()
		_, _ = io.Copy(conn.Writer(execstream.Stdout), p.terminal) // a terminal ends with an error
	}
	_ = p.cmd.Wait() // the state has the result
	if status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return p.cmd.ProcessState.ExitCode()
}

// hangUp tells the command that its client has left.
func (p process) hangUp(cancel []string) error {
	defer p.input.Close()
	if p.terminal != nil {
		_ = p.cmd.Process.Signal(syscall.SIGHUP) // it may have just ended
	}
	if len(cancel) == 0 {
		return nil
	}
	return exec.Command(cancel[0], cancel[1:]...).Run()
}
