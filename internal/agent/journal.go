package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/child"
)

// The agent reports the last evidenceLines of a unit. It finds them in the last journalLines of the journal, because
// systemd logs a lot about a failing unit.
const evidenceLines, journalLines = 10, 60

// journal returns the last log lines that explain why a unit fails.
func journal(ctx context.Context, unit string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	out, err := child.Output(ctx, "journalctl", "--unit="+unit, fmt.Sprintf("--lines=%d", journalLines),
		"--output=json", "--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER", "--no-pager", "--quiet")
	if err != nil {
		return "", fmt.Errorf("read the log of %s: %w", unit, err)
	}
	return telling([]byte(out), strings.TrimSuffix(unit, ".service")), nil
}

// noise matches messages about every failure, which never contain the reason.
var noise = regexp.MustCompile(`: Failed with result '[a-z-]+'\.$|^level=WARN msg="failed soon after its start"` +
	`|\.service: (Killing process|Found left-over process) |^This usually indicates unclean termination`)

// outcome matches what systemd says after a program has given its reason. A signal is a reason of its own.
var outcome = regexp.MustCompile(`process exited, code=exited|^Failed to start |Start request repeated too quickly`)

// telling selects the messages from JSON journal entries that explain a failure: those of the unit itself, notices of
// systemd, and errors. It leaves out the start and the end of each attempt. They fill most of the journal and never
// contain the reason. What each attempt logs appears once, and the cause comes last.
func telling(entries []byte, identifier string) string {
	var lines, ends []string
	for entry := range bytes.Lines(entries) {
		var e struct {
			Message    string `json:"MESSAGE"`
			Priority   string `json:"PRIORITY"` // syslog priority: 3 is an error, 5 a notice
			Identifier string `json:"SYSLOG_IDENTIFIER"`
		}
		// A message that is not text comes as numbers. It is not worth showing.
		if json.Unmarshal(entry, &e) != nil || e.Message == "" {
			continue
		}
		message, worth := plain(strings.TrimRight(e.Message, "\n"))
		if worth && !noise.MatchString(message) && (e.Identifier == identifier || e.Identifier == "systemd" && e.Priority <= "5" || e.Priority <= "3") {
			to := &lines
			if e.Identifier == "systemd" && outcome.MatchString(message) {
				to = &ends
			}
			*to = append(slices.DeleteFunc(*to, func(line string) bool { return line == message }), message)
		}
	}
	ends = ends[max(0, len(ends)-evidenceLines/2):]
	return strings.Join(append(ends, lines[max(0, len(ends)+len(lines)-evidenceLines):]...), "\n")
}

// plain returns the text of a message that is a JSON object, as etcd writes them. Such a message is only worth showing if
// it is a warning or an error.
func plain(message string) (text string, worth bool) {
	var m struct{ Level, Msg, Error string }
	if json.Unmarshal([]byte(message), &m) != nil || m.Msg == "" {
		return message, true
	}
	if m.Error != "" {
		m.Msg += ": " + m.Error
	}
	return m.Msg, m.Level != "info" && m.Level != "debug"
}
