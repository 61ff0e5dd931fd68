package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
)

// interruptible returns two contexts. The first SIGINT or SIGTERM cancels soft, the second cancels hard. A third one
// kills the process. stop restores the default signal handling.
//
// A closed terminal only cancels soft, because both the shell and the kernel may send SIGHUP.
func interruptible(ctx context.Context) (soft, hard context.Context, stop func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(hangups, syscall.SIGHUP)
	}

	hard, cancelHard := context.WithCancel(ctx)
	soft, cancelSoft := context.WithCancel(hard)
	done := make(chan struct{})
	go func() {
		defer signal.Stop(signals)
		for next := []context.CancelFunc{cancelSoft, cancelHard}; len(next) > 0; {
			select {
			case <-signals:
				next[0]()
				next = next[1:]
			case <-hangups:
				cancelSoft()
			case <-done:
				return
			}
		}
	}()
	return soft, hard, func() {
		close(done)
		signal.Stop(hangups)
		cancelHard()
	}
}

// watchPipes lets a closed pipe behind stdout or stderr cancel a command. Otherwise, SIGPIPE would kill devctl in the middle of a
// change. The signal itself cannot serve for this, because closed network connections raise it too.
func watchPipes(s session.Streams, cancel context.CancelCauseFunc) session.Streams {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	s.Out = watched(s.Out, cancel)
	s.Err = watched(s.Err, cancel)
	return s
}

// watched leaves terminals and files as they are, so that other programs can inherit them.
func watched(w io.Writer, cancel context.CancelCauseFunc) io.Writer {
	file, isFile := w.(*os.File)
	if !isFile {
		return w
	}
	if info, err := file.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return w
	}
	return pipe{file: file, cancel: cancel}
}

// pipe discards the output that its reader no longer takes.
type pipe struct {
	file   *os.File
	cancel context.CancelCauseFunc
}

func (p pipe) Write(data []byte) (int, error) {
	n, err := p.file.Write(data)
	if errors.Is(err, syscall.EPIPE) {
		p.cancel(cmdutil.ErrClosedPipe)
		return len(data), nil
	}
	return n, err
}
