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
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// Each colleague has another passphrase for a personal stack, so only one of them can read the project's secret
// variables. The others keep their values in the data folder.

// ownSecretsFile returns the path of these values. Like the project's file, it outlives the stack.
func (d *Session) ownSecretsFile(stack string) (string, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return "", err
	}
	home, err := host.DataDir(d.Getenv)
	return filepath.Join(home, "variables", project.Name, stack+".secrets"), err
}

// findOwnSecrets lets the spec use this machine's file, if there is one.
func (d *Session) findOwnSecrets(spec *stacks.Spec) {
	if !spec.IsPersonal() || d.Global.Access != "" {
		return
	}
	path, err := d.ownSecretsFile(spec.Stack)
	if err != nil { // commands that need the data folder report it
		return
	}
	if _, err := os.Stat(path); err == nil {
		spec.OwnSecretsFile = path
	}
}

// ofColleague reports whether the error of opening the spec's variables means that they are for another machine's stack.
// An offline command cannot tell, because it does not ask the stack for its key.
func (d *Session) ofColleague(spec *stacks.Spec, err error) bool {
	_, foreign := errors.AsType[variables.ForeignError](err)
	return foreign && spec.IsPersonal() && spec.OwnSecretsFile == "" && !d.Variables.Offline
}

// SecretsFile reads the file in which this machine sets the stack's variables. It updates spec.OwnSecretsFile.
func (d *Session) SecretsFile(ctx context.Context, spec *stacks.Spec) (secretfile.File, error) {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil || len(file.Entries) == 0 || !spec.IsPersonal() {
		return file, err
	}
	keys, err := d.VariableKeys(spec)
	if err != nil {
		return file, err
	}
	if _, err := keys.Open(ctx, file); !d.ofColleague(spec, err) {
		return file, nil
	}
	if spec.OwnSecretsFile, err = d.ownSecretsFile(spec.Stack); err != nil {
		return file, err
	}
	return secretfile.Read(spec.OwnSecretsFile)
}

// UnsetVariables returns the names in the project's file that are neither among the given ones nor in the shell.
func (d *Session) UnsetVariables(spec *stacks.Spec, set []string) []string {
	shared, _ := secretfile.Read(spec.SharedSecretsFile()) // a damaged one only stops those who use its values
	return slices.DeleteFunc(shared.Names(), func(name string) bool {
		return slices.Contains(set, name) || d.Getenv(name) != ""
	})
}

func (d *Session) warnOfUnset(spec *stacks.Spec, values map[string]string) {
	if names := d.UnsetVariables(spec, SortedKeys(values)); len(names) > 0 {
		d.Warnf("%s is encrypted for another machine, so your stack does not get its %s. %s sets your own value.",
			spec.SharedSecretsFile(), strings.Join(names, ", "), d.Command("secrets set "+names[0]))
	}
}
