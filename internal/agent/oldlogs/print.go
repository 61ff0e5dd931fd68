package oldlogs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/journald"
)

// Print writes the lines that a request for units asks for, and that the journal no longer has. The output of journalctl continues them.
func (s Store) Print(ctx context.Context, req api.LogsRequest, w io.Writer) error {
	if len(req.Units) == 0 || len(s.files()) == 0 {
		return nil
	}
	req.Follow = false
	if req.Since.IsZero() {
		argv := append(req.Journalctl(), "--output=json", "--output-fields=_PID")
		newer, _ := child.Output(ctx, argv[0], argv[1:]...) // it fails if no unit matches
		req.Lines -= strings.Count(newer, "\n")
		if req.Lines <= 0 {
			return nil
		}
	}
	var first journald.Entry
	text, err := child.Output(ctx, "/bin/sh", "-c", "journalctl --quiet --system --output=json | head -n 1")
	if err = cmp.Or(err, json.Unmarshal([]byte(text), &first)); err != nil {
		return fmt.Errorf("find the start of the journal: %w", err)
	}
	return s.print(req, first.Time, w)
}

// print writes the requested lines before a time.
func (s Store) print(req api.LogsRequest, before int64, w io.Writer) error {
	var found []line
	for _, file := range s.files() {
		service := strings.TrimSuffix(path.Base(file), ".jsonl")
		if !slices.ContainsFunc(req.Units, func(pattern string) bool { return mayMatch(pattern, service) }) {
			continue
		}

		lines, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for text := range bytes.Lines(lines) {
			var entry line
			if json.Unmarshal(text, &entry) != nil {
				continue
			}
			inRange := entry.Time >= req.Since.UnixMicro() && entry.Time < before
			if inRange && matches(req.Units, entry.Unit) {
				found = append(found, entry)
			}
		}
	}

	slices.SortStableFunc(found, func(a, b line) int { return cmp.Compare(a.Time, b.Time) })
	found = slices.Compact(found) // an interrupted agent copies a file again
	if req.Since.IsZero() {
		found = found[max(0, len(found)-req.Lines):]
	}

	for _, entry := range found {
		if _, err := fmt.Fprintln(w, journald.Line(entry.Time, entry.Text)); err != nil {
			return err
		}
	}
	return nil
}

// mayMatch reports whether a pattern can match a name with this prefix.
func mayMatch(pattern, prefix string) bool {
	fixed := pattern[:strings.IndexAny(pattern+"*", "*?[")]
	return strings.HasPrefix(fixed, prefix) || strings.HasPrefix(prefix, fixed)
}

func matches(patterns []string, unit string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, unit) // an invalid one matches nothing
		return ok
	})
}
