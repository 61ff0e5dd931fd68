// Package unitlog chooses the lines of a service's log, and adds devctl's notes to it.
package unitlog

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/api"
	"devctl/internal/base/journald"
	"devctl/units"
)

// Note adds a line that `devctl logs` shows among the output of a unit. It must name the service or the instance.
func Note(unit, message string) error {
	// journalctl shows what root says about a unit among that unit's own lines.
	fields := map[string]string{"OBJECT_SYSTEMD_UNIT": unit, "SYSLOG_IDENTIFIER": NoteProgram}
	if err := journal.Send(message, journal.PriWarning, fields); err != nil {
		return fmt.Errorf("write to the log of %s: %w", unit, err)
	}
	return nil
}

// NoteProgram is the name under which devctl adds notes to the log of a service, such as why a container has ended.
const NoteProgram = "devctl"

// IsNote reports whether a program's lines in the log of a service are notes about it. journald says there how many lines it has dropped.
func IsNote(program string) bool { return program == NoteProgram || program == "systemd-journald" }

// routine matches what podman and devctld print around a container that works.
var routine = regexp.MustCompile(`^time="[^"]+" level=(warning|info) |^level=(INFO|WARN) |^open pidfd: No such process$`)

// IsOutput reports whether an entry in the journal of a service belongs in its log: its own output, a note, or an error that keeps it
// from starting.
func IsOutput(e journald.Entry) bool {
	program := string(e.Identifier)
	message := strings.TrimSpace(string(e.Message))
	switch {
	case !api.IsInstance(program):
		return IsNote(program)
	case e.Container != "":
		return true
	case message == program: // podman names the container that it removes
		return false
	case units.IsRun(program): // its output comes through podman, and may look like podman's own
		return true
	}
	return !routine.MatchString(message)
}
