package workflows

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/base/atomicfile"
)

const stampPrefix = "# `devctl ci init` finds your edits with this checksum: "

var stampLine = regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(stampPrefix) + `([0-9a-f]+)\n?`)

func checksumOf(text string) string { return api.HashOf(text)[:16] }

// stamped returns a file's text with its checksum as the last line.
func stamped(text string) string { return text + stampPrefix + checksumOf(text) + "\n" }

// unstamped splits a file into its text and its checksum. The checksum is empty if the file has none.
func unstamped(file []byte) (text, checksum string) {
	text = strings.ReplaceAll(string(file), "\r\n", "\n") // git may have converted it
	if match := stampLine.FindStringSubmatch(text); match != nil {
		checksum = match[1]
	}
	return stampLine.ReplaceAllString(text, ""), checksum
}

// Saved is a replaced file that may have the user's edits.
type Saved struct {
	Path string `json:"path"`
	Copy string `json:"copy"` // the path of its old content
	// Edited is set if it certainly has edits. Otherwise it has no checksum.
	Edited bool `json:"edited"`
}

// outdated is an existing file whose content differs from the wanted one.
type outdated struct {
	path     string
	content  []byte
	checksum string // when devctl wrote it, or ""
	pristine bool   // it has no edits
}

// findOutdated returns the files that writing would change.
func (r Repository) findOutdated(files []File) (found []outdated, _ error) {
	for _, f := range files {
		content, err := os.ReadFile(filepath.Join(r.Top, f.Path))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("compare with the existing files, nothing was written: %w", err)
		}
		if text, checksum := unstamped(content); text != f.Text {
			found = append(found, outdated{f.Path, content, checksum, checksum == checksumOf(text)})
		}
	}
	return found, nil
}

// String returns the file's path, and what is known about edits.
func (o outdated) String() string {
	switch {
	case o.pristine:
		return o.path
	case o.checksum == "":
		return o.path + " (may have your edits)"
	}
	return o.path + " (has your edits)"
}

// save copies a file to PATH.orig, which CI ignores. It overwrites no earlier copy.
func (r Repository) save(o outdated) (Saved, error) {
	saved := Saved{Path: o.path, Copy: o.path + ".orig", Edited: o.checksum != ""}
	for n := 2; ; n++ {
		target := filepath.Join(r.Top, saved.Copy)
		_, err := os.Lstat(target)
		if errors.Is(err, fs.ErrNotExist) {
			return saved, atomicfile.Write(target, o.content, 0o644)
		}
		if err != nil {
			return saved, err
		}
		saved.Copy = fmt.Sprintf("%s.%d.orig", o.path, n)
	}
}
