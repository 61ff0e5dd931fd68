package repairs

import (
	"errors"
	"path/filepath"
	"testing"
	"time"
)

func TestLastNoteOfEachSubject(t *testing.T) {
	t.Parallel()
	b := Book(filepath.Join(t.TempDir(), "repairs"))
	if notes := b.Recent(time.Now()); notes != nil {
		t.Errorf("a new node has the notes %v", notes)
	}
	if err := errors.Join(b.Add("rules", "first"), b.Add("routes", "second"), b.Add("rules", "third")); err != nil {
		t.Fatal(err)
	}
	if notes := b.Recent(time.Now()); len(notes) != 2 || notes[0].Message != "second" || notes[1].Message != "third" {
		t.Errorf("the notes are %v", notes)
	}
	if notes := b.Recent(time.Now().Add(lifetime)); notes != nil {
		t.Errorf("old notes stay: %v", notes)
	}
}
