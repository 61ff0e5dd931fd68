package variables

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/secretfile"
	"devctl/stacks"
)

// Draft is what the services of a new stack get from its files and its secrets.
type Draft struct {
	All   []*Choice
	Files []string // that the services need even if they are empty
}

// Choice is a variable that a new stack must set, or leave out.
type Choice struct {
	Name   string
	File   string // the stack's file for it
	Demand Demand

	Line     string // that sets it or leaves it out, or ""
	From     string // the name of the file that has this line
	Doubtful bool   // the line may not suit the stack, so it is only written as a comment
	Number   int    // of that comment's line, after Write

	Secret   bool
	Value    string // of a secret, or "" if it has none yet
	PassedOn bool   // a secret only reaches its services through a line in File
	Length   int    // of the laptop's secret
	Composed bool   // the secret is only a part of the value, as in a URL
}

// add adds a variable, unless its file has it already.
func (d *Draft) add(v Choice) {
	if !slices.ContainsFunc(d.All, func(known *Choice) bool { return known.Name == v.Name && known.File == v.File }) {
		d.All = append(d.All, &v)
	}
}

// Open reports whether the user must still decide the variable.
func (v *Choice) Open() bool {
	if v.Secret {
		return v.Value == "" && v.Line == ""
	}
	return v.Line == "" || v.Doubtful
}

// Required reports whether the variable cannot be left out.
func (v *Choice) Required() bool { return v.Demand >= Protected }

// Copied reports whether the variable has the line of another file.
func (v *Choice) Copied() bool { return v.From != "" && !v.Secret && !v.Open() }

// Set gives the variable a value. A plain one is written as it is, so it can use other variables.
func (v *Choice) Set(value string) {
	if v.Secret {
		v.Value = value
		return
	}
	v.Line = v.Name + "=" + value
	v.From = ""
	v.Doubtful = false
}

// LeaveOut decides that the stack does not have the variable.
func (v *Choice) LeaveOut() {
	v.Line = v.Name
	v.From = ""
	v.Doubtful = false
}

// Generate gives a secret a random value of 32 hexadecimal digits. Some programs need 64, which the laptop's value shows.
func (v *Choice) Generate() {
	random := make([]byte, 16)
	if v.Length >= 64 {
		random = make([]byte, 32)
	}
	rand.Read(random)
	v.Value = hex.EncodeToString(random)
}

// text returns the lines of a variable in its file, or "".
func (v *Choice) text() string {
	switch {
	case v.Secret && v.Line == "" && v.PassedOn:
		return passOn(v.Name)
	case v.Secret && v.Line == "":
		return ""
	case v.Line == "":
		return "# " + v.Name + "="
	case v.Doubtful:
		return "# " + strings.ReplaceAll(v.Line, "\n", "\n# ")
	}
	return v.Line
}

// Draft returns what a new stack must decide, with the lines that it can take from .env. If it is a copy of the stack
// model, that stack's variables come first. model may be nil. Only for a remote stack are a laptop's values doubtful.
func (p Projects) Draft(model *stacks.Spec, remote bool) (d Draft) {
	for _, s := range p {
		for _, file := range s.envFiles {
			d.Files = append(d.Files, file.own)
		}
		s.needUsedByLaptop()
		for _, v := range slices.Concat(s.copiesOf(model), s.choices(remote)) {
			d.add(v)
		}
	}
	return d
}

// needUsedByLaptop adds the variables that the needed lines of .env use, and sorts all as in that file.
func (s *Stack) needUsedByLaptop() {
	for i := 0; i < len(s.Needs); i++ { // the list grows
		n := s.Needs[i]
		for _, name := range n.onLaptop().Uses {
			if !n.Secret && n.laptop.Sets(name) && s.Env[name] == "" && !s.decides(n.file, name, n.laptop) {
				s.Need(Need{Name: name, Demand: Expected, file: n.file, laptop: n.laptop})
			}
		}
	}
	slices.SortStableFunc(s.Needs, func(a, b Need) int { return cmp.Compare(a.onLaptop().Line, b.onLaptop().Line) })
}

