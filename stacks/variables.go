package stacks

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/base/secretfile"
)

// DefaultEnvFile is the file with variables that Compose reads.
const DefaultEnvFile = ".env"

var envFileKey = key{path: "devctl:envFile", example: ".env.prod",
	doc: "File with the variables of your services, next to their Compose file. It takes the place of .env, " +
		"also in env_file. Default: .env.STACK on servers and clouds, otherwise .env.",
	want:    "the name of a file without a folder, for example .env.prod",
	pattern: `^\.?[A-Za-z0-9_][A-Za-z0-9._-]*$`,
	field:   func(s *Spec) any { return &s.EnvFile }}

// OwnEnvFile returns the usual name of a stack's own file with variables.
func OwnEnvFile(stack string) string { return DefaultEnvFile + "." + stack }

// VariablesFile returns the name of the file with the plain variables of the stack's services. Only a local stack reads
// the .env of a laptop by default.
func (s *Spec) VariablesFile() string {
	switch {
	case s.EnvFile != "":
		return s.EnvFile
	case s.Facts().Remote:
		return OwnEnvFile(s.Stack)
	}
	return DefaultEnvFile
}

// VariableFiles returns the VariablesFile of each Compose project, from the folder of the first Compose file. present
// are those that this checkout has.
func (s *Spec) VariableFiles() (present, missing []string) {
	var projects []string
	for i := range s.Services {
		first, project := s.ComposeFile(i)
		if slices.Contains(projects, project) {
			continue
		}
		projects = append(projects, project)

		file := filepath.Join(filepath.Dir(first), s.VariablesFile())
		name, err := filepath.Rel(filepath.Dir(s.ComposeFiles()[0]), file)
		switch {
		case err != nil: // only one of the two is absolute, so it is not in the repository
		case isFile(file):
			present = append(present, name)
		default:
			missing = append(missing, name)
		}
	}
	return present, missing
}

func secretsName(stack string) string { return "Pulumi." + stack + ".secrets" }

// SecretsFile returns the readable path of the file with a stack's secret variables.
func (p *Project) SecretsFile(stack string) string {
	return filepath.Join(p.StackDir, secretsName(stack))
}

// SecretsFile returns the path of the file with the encrypted variables of the stack's services.
func (s *Spec) SecretsFile() string { return cmp.Or(s.OwnSecretsFile, s.SharedSecretsFile()) }

// SharedSecretsFile returns the path of that file in the project.
func (s *Spec) SharedSecretsFile() string {
	if s.App != "" {
		return s.resolve(AppSecretsName(s.Stack))
	}
	return s.resolve(secretsName(s.Stack))
}

// AppSecretsName returns the name of that file in the folder of an app.
func AppSecretsName(stack string) string { return "devctl." + stack + ".secrets" }

// IsPersonal reports whether each machine creates its own stack from the spec: a local one without a shared state.
func (s *Spec) IsPersonal() bool { return s.Private() && s.App == "" }

// IsOwnSecret reports whether a key is one of Secrets.
func IsOwnSecret(key string) bool {
	return slices.ContainsFunc(Secrets(), func(secret Secret) bool { return secret.Key == key })
}

// IsVariable reports whether the key of a secret names a variable of the stack's services.
func (s *Spec) IsVariable(key string) bool {
	return len(s.Services) > 0 && secretfile.Name.MatchString(key) && !IsOwnSecret(key)
}

// envFileWarnings warns if a local stack ignores a file with its name.
func (s *Spec) envFileWarnings() []Problem {
	if s.EnvFile != "" || s.Facts().Remote {
		return nil
	}
	own := OwnEnvFile(s.Stack)
	for _, file := range s.ComposeFiles() {
		if isFile(filepath.Join(filepath.Dir(file), own)) {
			return []Problem{s.source.problem("devctl:services", "", fmt.Sprintf(
				"the stack reads the .env of the machine that deploys it, and not %[1]s: "+
					"add the line `%[2]s: %[1]s`, or `%[2]s: .env` to keep this", own, envFileKey.path))}
		}
	}
	return nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}
