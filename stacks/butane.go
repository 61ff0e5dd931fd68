package stacks

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/ignition"
	"devctl/ignition/snippet"
	"devctl/internal/base/lists"
	"devctl/internal/base/textfile"
)

const (
	butaneKey = "devctl:butane"
	// allRoles is the name of the list for every node.
	allRoles = "all"
)

// Butane lists a team's own Butane files for the nodes, relative to the spec.
type Butane struct {
	All    []string `json:"all,omitempty"`
	Main   []string `json:"main,omitempty"`
	Worker []string `json:"worker,omitempty"`
	Data   []string `json:"data,omitempty"`
}

// butaneLists are the keys in devctl:butane, in the order in which their files are merged.
var butaneLists = []string{allRoles, string(api.RoleMain), string(api.RoleWorker), string(api.RoleData)}

func (b *Butane) list(name string) *[]string {
	switch api.Role(name) {
	case api.RoleMain:
		return &b.Main
	case api.RoleWorker:
		return &b.Worker
	case api.RoleData:
		return &b.Data
	}
	return &b.All
}

func butaneKeys() []key {
	list := func(name, example, doc string) key {
		return key{
			path: child(butaneKey, name), doc: doc, example: []string{example},
			want:    "a list of Butane files, for example [" + example + "]",
			pattern: `^[^\s]`,
			field:   func(s *Spec) any { return s.Butane.list(name) },
		}
	}

	return []key{
		{path: butaneKey, want: "a mapping with the keys all, main, worker and data",
			doc: "Butane snippets with your own files and systemd units for the nodes, relative to this file. " +
				"They are not secret. A change replaces the nodes one at a time, or updates your own servers in place."},
		list(allRoles, "company-ca.bu", "Snippets for all nodes."),
		list(string(api.RoleMain), "audit.bu", "Snippets for the main nodes."),
		list(string(api.RoleWorker), "agent.bu", "Snippets for the workers, or the main nodes of a stack without workers."),
		list(string(api.RoleData), "sysctl.bu", "Snippets for the data nodes."),
	}
}

// snippetsOf returns the snippets for the machines of a role. One that was not read makes ignition.Role fail.
func (s *Spec) snippetsOf(role api.Role) (snippets []ignition.Snippet) {
	names := slices.Concat(s.Butane.All, *s.Butane.list(string(role)))
	if role == api.RoleMain && s.MainsWork() {
		names = append(names, s.Butane.Worker...)
	}

	files := lists.Map(names, s.resolve)
	for i, file := range files {
		if !slices.Contains(files[:i], file) {
			found := s.source.snippets[file]
			found.Name = file
			snippets = append(snippets, found)
		}
	}
	return snippets
}

// SnippetDownloads returns the files that the snippets of the stack's nodes download.
func (s *Spec) SnippetDownloads() (all []ignition.Remote) {
	for _, role := range s.rolesWithNodes() {
		found, _ := ignition.Remotes(s.snippetsOf(role)) // ignition.Role reports the error
		all = append(all, found...)
	}
	return all
}

// ReadSnippets reads the files of devctl:butane. Project.Load calls it. Every error is a *SpecError with all problems.
func (s *Spec) ReadSnippets() error {
	s.source.snippets = map[string]ignition.Snippet{}
	var problems []Problem
	for _, list := range butaneLists {
		for i, name := range *s.Butane.list(list) {
			problems = append(problems, s.readSnippet(fmt.Sprintf("%s.%s[%d]", butaneKey, list, i), name)...)
		}
	}
	if len(problems) == 0 {
		problems = s.checkMergedSnippets()
	}
	if len(s.Butane.Data) > 0 && s.Nodes.Data.Count == 0 {
		const unused = "must be left out in a stack without data nodes: list its files under worker"
		problems = append(problems, s.source.problem(butaneKey+".data", "", unused))
	}

	if len(problems) > 0 {
		return &SpecError{Problems: problems, Next: "`devctl docs butane` says what a snippet can contain"}
	}
	return nil
}

// readSnippet reads the file that the spec names at path, unless another list has it too.
func (s *Spec) readSnippet(path, name string) []Problem {
	file := s.resolve(name)
	if _, seen := s.source.snippets[file]; seen {
		return nil
	}
	data, err := textfile.HeadOf(file)
	if err != nil {
		message := fmt.Sprintf("must be a Butane file, relative to this file: %v", err)
		return []Problem{s.source.problem(path, name, message)}
	}

	read, problems := parseSnippet(file, data, api.Platform(s.Provider))
	s.source.snippets[file] = read
	return problems
}

func parseSnippet(file string, data []byte, platform api.Platform) (ignition.Snippet, []Problem) {
	text, err := textfile.Decode(data)
	if err != nil {
		return ignition.Snippet{}, []Problem{{File: file, Message: err.Error()}}
	}
	read, problems, err := snippet.Read(file, text, platform)
	if err != nil {
		return ignition.Snippet{}, []Problem{SyntaxProblem(file, err)}
	}

	return read, lists.Map(problems, func(p snippet.Problem) Problem {
		return Problem{File: file, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message}
	})
}

// checkMergedSnippets returns the first problem that only shows when the snippets of a role are put together.
func (s *Spec) checkMergedSnippets() []Problem {
	for _, role := range api.Roles() {
		if err := ignition.CheckSnippets(s.snippetsOf(role)); err != nil {
			return []Problem{s.source.problem(butaneKey, "", fmt.Sprintf("cannot be used for %s nodes: %v", role, err))}
		}
	}
	return nil
}
