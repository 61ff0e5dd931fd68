package variables

import (
	"cmp"
	"slices"

	"devctl/stacks"
)

// Projects are the variables of all Compose projects of a stack, which share its secrets. The first one comes first.
type Projects []*Stack

// InOrder returns the projects with the first one in front.
func InOrder(all []*Stack) Projects {
	at := max(0, slices.IndexFunc(all, func(s *Stack) bool { return s.Path == s.main }))
	return slices.Concat(all[at:], all[:at])
}

// Variable says what a stack has decided about a name.
type Variable struct {
	Name string `json:"name"`
	Kind Kind   `json:"kind"`
	From string `json:"from"` // a file, the shell or a database
	// Value is as its file writes it. It is null unless everybody may see it.
	Value *string `json:"value"`
}

// List returns the variables, sorted by name. A name is there once for each place that has it.
func (p Projects) List() []Variable {
	all := []Variable{}
	add := func(v Variable) {
		if !slices.ContainsFunc(all, func(known Variable) bool { return known.Name == v.Name && known.From == v.From }) {
			all = append(all, v)
		}
	}

	for _, s := range p {
		for name := range s.Secrets {
			add(Variable{Name: name, Kind: Secret, From: s.SecretsFile()})
		}
		for name, database := range s.Provided {
			add(Variable{Name: name, Kind: Secret, From: database})
		}
		for _, name := range s.TakenFromShell() {
			add(Variable{Name: name, Kind: Plain, From: "your shell"})
		}
		for _, n := range s.Needs {
			add(Variable{Name: n.Name, Kind: Missing})
		}
		for _, path := range s.OwnFiles() {
			for _, v := range s.linesIn(path) {
				add(v)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Variable) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// linesIn returns the variables that one of the stack's files decides.
func (s *Stack) linesIn(path string) (all []Variable) {
	for _, e := range s.File(path).InOrder() {
		v := Variable{Name: e.Name, Kind: Plain, From: s.Named(path)}
		switch {
		case !s.File(path).isHomeOf(e.Name):
			continue
		case e.Bare:
			v.Kind = LeftOut
		case e.Value == "" || !s.isSecret(e.Name, e):
			v.Value = &e.Value
		}
		all = append(all, v)
	}
	return all
}

// Mistakes returns those of all projects, and the files that cannot be read.
func (p Projects) Mistakes() (all []stacks.Problem) {
	for _, s := range p {
		for _, path := range s.OwnFiles() {
			if mistake := s.File(path).Mistake; mistake != nil {
				all = append(all, stacks.Problem{File: s.Named(path), Message: mistake.Error()})
			}
		}
		all = append(all, s.Mistakes()...)
	}
	return all
}

// Provides returns the database from which a service gets a variable, or "".
func (p Projects) Provides(name string) (database string) {
	for _, s := range p {
		database = cmp.Or(database, s.Provided[name])
	}
	return database
}

// Reaches reports whether any service may get a variable.
func (p Projects) Reaches(name string) bool {
	isUsed := slices.ContainsFunc(p, func(s *Stack) bool { return s.Uses(name) || !s.knowsServices })
	return isUsed || p[0].isEnvFile(p[0].Path) || slices.ContainsFunc(p.placesOf(name), place.isEnvFile)
}

// LooksSecret is Stack.LooksSecret for a value that a user gives. A line's mark in any of the files overrules it.
func (p Projects) LooksSecret(name, value string) bool {
	isMarked := slices.ContainsFunc(p, func(s *Stack) bool { return s.IsMarkedPlain(name) || s.Laptop().Entries[name].Plain })
	return !isMarked && p.guess(name, value)
}

func (p Projects) guess(name, value string) bool {
	return slices.ContainsFunc(p, func(s *Stack) bool { return s.LooksSecret(name, value) })
}

// place is one of the stack's files.
type place struct {
	*Stack
	path string
}

func (p place) isEnvFile() bool { return p.Stack.isEnvFile(p.path) }

// homesOf returns the files that decide a variable.
func (p Projects) homesOf(name string) (homes []place) {
	for _, s := range p {
		for _, path := range s.OwnFiles() {
			if s.File(path).isHomeOf(name) && !slices.ContainsFunc(homes, func(known place) bool { return known.path == path }) {
				homes = append(homes, place{s, path})
			}
		}
	}
	return homes
}

// placesOf returns the files for the line of a variable: those that have it or lack it, or else the first project's.
func (p Projects) placesOf(name string) []place {
	places := p.homesOf(name)
	for _, s := range p {
		for _, n := range s.Needs {
			if n.Name == name {
				places = append(places, place{s, n.file})
			}
		}
	}
	if len(places) == 0 {
		return []place{{p[0], p[0].Path}}
	}
	return places
}
