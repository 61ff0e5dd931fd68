package docscmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"

	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
)

// show writes lines to stdout. On a terminal it uses a pager, as git does.
func show(sess *session.Session, lines []string) error {
	pager := choosePager(sess)
	if pager == "" {
		return output.WriteLines(sess.Streams.Out, lines)
	}

	// The pager handles Ctrl-C itself, and must restore the terminal before devctl exits.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)

	cmd := exec.Command("sh", "-c", pager)
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	cmd.Stdout = sess.Streams.Out
	cmd.Stderr = sess.Streams.Err

	// With these options, less shows colors, exits if the text fits on the screen, and leaves the text there.
	cmd.Env = append(sess.Environ(), "LESS="+cmp.Or(sess.Getenv("LESS"), "FRX"))

	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !exit.Exited() {
		return nil // Ctrl-C in the pager has also reached its shell
	}
	if err != nil {
		return fmt.Errorf("run the pager %q: %w; set PAGER to another one, or use --no-pager", pager, err)
	}
	return nil
}

// choosePager returns a shell command, or "" if the text should be printed directly.
func choosePager(sess *session.Session) string {
	if !sess.Streams.OutTerminal || sess.Getenv("TERM") == "dumb" {
		return ""
	}

	for _, variable := range sess.Environ() {
		if pager, ok := strings.CutPrefix(variable, "PAGER="); ok {
			return pager
		}
	}

	if _, err := exec.LookPath("less"); err != nil {
		return ""
	}
	return "less"
}
