// Package repairs carries notes from the processes that repair a node to its agent. They become events.
package repairs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/internal/base/jsonfile"
)

// Book is a folder with the last note about each subject.
type Book string

// OfNode is the book of this node. A reboot empties it.
const OfNode Book = "/run/devctl/repairs"

// lifetime is how long a note is reported. The controllers may be away for a while.
const lifetime = time.Hour

// Note describes one repair.
type Note struct {
	Time    time.Time `json:"time"`
	Message string    `json:"message"` // follows the node's name
}

// Add replaces the note about a subject.
func (b Book) Add(subject, message string) error {
	file := filepath.Join(string(b), subject+".json")
	note := Note{Time: time.Now().UTC(), Message: message}
	if err := errors.Join(os.MkdirAll(string(b), 0o755), jsonfile.Write(file, note)); err != nil {
		return fmt.Errorf("note the repair: %w", err)
	}
	return nil
}

// Recent returns the notes that are still news, the oldest first.
func (b Book) Recent(now time.Time) (notes []Note) {
	files, _ := filepath.Glob(filepath.Join(string(b), "*.json")) // only a wrong pattern fails
	for _, file := range files {
		var note Note
		if jsonfile.Read(file, &note) == nil && now.Sub(note.Time) < lifetime {
			notes = append(notes, note)
		}
	}
	slices.SortFunc(notes, func(a, b Note) int { return a.Time.Compare(b.Time) })
	return notes
}
