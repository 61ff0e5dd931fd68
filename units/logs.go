package units

import (
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/base/journald"
)

// instanceName matches the names of services', tasks' and databases' units without ".service". Its groups are the service and the
// instance's number.
var instanceName = regexp.MustCompile(`^` + api.InstancePrefix + `(.+?)(?:(-\d+)(?:` + AnyVersion + `)?|_run-\w+|_once-\d+)$`)

// InstanceOf returns the service of a unit, and the name by which users know the instance: web and web-1. A run has the name of its
// task. For other units, both are empty. ".service" may be missing.
func InstanceOf(unit string) (service, instance string) {
	match := instanceName.FindStringSubmatch(strings.TrimSuffix(unit, ".service"))
	if match == nil {
		return "", ""
	}
	return match[1], match[1] + match[2]
}

// NoteProgram is the name under which devctl adds notes to the log of a service, such as why a container has ended.
const NoteProgram = "devctl"

// IsNote reports whether a program's lines in the log of a service are notes about it. journald says there how many lines it has dropped.
func IsNote(program string) bool { return program == NoteProgram || program == "systemd-journald" }

// routine matches what podman and devctld print around a container that works.
var routine = regexp.MustCompile(`^time="[^"]+" level=(warning|info) |^level=(INFO|WARN) |^Failed to stop health-|^open pidfd: No such process$`)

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
	case IsRun(program): // its output comes through podman, and may look like podman's own
		return true
	}
	return !routine.MatchString(message)
}
