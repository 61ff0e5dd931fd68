package session

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/secretfile"
	"devctl/internal/ops/host"
	"devctl/internal/ops/variablekeys"
	"devctl/stacks"
)

// Each colleague has another passphrase for a personal stack, so only one of them can read the project's secret
// variables. The others keep their values in the data folder.

// ownSecretsFile returns the path of these values. Like the project's file, it outlives the stack.
func (s *Session) ownSecretsFile(stack string) (string, error) {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return "", err
	}
	home, err := host.DataDir(s.Getenv)
	return filepath.Join(home, "variables", project.Name, stack+".secrets"), err
}

// findOwnSecrets lets the spec use this machine's file, if there is one.
func (s *Session) findOwnSecrets(spec *stacks.Spec) {
	if !spec.IsPersonal() || s.Global.Access != "" {
		return
	}
	path, err := s.ownSecretsFile(spec.Stack)
	if err != nil { // commands that need the data folder report it
		return
	}
	if _, err := os.Stat(path); err == nil {
		spec.OwnSecretsFile = path
	}
}

// ofColleague reports whether the error of opening the spec's variables means that they are for another machine's stack.
// An offline command cannot tell, because it does not ask the stack for its key.
func (s *Session) ofColleague(spec *stacks.Spec, err error) bool {
	_, foreign := errors.AsType[variablekeys.ForeignError](err)
	return foreign && spec.IsPersonal() && spec.OwnSecretsFile == "" && !s.Variables.Offline
}

// SecretsFile reads the file in which this machine sets the stack's variables. It updates spec.OwnSecretsFile.
func (s *Session) SecretsFile(ctx context.Context, spec *stacks.Spec) (secretfile.File, error) {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil || len(file.Entries) == 0 || !spec.IsPersonal() {
		return file, err
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return file, err
	}
	if _, err := keys.Open(ctx, file); !s.ofColleague(spec, err) {
		return file, nil
	}
	if spec.OwnSecretsFile, err = s.ownSecretsFile(spec.Stack); err != nil {
		return file, err
	}
	return secretfile.Read(spec.OwnSecretsFile)
}

// UnsetVariables returns the names in the project's file that are neither among the given ones nor in the shell.
func (s *Session) UnsetVariables(spec *stacks.Spec, set []string) []string {
	shared, _ := secretfile.Read(spec.SharedSecretsFile()) // a damaged one only stops those who use its values
	return slices.DeleteFunc(shared.Names(), func(name string) bool {
		return slices.Contains(set, name) || s.Getenv(name) != ""
	})
}

func (s *Session) warnOfUnset(spec *stacks.Spec, values map[string]string) {
	if names := s.UnsetVariables(spec, SortedKeys(values)); len(names) > 0 {
		s.Warnf("%s is encrypted for another machine, so your stack does not get its %s. %s sets your own value.",
			spec.SharedSecretsFile(), strings.Join(names, ", "), s.Command("secrets set "+names[0]))
	}
}
