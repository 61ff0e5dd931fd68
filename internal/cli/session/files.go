package session

import (
	"context"
	"fmt"
	"io"
	"os"

	"devctl/internal/base/textfile"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/ops"
	"devctl/stacks"
)

// ReadInput reads a file, or stdin for "-".
func ReadInput(s *Session, file string) ([]byte, error) {
	if file == "-" {
		return s.readStdin(io.ReadAll)
	}
	return os.ReadFile(file)
}

// ReadText is ReadInput for a file that users write. It stops early in one that is too large.
func ReadText(s *Session, file string) ([]byte, error) {
	if file == "-" {
		return s.readStdin(textfile.Head)
	}
	return textfile.HeadOf(file)
}

// readStdin lets Ctrl-C end the wait for input.
func (s *Session) readStdin(read func(io.Reader) ([]byte, error)) ([]byte, error) {
	var data []byte
	err := ops.Abandonable(s.Interrupted, func() (err error) {
		data, err = read(s.Streams.In)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read stdin: %w", err)
	}

	select {
	case <-s.Interrupted: // Ctrl-C also ends the program that writes, so the input may be incomplete
		return nil, context.Canceled
	default:
		return data, nil
	}
}

// WarnOfOldImages is for a stack without machines. Later, its status names them.
func (s *Session) WarnOfOldImages(ctx context.Context) {
	if old := patching.OldImages(s.ImageDates(ctx), s.Now()); old != "" {
		s.Warnf("%s, and may lack security updates. `%s` chooses the newest packages.", old, s.Command("outdated --update"))
	}
}

// Warn prints warnings about a file, even with --quiet.
func (s *Session) Warn(problems []stacks.Problem) {
	for _, line := range stacks.Summarize(problems) {
		fmt.Fprintln(s.Streams.Err, s.ErrStyle().Warn("warning: ")+line)
	}
}
