package session

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"devctl/internal/base/secretfile"
	"devctl/internal/base/shellwords"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/gitignore"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// OwnSpec returns the spec of the selected stack, also in the repository of an app.
func (s *Session) OwnSpec() (*stacks.Spec, error) {
	if !s.InApp() {
		return s.Spec()
	}
	_, spec, err := s.Files()
	return spec, err
}

// ReadVariables returns the variables of a stack, without the values of its secrets.
func (s *Session) ReadVariables(ctx context.Context, spec *stacks.Spec) (variables.Projects, error) {
	if len(spec.Services) == 0 {
		err := ops.Inputf("stack %q has no variables, because its spec names no Compose file", spec.Stack)
		return nil, s.AdviseApp(ops.WithNext(err, "`devctl docs services` shows how to add one"))
	}
	if _, err := s.SecretsFile(ctx, spec); err != nil { // it finds the file of this machine
		return nil, err
	}

	var projects variables.Projects
	err := ops.Abandonable(s.Interrupted, func() error {
		projects = compose.Variables(spec, s.Environ(), nil)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return projects, nil
}

// ReadValues reads a file with variables, or stdin for "-". It keeps the file out of Git.
func (s *Session) ReadValues(file string) (map[string]string, error) {
	text, err := ReadText(s, file)
	if err != nil {
		return nil, ops.Inputf("read the variables: %w", err)
	}
	s.KeepImportPrivate(file)

	values, err := variables.ParseForeign(string(text))
	if err != nil {
		return nil, ops.Inputf("read the variables of %s: %w", file, err)
	}
	return values, nil
}

// ChangeVariables applies a change to the stack's files, and says what is left to do. It deploys nothing.
func (s *Session) ChangeVariables(ctx context.Context, spec *stacks.Spec, change *variables.Change) error {
	hasSecrets := len(change.Secrets)+len(change.Dropped) > 0
	if hasSecrets && !s.InApp() { // the lock belongs to the state
		release, err := s.Hold(spec.Stack, "secrets")
		if err != nil {
			return err
		}
		defer release()
	}

	if err := s.encryptVariables(ctx, spec, change.Secrets); err != nil {
		return fmt.Errorf("nothing was set: %w", err)
	}
	if err := change.Write(); err != nil {
		return err
	}
	for _, file := range change.Files() {
		s.Say("Changed %s%s.", Nearby(file), howToShare(ctx, file))
	}
	if err := s.dropVariables(spec, change.Dropped); err != nil {
		return err
	}

	if hasSecrets || len(change.Files()) > 0 {
		s.Say("%s applies the change.", s.Command("deploy"))
	}
	return nil
}

func (s *Session) encryptVariables(ctx context.Context, spec *stacks.Spec, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	file, err := s.SecretsFile(ctx, spec)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file.Path), 0o700); err != nil {
		return err
	}

	if err := s.encrypt(ctx, spec, file, values); err != nil {
		return err
	}
	s.Say("Encrypted %s in %s: %s.", ops.Count(len(values), "variable", "variables"), file.Path, whoGetsIt(spec))
	return nil
}

func (s *Session) encrypt(ctx context.Context, spec *stacks.Spec, file secretfile.File, values map[string]string) error {
	if s.InApp() {
		return cmp.Or(s.SetAppVariables(ctx, file, values), s.RememberNewApp(ctx))
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return err
	}
	return keys.Set(ctx, file, values, s.Now())
}

// whoGetsIt says how the stack's file with variables reaches colleagues.
func whoGetsIt(spec *stacks.Spec) string {
	switch {
	case spec.OwnSecretsFile != "":
		return "only this machine uses it"
	case spec.IsPersonal():
		return "commit this file, so that colleagues see which variables to set for their own stacks"
	}
	return "commit this file"
}

// howToShare is whoGetsIt for a file with plain variables. It is the end of a sentence.
func howToShare(ctx context.Context, file string) string {
	switch {
	case filepath.Base(file) == stacks.DefaultEnvFile:
		return ""
	case gitignore.Has(ctx, file):
		return ", which Git ignores: commit it with `git add -f " + shellwords.Readable(Nearby(file)) + "`"
	}
	return ": commit this file"
}

func (s *Session) dropVariables(spec *stacks.Spec, names []string) error {
	if len(names) == 0 {
		return nil
	}
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		return err
	}

	for _, name := range names {
		file.Remove(name)
	}
	if err := file.Write(); err != nil {
		return err
	}
	s.Say("Removed %s from %s: %s.", strings.Join(names, ", "), file.Path, whoGetsIt(spec))
	return nil
}

// Nearby returns an absolute path from the working directory, if the file is below it.
func Nearby(path string) string {
	dir, _ := os.Getwd() // without it, the path stays absolute
	if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
		return relative
	}
	return path
}
