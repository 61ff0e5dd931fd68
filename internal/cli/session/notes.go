package session

import (
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// SayNotes says which keys of the stack's Compose files devctl adapts, and warns of likely mistakes.
func (s *Session) SayNotes(spec *stacks.Spec) { s.sayNotes(spec, nil) }

// SayNewNotes is SayNotes without the notes of the last deployment from this machine, unless all is set. Call
// deployed once this deployment has worked.
func (s *Session) SayNewNotes(spec *stacks.Spec, all bool) (deployed func()) {
	record, err := s.Record(spec.Stack)
	if err != nil { // the deployment reports it
		s.SayNotes(spec)
		return func() {}
	}
	file := record + ".notes"

	var known []string
	if !all {
		_ = jsonfile.Read(file, &known) // there may be none
	}
	present := s.sayNotes(spec, known)

	return func() { remember(file, known, present) }
}

// SaidBefore returns the texts that the last call on this machine had for a subject of a stack, and remembers these instead.
func (s *Session) SaidBefore(stack, subject string, texts []string) (before []string) {
	record, err := s.Record(stack)
	if err != nil {
		return nil
	}
	file := record + "." + subject

	_ = jsonfile.Read(file, &before) // there may be none
	remember(file, before, texts)
	return before
}

// remember stores what was said, if it differs from what the file has.
func remember(file string, before, now []string) {
	if !slices.Equal(now, before) && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		_ = jsonfile.Write(file, now) // at worst, it is repeated
	}
}

// noteID stays the same if a note moves to another line. It does not reveal the values in the note.
func noteID(note stacks.Problem) string { return api.HashOf(note.Path + "\n" + note.Message)[:16] }

// closedPortNotes also names the way for a website, if the stack has none.
func closedPortNotes(spec *stacks.Spec) []stacks.Problem {
	notes := spec.ClosedPortNotes()
	if len(notes) > 0 && len(spec.Hosts()) == 0 {
		notes[0].Message += ". For a website, give its service `x-devctl: {host: " + spec.Domain + "}` instead"
	}
	return notes
}

// sayNotes prints the warnings, and the notes whose IDs are not known. It returns the IDs of all notes.
func (s *Session) sayNotes(spec *stacks.Spec, known []string) []string {
	var ids []string
	interrupted := ops.Abandonable(s.Interrupted, func() error {
		notes, warnings := compose.Remarks(spec, s.Environ())
		notes = append(notes, spec.Notes()...)
		if spec.Facts().Firewall {
			notes = append(notes, closedPortNotes(compose.WithServices(*spec, s.Environ()))...)
		}
		ids = lists.Map(notes, noteID)

		notes = lists.Filter(notes, func(note stacks.Problem) bool { return !slices.Contains(known, noteID(note)) })
		for _, line := range stacks.Summarize(notes) {
			s.Say("%s%s", s.ErrStyle().Faint("note: "), line)
		}

		s.Warn(warnings)
		s.Warn(spec.UnfitMachines())
		s.Warn(append(spec.OpenToAll(), compose.UnusedPorts(*spec, s.Environ())...))
		s.Warn(s.risks(spec))
		return nil
	})
	if interrupted != nil { // the command's next step reports it
		return known
	}
	return ids
}
