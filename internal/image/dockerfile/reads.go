package dockerfile

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

// Everything is the pattern for the whole context.
const Everything = "."

// ReadsOf returns patterns for the files and folders that the target takes from one of its bases.
func (f File) ReadsOf(name string) (patterns []string) {
	for _, base := range f.Bases {
		if base.Name == name {
			patterns = append(patterns, reads(base.node, name)...)
		}
	}
	return patterns
}

// reads returns patterns for what an instruction reads in a base, or in the context if from is empty. If in doubt, they
// match too much.
func reads(node *parser.Node, from string) (patterns []string) {
	switch strings.ToLower(node.Value) {
	case "copy", "add":
		return copied(node, from)
	case "run":
		for _, flag := range node.Flags {
			if options, found := strings.CutPrefix(flag, "--mount="); found {
				patterns = append(patterns, mounted(options, from)...)
			}
		}
		return patterns
	case "arg", "cmd", "entrypoint", "env", "expose", "healthcheck", "label", "maintainer", "shell", "stopsignal",
		"user", "volume", "workdir":
		return nil
	}
	return []string{Everything} // FROM, ONBUILD, or an instruction of another frontend
}

// copied is reads for COPY and ADD.
func copied(node *parser.Node, from string) (patterns []string) {
	fromBase := slices.ContainsFunc(node.Flags, func(flag string) bool { return strings.HasPrefix(flag, "--from=") })
	if fromBase && from == "" {
		return nil
	}
	sources := words(node)
	for _, source := range sources[:max(0, len(sources)-1)] {
		remote := strings.Contains(source, "://") || strings.HasPrefix(source, "git@")
		if !remote && !strings.HasPrefix(source, "<<") {
			patterns = append(patterns, pattern(source))
		}
	}
	return patterns
}

// mounted is reads for the options of one --mount.
func mounted(text, from string) []string {
	options := map[string]string{}
	for option := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(option, "=")
		options[strings.ToLower(key)] = value
	}
	switch options["type"] {
	case "cache", "secret", "ssh", "tmpfs":
		return nil
	}
	if options["from"] != from {
		return nil
	}
	return []string{pattern(cmp.Or(options["source"], options["src"]))}
}

// pattern returns a source as a pattern for path.Match. It ends at the folder before a variable, because a base image
// can set any variable.
func pattern(source string) string {
	var known []string
	for part := range strings.SplitSeq(path.Clean("/"+source), "/") {
		_, invalid := path.Match(part, "")
		if invalid != nil || strings.ContainsAny(part, "$\"'`\\") || strings.Contains(part, "**") {
			break
		}
		known = append(known, part)
	}
	return cmp.Or(path.Join(known...), Everything)
}
