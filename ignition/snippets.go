package ignition

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/ignition/v2/config/util"
	v33 "github.com/coreos/ignition/v2/config/v3_3"
	"github.com/coreos/ignition/v2/config/v3_3/types"

	"devctl/units"
)

// MaxSnippetsSize is the limit for all snippets of a role, in bytes of their Ignition config. Pulumi's state has a
// copy for each machine.
const MaxSnippetsSize = 512 << 10

// Snippet is a team's own addition to the config of a role. Package snippet reads and checks it.
type Snippet struct {
	Name     string // of its file
	Butane   []byte
	Ignition []byte // version 3.3.0, with the content of the local files
}

// CheckSnippets returns an error if the snippets of a role do not fit together.
func CheckSnippets(snippets []Snippet) error {
	_, err := mergeSnippets(snippets)
	return err
}

// mergeSnippets merges snippets in their order, and checks the result.
func mergeSnippets(snippets []Snippet) (types.Config, error) {
	merged := types.Config{Ignition: types.Ignition{Version: types.MaxVersion.String()}}
	for _, snippet := range snippets {
		if snippet.Ignition == nil {
			return types.Config{}, fmt.Errorf("snippet %s has not been read: load the spec with its project", snippet.Name)
		}
		parsed, err := parse(snippet.Ignition)
		if err != nil {
			return types.Config{}, fmt.Errorf("read snippet %s: %w", snippet.Name, err)
		}
		merged = overlay(merged, parsed)
	}

	text, err := encode(merged)
	if err != nil {
		return types.Config{}, err
	}
	if len(text) > MaxSnippetsSize {
		return types.Config{}, fmt.Errorf("the snippets have %d KiB as Ignition, and the limit is %d KiB: "+
			"let nodes download large files with contents.source", len(text)>>10, MaxSnippetsSize>>10)
	}
	if _, err := parse(text); err != nil {
		return types.Config{}, fmt.Errorf("the snippets contradict each other: %w", err)
	}
	for _, file := range merged.Storage.Files {
		if err := CheckInline(file); err != nil {
			return types.Config{}, fmt.Errorf("the snippets contradict each other in %s: %w", file.Path, err)
		}
	}
	return merged, nil
}

// overlay follows Ignition's rules: for the same path or unit, the fields of the later config win. But new contents
// inherit neither the hash nor the compression of those that they replace.
func overlay(earlier, later types.Config) types.Config {
	replaced := map[string]bool{}
	for _, file := range later.Storage.Files {
		replaced[file.Path] = file.Contents.Source != nil
	}

	for i, file := range earlier.Storage.Files {
		if !replaced[file.Path] {
			continue
		}
		contents := &earlier.Storage.Files[i].Contents
		contents.Verification = types.Verification{}
		if util.NotEmpty(contents.Compression) { // an empty one stays, because each changed byte replaces machines
			contents.Compression = nil
		}
	}
	return v33.Merge(earlier, later)
}

// renderWithSnippets is render for a config that also gets the snippets, and the unit that checks theirs.
func renderWithSnippets(comment string, own config, c RoleConfig) (Rendered, error) {
	added, err := mergeSnippets(c.Snippets)
	if err != nil {
		return Rendered{}, err
	}
	useCopies(added, c.Copies)

	if checked := unitsToCheck(added); len(checked) > 0 {
		own.addFiles(newFile(units.SnippetUnitsFile, 0o644, strings.Join(checked, "\n")+"\n"))
		own.enable(units.Snippets())
	}
	out, err := render(comment, own)
	if err != nil {
		return Rendered{}, err
	}

	base, err := parse(out.Ignition)
	if err != nil {
		return Rendered{}, err
	}
	out.Ignition, err = encode(overlay(base, added))
	if err != nil {
		return Rendered{}, err
	}
	out.Hash = Hash(out.Ignition)
	return out, nil
}

// HasUnit reports whether the config of a role names a unit.
func HasUnit(role []byte, name string) bool {
	parsed, _ := parse(role) // Role has checked it
	return slices.ContainsFunc(parsed.Systemd.Units, func(u types.Unit) bool { return u.Name == name })
}

// unitsToCheck returns the names of the units that can run, sorted. Of a template, only instances run.
func unitsToCheck(c types.Config) (names []string) {
	for _, unit := range c.Systemd.Units {
		if !util.IsTrue(unit.Mask) && !units.IsTemplate(unit.Name) {
			names = append(names, unit.Name)
		}
	}
	slices.Sort(names)
	return names
}
