package session

import (
	"context"
	"fmt"

	"devctl/internal/base/textfile"
	"devctl/internal/kinds/maintenance/patching"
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

// SayNotes says which keys of the stack's Compose files devctl adapts, and warns of likely mistakes.
func (d *Session) SayNotes(spec *stacks.Spec) {
	notes, warnings := compose.Remarks(spec, d.Environ())
	notes = append(notes, spec.Notes()...)
	if spec.Facts().Firewall {
		notes = append(notes, compose.WithServices(*spec, d.Environ()).ClosedPortNotes()...)
	}
	for _, line := range stacks.Summarize(notes) {
		d.Say("%s%s", d.ErrStyle().Faint("note: "), line)
	}
	d.Warn(warnings)
	d.Warn(spec.UnfitMachines())
	d.Warn(append(spec.OpenToAll(), compose.UnusedPorts(*spec, d.Environ())...))
	d.Warn(d.risks(spec))
}

// WarnOfOldImages is for a stack without machines. Later, its status names them.
func (d *Session) WarnOfOldImages(ctx context.Context) {
	if old := patching.OldImages(d.ImageDates(ctx), d.Now()); old != "" {
		d.Warnf("%s, and may lack security updates. `%s` chooses the newest packages.", old, d.Command("outdated --update"))
	}
}

// Warn prints warnings about a file, even with --quiet.
func (d *Session) Warn(problems []stacks.Problem) {
	for _, line := range stacks.Summarize(problems) {
		fmt.Fprintln(d.Streams.Err, d.ErrStyle().Warn("warning: ")+line)
	}
}