// forLaptop matches a line of .env that is probably wrong for a remote stack.
var forLaptop = regexp.MustCompile(`(?i)^COMPOSE_PROFILES=|^\w*(DEBUG|INSECURE|DEV_MODE)\w*=(1|true|yes|on|\*)$|` +
	`=(.*[^a-z0-9])?(localhost|local|127\.0\.0\.1|host\.docker\.internal|dev|development|debug|test|testing|sandbox)([^a-z0-9]|$)`)

// choices returns the needs as variables of a new stack.
func (s *Stack) choices(remote bool) (all []Choice) {
	for _, n := range s.Needs {
		e := n.onLaptop()
		v := s.choice(n.Name, n.file, e, n.Secret)
		v.Demand = n.Demand
		v.From = filepath.Base(cmp.Or(n.laptop.Path, stacks.DefaultEnvFile))
		v.Doubtful = remote && forLaptop.MatchString(n.Name+"="+e.literal())
		if e.Bare || n.Demand == Mandatory && e.Value == "" {
			v.Line = ""
		}
		all = append(all, v)
	}
	return all
}

// copiesOf returns the variables of another stack that this one lacks. Those with its name or its domain are doubtful.
func (s *Stack) copiesOf(model *stacks.Spec) (all []Choice) {
	if model == nil || model.VariablesFile() == stacks.DefaultEnvFile {
		return nil
	}

	secrets, _ := secretfile.Read(model.SecretsFile()) // the commands of that stack report mistakes
	for _, name := range secrets.Names() {
		if !s.HasSecret(name) {
			all = append(all, s.choice(name, s.main, s.Laptop().Entries[name], true))
		}
	}

	for _, file := range s.OwnFiles() {
		theirs := s.File(OwnFileFor(model, cmp.Or(s.laptopFor(file).Path, file)))
		for _, e := range theirs.InOrder() {
			if _, set := s.File(file).Entries[e.Name]; set {
				continue
			}
			v := s.choice(e.Name, file, e, e.Value != "" && s.isSecret(e.Name, e))
			v.From = filepath.Base(theirs.Path)
			v.Doubtful = HasWord(e.literal(), model.Stack) || HasWord(e.literal(), model.Domain)
			all = append(all, v)
		}
	}
	return all
}

// choice returns a variable for one of the stack's files. The entry may be empty.
func (s *Stack) choice(name, file string, e Entry, secret bool) Choice {
	v := Choice{Name: name, File: file, Secret: secret, Line: e.Text}
	if secret {
		v.Line = ""
		v.PassedOn = file != s.main && s.isEnvFile(file)
		v.Length = len(e.Value)
		v.Composed = hasPassword(e.Value)
	}
	return v
}

// Follow is for an app that already runs elsewhere with these values, which a Change then sets. It leaves out the
// variables that only a laptop has, and returns their names.
func (d *Draft) Follow(values map[string]string) (leftOut []string) {
	d.All = slices.DeleteFunc(d.All, func(v *Choice) bool {
		_, given := values[v.Name]
		return given
	})
	for _, v := range d.All {
		if v.Demand == Optional && v.Line != v.Name {
			v.LeaveOut()
			leftOut = append(leftOut, v.Name)
		}
	}
	return leftOut
}

// Write adds the variables to the stack's files, and returns the paths of those that it has changed.
func (d Draft) Write(stack string) (written []string, _ error) {
	paths := slices.Clone(d.Files)
	for _, v := range d.All {
		if v.text() != "" {
			paths = append(paths, v.File)
		}
	}
	slices.Sort(paths)

	for _, path := range slices.Compact(paths) {
		file := ReadLines(path)
		lines := file.lines(stack)
		before := len(lines)
		for _, v := range d.All {
			if v.File == path && v.text() != "" {
				v.Number = len(lines) + 1
				lines = append(lines, strings.Split(v.text(), "\n")...)
			}
		}
		if len(lines) == before && isFile(path) {
			continue
		}

		if err := file.write(lines); err != nil {
			return written, fmt.Errorf("write the variables of stack %q to %s: %w", stack, path, err)
		}
		written = append(written, path)
	}
	return written, nil
}
