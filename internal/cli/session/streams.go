package session

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"

	"devctl/internal/cli/output"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver/process"
)

// Streams are a command's input and outputs, and their properties.
type Streams struct {
	In  io.Reader
	Out io.Writer // data
	Err io.Writer // everything else

	InTerminal, OutTerminal, ErrTerminal bool

	Size func() (width, height int) // of the terminal, or zeros
	// Hidden prepares to read a line from the terminal without showing the input. restore shows the input again, even
	// if read never returned.
	Hidden func() (read func() (string, error), restore func(), err error)
	// Raw prepares the terminal for a program on a node until restore is called. Keys go to the program unchanged, and
	// sizes reports the terminal's size.
	Raw func() (sizes <-chan process.Size, restore func(), err error)
}

// Terminal reports whether a program on a node can use the terminal.
func (s Streams) Terminal() bool { return s.InTerminal && s.OutTerminal && s.ErrTerminal }

// StandardStreams returns the streams of a process's files.
func StandardStreams(in, out, err *os.File) Streams {
	terminal := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
	return Streams{
		In:  in,
		Out: out,
		Err: err,

		InTerminal:  terminal(in),
		OutTerminal: terminal(out),
		ErrTerminal: terminal(err),

		Size: func() (int, int) {
			for _, f := range []*os.File{err, out, in} {
				if width, height, e := term.GetSize(int(f.Fd())); e == nil {
					return width, height
				}
			}
			return 0, 0
		},
		Hidden: func() (func() (string, error), func(), error) {
			state, e := term.GetState(int(in.Fd()))
			if e != nil {
				return nil, nil, e
			}
			read := func() (string, error) {
				line, e := term.ReadPassword(int(in.Fd()))
				return string(line), e
			}
			return read, func() { _ = term.Restore(int(in.Fd()), state) }, nil
		},
		Raw: func() (<-chan process.Size, func(), error) {
			state, e := term.MakeRaw(int(in.Fd()))
			if e != nil {
				return nil, nil, e
			}
			sizes, stop := followSize(in)
			return sizes, func() {
				stop()
				_ = term.Restore(int(in.Fd()), state)
			}, nil
		},
	}
}

// followSize sends the size of a terminal, now and after each change, until stop is called.
func followSize(terminal *os.File) (sizes <-chan process.Size, stop func()) {
	changes := make(chan os.Signal, 1)
	signal.Notify(changes, syscall.SIGWINCH)
	changes <- syscall.SIGWINCH // for the initial size

	all := make(chan process.Size)
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-done:
				return
			case <-changes:
			}
			width, height, err := term.GetSize(int(terminal.Fd()))
			if err != nil || width <= 0 || height <= 0 {
				continue
			}
			select {
			case <-done:
				return
			case all <- process.Size{Width: uint(width), Height: uint(height)}:
			}
		}
	}()
	return all, func() {
		signal.Stop(changes)
		close(done)
	}
}

// OutStyle returns the style of stdout. It uses colours only on a terminal.
func (s *Session) OutStyle() output.Style {
	return output.Style{On: s.Streams.OutTerminal && s.colour()}
}

func (s *Session) ErrStyle() output.Style {
	return output.Style{On: s.Streams.ErrTerminal && s.colour()}
}

// colour also reads NO_COLOR itself, because errors in the command line happen before flags are read from the
// environment.
func (s *Session) colour() bool {
	return !s.Global.NoColor && s.Getenv("NO_COLOR") == "" && s.Getenv("TERM") != "dumb"
}

// Display starts showing progress on stderr; the caller closes it.
func (s *Session) Display() *progress.Display {
	s.shown = progress.New(s.Streams.Err, progress.Options{
		Live:  s.Streams.ErrTerminal && s.Getenv("TERM") != "dumb",
		Size:  s.Streams.Size,
		Style: s.ErrStyle(),
		Quiet: s.Global.Quiet,
		Now:   s.Now,
	})
	return s.shown
}

// WriteList writes data in a format. A table without rows becomes the sentence none.
func (s *Session) WriteList(format output.Format, data any, table *output.Grid, none string, args ...any) error {
	lines := table.Lines()
	if table.Empty() {
		lines = []string{fmt.Sprintf(none, args...)}
	}
	return s.Write(format, data, lines...)
}

// Write writes the result of a command: data as JSON or YAML, or else the lines.
func (s *Session) Write(format output.Format, data any, lines ...string) error {
	return output.Write(s.Streams.Out, format, data, func(w io.Writer) error { return output.WriteLines(w, lines) })
}

// Warnf is Say for a warning.
func (s *Session) Warnf(format string, args ...any) {
	s.Say("%s%s", s.ErrStyle().Warn("warning: "), fmt.Sprintf(format, args...))
}
