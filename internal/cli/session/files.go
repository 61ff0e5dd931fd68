package session

import (
	"devctl/internal/base/textfile"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// ReadText is ReadInput for a file that users write. It stops early in one that is too large.
func ReadText(d *Session, file string) ([]byte, error) {
	if file == "-" {
		return textfile.Head(d.Streams.In)
	}
	return textfile.HeadOf(file)
}

// SayNotes says which keys of the stack's Compose files devctl adapts.
func (d *Session) SayNotes(spec *stacks.Spec) {
	for _, line := range stacks.Summarize(compose.Notes(spec, d.Environ())) {
		d.Say("%s%s", d.ErrStyle().Faint("note: "), line)
	}
}
