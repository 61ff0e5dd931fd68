// Package variables decides what a stack's services get for each variable.
//
// A variable has one home. It is plain, as a line in the stack's file. Or it is secret, in the stack's encrypted file.
// Or it is left out, by a line with only its name. A remote stack takes nothing from a laptop's files, so it refuses a
// variable that has no home, and one that has two.
package variables

import (
	"cmp"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/base/gitrepo"
	"devctl/stacks"
)

// Kind is what a stack has decided about a variable.
type Kind string

// The kinds of variables.
const (
	Plain   Kind = "plain"
	Secret  Kind = "secret"
	LeftOut Kind = "left out"
	Missing Kind = "missing" // services need it, and the stack has not decided it
)

// Source is where the value of a variable comes from.
type Source int

// The sources of values.
const (
	FromDevctl     Source = iota // such as DEVCTL_STACK
	FromSecrets                  // the stack's encrypted file
	FromShell                    // the environment of the command
	FromSharedFile               // .env, which often has a laptop's passwords
	FromOwnFile                  // devctl:envFile
)

// Lookup returns the value of a variable, and whether it is set.
type Lookup = func(name string) (string, bool)

// Options connect a Stack to the reader of the Compose files.
type Options struct {
	Dir string // of the project's first Compose file, as messages name it
	Git *gitrepo.Files
	// Extend adds the variables that devctl only computes when a file asks for them.
	Extend func(Lookup) Lookup
	// OfDatabases are the variables that only the controllers can fill in, and Provides says whether a service gets one.
	OfDatabases []string
	Provides    func(service types.ServiceConfig, name string) bool
	// HowToSet returns the step that sets a secret. It may be nil.
	HowToSet func(name string) string
}

// Stack has the variables of one Compose project on a stack.
type Stack struct {
	Options
	// Path is the project's file with plain variables. It is absolute, and may be missing.
	Path string
	// Env has the values that the Compose files see. Secrets come first, then the shell, and then the file.
	Env     types.Mapping
	Shell   types.Mapping
	Secrets map[string]string
	// Needs are the variables that the stack has not decided.
	Needs []Need
	// Provided names the database from which a service gets a variable.
	Provided map[string]string

	spec          *stacks.Spec
	main          string // the Path of the first project, which brings all secrets along as an env_file
	envFiles      []envFile
	files         map[string]File // by path
	ignored       map[string]bool // by path, whether Git does
	used          map[string]bool // the names that the project's files mention
	usedAsSecret  map[string]bool
	knowsServices bool // the Compose files could be read
}

// setByDevctl are the variables that describe the stack or the checkout, even if they are in the environment of the command.
var setByDevctl = []string{"DEVCTL_STACK", "DEVCTL_DOMAIN", "DEVCTL_ENVIRONMENT", "PWD", "HOME"}

// New returns a stack that only has the variables of the shell. AddSecrets and AddFile complete it, in this order.
func New(spec *stacks.Spec, shell []string, opts Options) *Stack {
	s := &Stack{
		Options:      opts,
		Path:         absolute(opts.Dir, spec.VariablesFile()),
		Env:          types.NewMapping(shell),
		Shell:        types.NewMapping(shell),
		Provided:     map[string]string{},
		spec:         spec,
		main:         absolute(filepath.Dir(spec.ComposeFiles()[0]), spec.VariablesFile()),
		files:        map[string]File{},
		ignored:      map[string]bool{},
		used:         map[string]bool{profilesVariable: true},
		usedAsSecret: map[string]bool{},
	}
	s.Env["DEVCTL_STACK"] = spec.Stack
	s.Env["DEVCTL_DOMAIN"] = spec.Domain
	return s
}

func absolute(dir, name string) string {
	path, _ := filepath.Abs(filepath.Join(dir, name)) // without a working directory, no Compose file can be read either
	return path
}

// AddSecrets adds the stack's secret variables. It removes the values of .env from the shell, into which tools such as
// direnv export them.
func (s *Stack) AddSecrets(values map[string]string) {
	for name, value := range s.Laptop().Values {
		if exported, inShell := s.Shell[name]; inShell && exported == value && !slices.Contains(setByDevctl, name) {
			delete(s.Shell, name)
			delete(s.Env, name)
		}
	}

	s.Secrets = values
	maps.Copy(s.Env, values)
}

// AddFile adds the variables of the stack's file, and returns it.
func (s *Stack) AddFile() File {
	own := s.File(s.Path)
	s.Env.Merge(own.Values)
	s.NoteUses(own.Text)
	for _, file := range []File{s.Laptop(), own} {
		for _, e := range file.Entries {
			s.NoteSecretUse(e.Name, e.Value)
		}
	}
	return own
}

// File returns a file that can use the project's variables. It only reads it once.
func (s *Stack) File(path string) File {
	if _, known := s.files[path]; !known {
		s.files[path] = ReadFile(path, s.Extend(s.Env.Resolve))
	}
	return s.files[path]
}

// FileName returns the name that takes the place of .env.
func (s *Stack) FileName() string { return filepath.Base(s.Path) }

