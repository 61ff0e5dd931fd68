package volumebackups

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestManyChangesNeedFewPatterns(t *testing.T) {
	t.Parallel()
	changed := changes{files: []string{"app.db"}}
	for i := range 5 * maxPatterns {
		changed.files = append(changed.files, fmt.Sprintf("uploads/ü%05d.pdf", i))
	}
	text, exact := changed.patterns()
	patterns := strings.Fields(string(text))
	if exact || len(patterns) > maxPatterns {
		t.Fatalf("%d patterns, exact: %v", len(patterns), exact)
	}

	excluded := func(file string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return must(path.Match(pattern, "/_data/"+file)) })
	}
	for _, file := range changed.files {
		if !excluded(file) {
			t.Fatalf("%s stays in the snapshot", file)
		}
	}
	for _, file := range []string{"app.db2", "other", "uploads/ü90000.pdf"} {
		if excluded(file) {
			t.Errorf("%s must be read again", file)
		}
	}

	if text, exact := (changes{files: []string{"a", "b/c"}}).patterns(); !exact || string(text) != "/_data/a\n/_data/b/c\n" {
		t.Errorf("two files give %q", text)
	}
}
