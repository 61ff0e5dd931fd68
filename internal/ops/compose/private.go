package compose

import (
	"path/filepath"
	"slices"
	"strings"

	"devctl/images"
	"devctl/stacks"
)

// localFile overrides .env on one machine.
const localFile = ".env.local"

// laptopFiles have the variables of one machine. Frameworks read them from the folder of the app, also in production.
var laptopFiles = []string{stacks.DefaultEnvFile, localFile, ".env.*.local", ".envrc"}

// privateFiles returns what builds and mounted folders do not take to a stack. A local stack that reads .env is the laptop.
func privateFiles(spec *stacks.Spec, exports []string) images.Private {
	private := images.Private{Paths: exports}
	if own := spec.VariablesFile(); spec.Facts().Remote || own != stacks.DefaultEnvFile {
		private.Names = slices.DeleteFunc(slices.Clone(laptopFiles), func(name string) bool { return name == own })
	}
	return private
}

// noteWithheld says which private files the key at path does not get. how says what would take them along.
func (l *reader) noteWithheld(path string, names []string, how string) {
	if len(names) > 0 {
		l.note(path, "this machine keeps %s, unless %s", strings.Join(names, ", "), how)
	}
}

// refuseLaptopFile reports a key that would give the .env of this machine to a remote stack, which has its own file.
func (l *reader) refuseLaptopFile(path, file string) {
	l.refuseLocalFile(path, file)
	if l.remote && l.envFile != stacks.DefaultEnvFile && filepath.Clean(file) == filepath.Join(filepath.Dir(l.appFile), stacks.DefaultEnvFile) {
		l.report(path, "has the .env of this machine, but the stack has %s: use that file, or write env_file: .env for its variables and secrets", l.envFile)
	}
}

// refuseLocalFile reports a key that would give the overrides of this machine to a remote stack.
func (l *reader) refuseLocalFile(path, file string) {
	if l.remote && filepath.Base(file) == localFile && l.private.HasName(localFile) && isFile(file) {
		l.report(path, "has the %s of this machine: leave it out with !override in compose.%s.yaml, and put the stack's values into %s",
			localFile, l.env["DEVCTL_STACK"], l.envFile)
	}
}
