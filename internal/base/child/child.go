// Package child runs programs to their end. Its errors quote what the program has complained about. They have no
// arguments, which may be long or private.
package child

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"devctl/internal/base/excerpt"
)

// maxLine is how many characters an error quotes of each line.
const maxLine = 500

// Run runs a program whose output only matters if it fails.
func Run(ctx context.Context, program string, args ...string) error {
	return Finish(exec.CommandContext(ctx, program, args...))
}

// Feed is Run with an input.
func Feed(ctx context.Context, input, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(input)
	return Finish(cmd)
}

// Output returns what a program prints. No error quotes that, because it may be a secret.
func Output(ctx context.Context, program string, args ...string) (string, error) {
	return OutputOf(exec.CommandContext(ctx, program, args...))
}

// Transcript returns all that a program prints, with its complaints, also if it fails.
func Transcript(ctx context.Context, program string, args ...string) (string, error) {
	text, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err != nil {
		err = failure(program, err, string(text))
	}
	return string(text), err
}

// OutputOf is Output for a command with other settings.
func OutputOf(cmd *exec.Cmd) (string, error) {
	var out strings.Builder
	cmd.Stdout = &out
	if err := Finish(cmd); err != nil {
		return "", err
	}
	return out.String(), nil
}

// Finish is Run for a command with other settings.
func Finish(cmd *exec.Cmd) error {
	wait, err := Start(cmd)
	if err != nil {
		return err
	}
	return wait()
}

// Start is the first half of Finish. Without a place for its output, that counts as a part of the complaint.
func Start(cmd *exec.Cmd) (wait func() error, err error) {
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	if cmd.Stdout == nil {
		cmd.Stdout = &complaint
	}
	if err := cmd.Start(); err != nil {
		return nil, failure(cmd.Args[0], err, "")
	}
	return func() error {
		if err := cmd.Wait(); err != nil {
			return failure(cmd.Args[0], err, complaint.String())
		}
		return nil
	}, nil
}

func failure(program string, err error, complaint string) error {
	lines := excerpt.Cause(strings.Split(strings.TrimSpace(complaint), "\n"))
	if len(lines) == 0 {
		return fmt.Errorf("%s: %w", filepath.Base(program), err)
	}
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%.*s", maxLine, line)
	}
	return fmt.Errorf("%s: %w: %s", filepath.Base(program), err, strings.Join(lines, "\n"))
}
