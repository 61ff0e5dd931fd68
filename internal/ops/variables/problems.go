package variables

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/stacks"
)

// Describe returns a problem for each need. The plain ones of an env_file share one, because they can be many.
func (s *Stack) Describe(needs []Need) (all []stacks.Problem) {
	together := map[string][]Need{} // by the laptop's file
	for _, n := range needs {
		if n.Service != "" && !n.Secret {
			together[n.laptop.Path] = append(together[n.laptop.Path], n)
			continue
		}
		n.Place.Message = s.describe(n) + ": " + s.howToSet(n) + n.Hint
		all = append(all, n.Place)
	}

	for _, laptop := range slices.Sorted(maps.Keys(together)) {
		first := together[laptop][0]
		names := strings.Join(lists.Map(together[laptop], func(n Need) string { return n.Name }), ", ")
		first.Place.Message = fmt.Sprintf("these variables are in %s, but not set for stack %s: %s. Add each as NAME=VALUE to %s",
			s.Relative(laptop), s.spec.Stack, names, s.Relative(first.file))
		all = append(all, first.Place)
	}
	return all
}

func (s *Stack) describe(n Need) string {
	subject := "the variable " + n.Name
	if n.Secret {
		subject = "the secret " + n.Name
	}

	switch {
	case n.Demand == Protected:
		return subject + " would get its fallback"
	case n.IsOnLaptop():
		return fmt.Sprintf("%s is in %s, but not set for stack %s", subject, s.Relative(n.laptop.Path), s.spec.Stack)
	}
	return subject + " is not set"
}

// howToSet returns the steps that give a variable its value. They never suggest one: that of .env is for development.
func (s *Stack) howToSet(n Need) string {
	switch {
	case !n.Secret:
		return fmt.Sprintf("add the line %s=VALUE to %s", n.Name, s.Relative(n.file))
	case stacks.IsOwnSecret(n.Name):
		return "devctl uses this name for its own secret, so rename the variable or leave it out"
	case s.HasSecret(n.Name): // only the first project's file brings the secrets along
		return fmt.Sprintf("add the line %s to %s", passOn(n.Name), s.Relative(n.file))
	case s.HowToSet != nil:
		return s.HowToSet(n.Name)
	}
	return "run " + s.Command("secrets set", n.Name)
}

// Next returns the step after a refusal.
func (s *Stack) Next() string {
	const more = "devctl docs stacks explains variables and secrets"
	n, found := lists.Find(s.Needs, func(n Need) bool { return n.Demand == Optional })
	if !found {
		return more
	}
	return fmt.Sprintf("%s sets variables. If the stack must not have one, add a line with only its name to %s; %s",
		s.Command("config set NAME=VALUE"), s.Relative(n.file), more)
}

// Mistakes returns what is wrong with the stack's files. That includes a laptop's file that cannot be read, because what
// the stack lacks is then unknown.
func (s *Stack) Mistakes() (found []stacks.Problem) {
	if hidden := s.Hidden(); len(hidden) > 0 && !s.IsShared() {
		message := fmt.Sprintf("has %s, which the stack's secrets have too. To keep the secrets, which services have got so far, "+
			"remove these lines or run %s. For the lines to count, run %s", strings.Join(hidden, ", "),
			s.Command(append([]string{"config set --secret"}, hidden...)...), s.Command(append([]string{"secrets delete"}, hidden...)...))
		found = append(found, stacks.Problem{File: s.Named(s.Path), Line: s.File(s.Path).Entries[hidden[0]].Line, Message: message})
	}
	if !s.spec.Facts().Remote {
		return found
	}

	laptops := []File{s.Laptop()}
	for _, file := range s.envFiles {
		laptops = append(laptops, s.File(file.laptop))
	}
	for _, file := range laptops {
		if file.Mistake != nil && s.guards() {
			found = append(found, stacks.Problem{File: s.Named(file.Path), Message: file.Mistake.Error()})
		}
	}

	for _, path := range s.OwnFiles() {
		found = append(found, s.secretsIn(s.File(path))...)
	}
	return found
}

// Hidden returns the variables whose lines in the stack's file have no effect, because a secret has their name.
func (s *Stack) Hidden() (names []string) {
	for _, e := range s.File(s.Path).InOrder() {
		if s.hides(e.Name) {
			names = append(names, e.Name)
		}
	}
	return names
}

func (s *Stack) hides(name string) bool {
	return s.HasSecret(name) && s.File(s.Path).isHomeOf(name) && (s.Path == s.main || s.Uses(name))
}

// secretsIn returns a problem for each secret in a file that Git tracks, or would add.
func (s *Stack) secretsIn(file File) (found []stacks.Problem) {
	for _, e := range file.InOrder() {
		if e.Value == "" || !s.isSecret(e.Name, e) || file.Path == s.Path && s.hides(e.Name) {
			continue
		}

		step := "run " + s.Command("config set --secret", e.Name)
		if s.HowToSet != nil {
			step = s.HowToSet(e.Name)
		}
		message := fmt.Sprintf("%s looks like a secret, which must not be in a file for Git: %s, and change it if it was pushed. "+
			"If it is not a secret, end the line with `%s`", e.Name, step, strings.TrimSpace(plainMark))
		found = append(found, stacks.Problem{File: s.Named(file.Path), Line: e.Line, Message: message})
	}

	if len(found) == 0 || !s.isForGit(file.Path) {
		return nil
	}
	return found
}

// isForGit reports whether Git tracks a file, or would add it. Without Git or a repository, it does neither.
func (s *Stack) isForGit(file string) bool {
	file = realPath(file)
	ignored, _ := s.Git.Ignores(file) // in doubt, the secret is refused
	return s.Git.InRepository(filepath.Dir(file)) && !ignored
}