// IsShared reports whether the stack reads the .env that `docker compose` reads too.
func (s *Stack) IsShared() bool { return s.FileName() == stacks.DefaultEnvFile }

// guards reports whether the stack must decide the variables of a laptop.
func (s *Stack) guards() bool { return s.spec.Facts().Remote && !s.IsShared() }

// Laptop returns the .env that the stack's file replaces. It is empty unless the stack must decide its variables.
func (s *Stack) Laptop() File { return s.laptopFor(s.Path) }

// laptopFor is Laptop for any of the stack's files.
func (s *Stack) laptopFor(own string) File {
	if !s.guards() {
		return File{}
	}
	for _, file := range s.envFiles {
		if file.own == own && filepath.Base(own) != s.FileName() {
			return s.File(file.laptop)
		}
	}
	return s.File(filepath.Join(filepath.Dir(own), stacks.DefaultEnvFile))
}

// OwnFiles returns the paths of the stack's files, sorted. They may be missing.
func (s *Stack) OwnFiles() []string {
	paths := []string{s.Path}
	for _, file := range s.envFiles {
		paths = append(paths, file.own)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// SourceOf returns where the value of a variable comes from.
func (s *Stack) SourceOf(name string) Source {
	_, inShell := s.Shell[name]
	_, inFile := s.File(s.Path).Values[name]
	switch {
	case s.HasSecret(name):
		return FromSecrets
	case slices.Contains(setByDevctl, name):
		return FromDevctl
	case inShell:
		return FromShell
	case inFile && s.IsShared():
		return FromSharedFile
	case inFile:
		return FromOwnFile
	}
	return FromDevctl
}

// SecretsFile returns the path of the encrypted file.
func (s *Stack) SecretsFile() string { return s.spec.SecretsFile() }

// HasSecret reports whether the stack has a secret variable.
func (s *Stack) HasSecret(name string) bool {
	_, found := s.Secrets[name]
	return found
}

// LeavesOut reports whether the stack's file says that a variable is not set.
func (s *Stack) LeavesOut(name string) bool { return s.File(s.Path).Entries[name].Bare }

// IsMarkedPlain reports whether one of the stack's files says that a variable is not a secret.
func (s *Stack) IsMarkedPlain(name string) bool {
	return slices.ContainsFunc(s.OwnFiles(), func(path string) bool { return s.File(path).Entries[name].Plain })
}

// TakenFromShell returns the variables whose values the files take from the shell, and not from the stack, sorted.
func (s *Stack) TakenFromShell() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Shell)), func(name string) bool {
		value, inFile := s.File(s.Path).Values[name]
		return s.SourceOf(name) != FromShell || !s.Uses(name) || inFile && value == s.Shell[name]
	})
}

// mention matches the use of a variable, or a line that only has its name.
var mention = regexp.MustCompile(`(?m)\$\{?([A-Za-z_]\w*)|^\s*([A-Za-z_]\w*)\s*$`)

// Mentions returns the variables that a text uses.
func Mentions(text string) (names []string) {
	for _, match := range mention.FindAllStringSubmatch(strings.ReplaceAll(text, "$$", ""), -1) {
		names = append(names, match[1]+match[2])
	}
	return names
}

// NoteUses notes the variables that a text of the project uses.
func (s *Stack) NoteUses(text string) {
	for _, name := range Mentions(text) {
		s.used[name] = true
	}
}

// Uses reports whether the project's files take the value of a variable.
func (s *Stack) Uses(name string) bool { return s.used[name] }

// Unused returns the variables of the stack's file that only a program which reads that file would get.
func (s *Stack) Unused() []string {
	if s.isEnvFile(s.Path) {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.File(s.Path).Values)), func(name string) bool {
		return s.Uses(name) || isForTools(name)
	})
}

const profilesVariable = "COMPOSE_PROFILES"

func isForTools(name string) bool {
	return strings.HasPrefix(name, "COMPOSE_") || strings.HasPrefix(name, "DEVCTL_")
}

// Relative returns a path as the project's first Compose file would name it.
func (s *Stack) Relative(path string) string {
	name, _ := filepath.Rel(filepath.Dir(s.Path), path)
	return cmp.Or(name, path)
}

// Named returns an absolute path in the way in which messages name the Compose files.
func (s *Stack) Named(path string) string { return filepath.Join(s.Dir, s.Relative(path)) }

// Command returns a command for this stack, in backticks.
func (s *Stack) Command(words ...string) string {
	return "`devctl -s " + s.spec.Stack + " " + strings.Join(words, " ") + "`"
}

// HasWord reports whether a text contains a part that no letter or digit continues.
func HasWord(text, part string) bool {
	continues := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for offset := 0; offset <= len(text); offset++ {
		at := strings.Index(text[offset:], part)
		if at < 0 {
			return false
		}
		offset += at
		before, after := text[:offset], text[offset+len(part):]
		if strings.TrimRightFunc(before, continues) == before && strings.TrimLeftFunc(after, continues) == after {
			return true
		}
	}
	return false
}
