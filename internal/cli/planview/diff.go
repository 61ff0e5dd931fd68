package planview

import (
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// unified returns the hunks of a unified diff of two texts, or nil if their lines are equal.
func unified(before, after string) []string {
	text := diff.Diff("before", withLastNewline(before), "after", withLastNewline(after))
	if text == nil {
		return nil
	}

	const header = 3 // lines with the names of the files
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")[header:]
}

// withLastNewline ends the last line of a text. Otherwise the diff would have a remark about it.
func withLastNewline(text string) []byte {
	if text == "" {
		return nil
	}
	return []byte(strings.TrimSuffix(text, "\n") + "\n")
}
