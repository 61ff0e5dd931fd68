package readiness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/child"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/lists"
)

const (
	journalTimeout = 10 * time.Second
	// journalLag is how late the journal of a busy node gets the last lines of an attempt.
	journalLag = 2 * time.Second
)

// Output implements Node.
func (Machine) Output(ctx context.Context, unit string, of Attempt, lines int) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	args := []string{
		"--identifier=" + strings.TrimSuffix(unit, ".service"), "--since=" + timestamp(of.Started),
		"--reverse", fmt.Sprint("--lines=", lines), "--all", "--quiet", "--no-pager",
		"--output=json", "--output-fields=MESSAGE,_SYSTEMD_INVOCATION_ID",
	}
	if !of.Ended.IsZero() {
		args = append(args, "--until="+timestamp(of.Ended.Add(journalLag)))
	}
	entries, err := child.Output(ctx, "journalctl", args...)
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return parseOutput([]byte(entries), of.Invocation), nil
}

func timestamp(t time.Time) string { return fmt.Sprintf("@%d.%06d", t.Unix(), t.Nanosecond()/1000) }

// noise matches what podman, systemd and devctld write into the log of a service.
var noise = regexp.MustCompile(`^time="[^"]+" level=warning |^level=WARN msg="the program has ended"` +
	`|^open pidfd: No such process$|^app-\S+_run-\d+$`)

// parseOutput returns the lines of one attempt, from journal entries that start with the newest.
func parseOutput(entries []byte, invocation string) (lines []string) {
	for entry := range bytes.Lines(entries) {
		var e struct {
			Message    message `json:"MESSAGE"`
			Invocation string  `json:"_SYSTEMD_INVOCATION_ID"` // missing if the process had already ended
		}
		if json.Unmarshal(entry, &e) != nil {
			continue
		}
		ofAnother := invocation != "" && e.Invocation != "" && e.Invocation != invocation
		line := strings.TrimRight(excerpt.Plain(string(e.Message)), " \r\n")
		if !ofAnother && line != "" && !noise.MatchString(line) {
			lines = append(lines, strings.ReplaceAll(line, "\t", "  "))
		}
	}
	slices.Reverse(lines)
	return lines
}

// message is a field of the journal. One with control characters, such as colours, comes as a list of numbers.
type message string

func (m *message) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte("[")) {
		return json.Unmarshal(data, (*string)(m))
	}
	var text []byte
	err := json.Unmarshal(data, &text)
	*m = message(text)
	return err
}

// fit joins lines, and shortens the longest ones until all have at most size bytes.
func fit(lines []string, size int) string {
	const minWidth = 30
	for width := size; ; width -= width / 10 {
		text := strings.Join(lists.Map(lines, func(line string) string { return shorten(line, width) }), "\n")
		if len(text) <= size || width < minWidth {
			return text
		}
	}
}

// shorten removes the middle of a long line. Many errors start with a long path, and end with their cause.
func shorten(line string, width int) string {
	if len(line) > width {
		line = line[:width/3] + "…" + line[len(line)-width*2/3:]
	}
	return strings.ToValidUTF8(line, "")
}
