// Package journald reads the JSON of journalctl. It joins the parts into which podman and journald cut long lines.
package journald

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"devctl/internal/base/excerpt"
)

// Options let journalctl print whole entries. They replace an earlier option for its output.
var Options = []string{
	"--all", "--output=json",
	"--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,UNIT,OBJECT_SYSTEMD_UNIT,CONTAINER_PARTIAL_MESSAGE," +
		"CONTAINER_ID,_SYSTEMD_UNIT,_COMM,_PID,_HOSTNAME,_LINE_BREAK",
}

// Entry is one entry of the journal.
type Entry struct {
	Time       int64 `json:"__REALTIME_TIMESTAMP,string"` // microseconds since 1970
	Message    field `json:"MESSAGE"`
	Priority   field `json:"PRIORITY"` // differs between a container's stdout and stderr
	Identifier field `json:"SYSLOG_IDENTIFIER"`
	Program    field `json:"_COMM"`
	Host       field `json:"_HOSTNAME"`
	PID        field `json:"_PID"`
	From       field `json:"_SYSTEMD_UNIT"`
	About      field `json:"UNIT"`                      // in messages of systemd
	Object     field `json:"OBJECT_SYSTEMD_UNIT"`       // in those of journald and of the agent
	Partial    field `json:"CONTAINER_PARTIAL_MESSAGE"` // "true" if podman has not seen the line's end
	LineBreak  field `json:"_LINE_BREAK"`               // "line-max" if journald has cut the line
	Container  field `json:"CONTAINER_ID"`              // set for the output of a container that podman logs
	Cursor     field `json:"__CURSOR"`

	// Options leave these out.
	Transport field `json:"_TRANSPORT"`
	Dropped   field `json:"N_DROPPED"` // how many lines journald's rate limit has suppressed
}

// field is a value in journalctl's JSON: a string, or a list of bytes if it has colours or a part of a character.
type field string

// UnmarshalJSON leaves a field with several values empty.
func (f *field) UnmarshalJSON(text []byte) error {
	if text[0] == '"' && bytes.IndexByte(text, '\\') < 0 { // nearly all are, and decoding would double the time
		*f = field(text[1 : len(text)-1])
		return nil
	}

	var raw []byte
	if json.Unmarshal(text, (*string)(f)) != nil && json.Unmarshal(text, &raw) == nil {
		*f = field(raw)
	}
	return nil
}

// Unit returns the unit that the entry is about, or "".
func (e Entry) Unit() string { return string(cmp.Or(e.About, e.Object, e.From)) }

// Indent starts the further lines of a message.
const Indent = "    "

// Text returns what follows the time in a line of the log. Further lines of the message are indented, so none of them
// looks like another entry.
func (e Entry) Text() string {
	source := string(e.Host + " " + cmp.Or(e.Identifier, e.Program, "unknown"))
	if e.PID != "" {
		source += "[" + string(e.PID) + "]"
	}
	message := strings.TrimRight(excerpt.Plain(string(e.Message)), "\r\n")
	message = strings.ReplaceAll(message, "\n", "\n"+Indent)
	return source + ": " + strings.ToValidUTF8(message, "?")
}

const timeLayout = "2006-01-02T15:04:05-0700"

// Line returns a line of the log, without its end. micros and text are the Time and the Text of an entry.
func Line(micros int64, text string) string {
	return time.UnixMicro(micros).UTC().Format(timeLayout) + " " + text
}

// Parsed is a line of the log in its parts.
type Parsed struct {
	Time    time.Time
	Text    string // without the machine's name
	Program string
	Message string
}

// Parse splits what Line has returned. It returns false for a line that continues a message.
func Parse(line string) (Parsed, bool) {
	stamp, rest, _ := strings.Cut(line, " ")
	at, err := time.Parse(timeLayout, stamp)
	if err != nil {
		at, err = time.Parse(time.RFC3339, stamp) // as newer versions of journalctl print it
	}
	if err != nil {
		return Parsed{}, false
	}

	_, text, _ := strings.Cut(rest, " ")
	source, message, _ := strings.Cut(text, ": ")
	program, _, _ := strings.Cut(source, "[")
	return Parsed{Time: at.UTC(), Text: text, Program: program, Message: message}, true
}
