package variables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// Change collects changes of a stack's variables. To apply it, encrypt Secrets, call Write, and then delete Dropped.
// An interruption can then leave a variable in two places, which a deploy refuses, but never in none.
type Change struct {
	Secrets map[string]string
	Dropped []string
	// Results say where each variable goes.
	Results []Variable

	projects Projects
	entries  map[string]map[string]string // by path and name, see File.replace
	files    map[string]File
}

// Change starts a change.
func (p Projects) Change() *Change {
	return &Change{Secrets: map[string]string{}, projects: p, entries: map[string]map[string]string{}, files: map[string]File{}}
}

// Set gives a variable a value. Without a kind, a secret stays one, and otherwise the value decides.
func (c *Change) Set(name, value string, kind Kind) error {
	p := c.projects
	if kind == Secret || kind == "" && (p[0].HasSecret(name) || p.LooksSecret(name, value)) {
		c.Secrets[name] = value
		return c.toSecret(name)
	}

	line := lineFor(name, value)
	if p.guess(name, value) || value == "" && NamesSecret(name) {
		line += plainMark
	}
	return c.toFiles(Variable{Name: name, Kind: Plain, Value: &value}, line)
}

// SetAll is Set for the values from a file. It skips those that a managed database provides, and returns their names.
func (c *Change) SetAll(values map[string]string, kind Kind) (skipped []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if c.projects.Provides(name) != "" {
			skipped = append(skipped, name)
		} else if err := c.Set(name, values[name], kind); err != nil {
			return nil, err
		}
	}
	return skipped, nil
}

// Move makes a variable plain or secret, and keeps the value that services get. decrypt returns the secrets.
func (c *Change) Move(name string, kind Kind, decrypt func() (map[string]string, error)) error {
	switch {
	case c.projects[0].HasSecret(name) && kind == Secret:
		return c.toSecret(name)
	case c.projects[0].HasSecret(name):
		secrets, err := decrypt()
		if err != nil {
			return fmt.Errorf("decrypt %s: %w", c.projects[0].SecretsFile(), err)
		}
		return c.Set(name, secrets[name], Plain)
	}

	home := c.projects.placesOf(name)[0]
	e, found := home.File(home.path).Entries[name]
	switch {
	case !found || e.Bare:
		return fmt.Errorf("%s has no value yet: write %[1]s=VALUE", name)
	case len(c.projects.homesOf(name)) > 1:
		return c.ambiguous(name)
	case kind == Secret && len(e.Uses) > 0:
		return fmt.Errorf("%s uses the variable %s, which a secret cannot: write %[1]s=VALUE", name, e.Uses[0])
	case kind == Secret:
		return c.Set(name, home.File(home.path).Values[name], Secret)
	case e.Plain || !home.isSecret(name, e):
		return c.toFiles(Variable{Name: name, Kind: Plain, Value: &e.Value}, e.Text)
	}
	return c.toFiles(Variable{Name: name, Kind: Plain, Value: &e.Value}, e.Text+plainMark)
}

// Unset removes a variable. If the Compose files or a laptop have it, a line with its name says that this is meant.
func (c *Change) Unset(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}

	isWanted := slices.ContainsFunc(c.projects, func(s *Stack) bool {
		onLaptop := slices.ContainsFunc(s.envFiles, func(file envFile) bool { return s.File(file.laptop).Sets(name) })
		return s.guards() && (s.Uses(name) || onLaptop)
	})
	switch {
	case isWanted && c.projects.Provides(name) == "":
		return c.toFiles(Variable{Name: name, Kind: LeftOut}, name)
	case !c.projects[0].HasSecret(name) && len(c.projects.homesOf(name)) == 0:
		return fmt.Errorf("the stack has no variable %s: %s lists them", name, c.projects[0].Command("config list"))
	}
	return c.toFiles(Variable{Name: name, Kind: LeftOut}, "")
}

// toFiles gives a variable a line, or none, and drops its secret.
func (c *Change) toFiles(v Variable, line string) error {
	if len(c.projects.homesOf(v.Name)) > 1 {
		return c.ambiguous(v.Name)
	}
	if c.projects[0].HasSecret(v.Name) {
		c.Dropped = append(c.Dropped, v.Name)
	}

	for _, at := range c.projects.placesOf(v.Name) {
		if mistake := at.File(at.path).Mistake; mistake != nil {
			return fmt.Errorf("read %s: %w", at.Named(at.path), mistake)
		}
		if line != "" {
			v.From = at.Named(at.path)
		}
		c.Results = append(c.Results, v)
		if err := c.put(at, v.Name, line); err != nil {
			return err
		}
	}
	return nil
}

// toSecret removes the line that a secret would hide. It leaves a .env to `docker compose`.
func (c *Change) toSecret(name string) (err error) {
	first := c.projects[0]
	c.Results = append(c.Results, Variable{Name: name, Kind: Secret, From: first.SecretsFile()})
	if first.IsShared() {
		return nil
	}

	several := len(c.projects.homesOf(name)) > 1 // other services then have their own values
	for _, at := range c.projects.placesOf(name) {
		switch {
		case several && at.path != at.main && (at.path != at.Path || !at.Uses(name)):
		case at.path != at.main && at.isEnvFile():
			err = cmp.Or(err, c.put(at, name, passOn(name)))
		case at.File(at.path).isHomeOf(name):
			err = cmp.Or(err, c.put(at, name, ""))
		}
	}
	return err
}

func (c *Change) ambiguous(name string) error {
	files := lists.Map(c.projects.homesOf(name), func(at place) string { return at.Named(at.path) })
	return fmt.Errorf("%s is in %s: edit the file that you mean", name, strings.Join(files, " and in "))
}

// put notes the new line of a variable, unless the file has it already.
func (c *Change) put(at place, name, line string) error {
	file := at.File(at.path)
	switch old, found := file.Entries[name]; {
	case found && old.Text == "":
		return fmt.Errorf("%s:%d has several variables: give %s its own line", at.Named(at.path), old.Line, name)
	case old.Text == line:
		return nil
	}

	if c.entries[at.path] == nil {
		c.entries[at.path] = map[string]string{}
	}
	c.entries[at.path][name] = line
	c.files[at.path] = file
	return nil
}

// Files returns the paths of the files that Write changes, sorted.
func (c *Change) Files() []string { return slices.Sorted(maps.Keys(c.files)) }

// Write changes the stack's files with plain variables.
func (c *Change) Write() error {
	for _, path := range c.Files() {
		lines, err := c.files[path].replace(c.projects[0].spec.Stack, c.entries[path])
		if err == nil {
			err = c.files[path].write(lines)
		}
		if err != nil {
			return fmt.Errorf("change %s: %w", path, err)
		}
	}
	return nil
}
