package compose

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/images"
	"devctl/internal/base/gitrepo"
	"devctl/stacks"
)

// localFile overrides .env on one machine.
const localFile = ".env.local"

// envNames matches files with variables. Frameworks read them from the folder of the app, also in production.
const envNames = stacks.DefaultEnvFile + "*"

// litter is what the file manager of macOS writes.
var litter = []string{".DS_Store", "._*"}

// isLaptop reports whether a stack is a local one that reads .env. It gets the files with this machine's variables.
func isLaptop(spec *stacks.Spec) bool {
	return !spec.Facts().Remote && spec.VariablesFile() == stacks.DefaultEnvFile
}

// privateFiles returns what stays on this machine, whatever the Compose files say.
func privateFiles(spec *stacks.Spec, exports []string) images.Private {
	private := images.Private{Paths: exports, Litter: litter}
	if !isLaptop(spec) {
		private.Names = []string{envNames}
	}
	return private
}

// withheld is what the builds and mounts of a project leave out, in addition to reader.private.
type withheld struct {
	git     *gitrepo.Files // shared by all projects
	mounted images.Private // what mounts leave out
}

// findPrivate adds the files that are secret by their use. They are the same for all stacks, so that one commit gives
// one image, and production can take that of staging.
func (l *reader) findPrivate(spec *stacks.Spec) {
	l.private.Git = l.git
	if !l.takesFiles() {
		return
	}

	all := findProjectFiles(spec)
	for _, secret := range l.project.Secrets {
		all.secrets = append(all.secrets, secret.File)
	}
	for _, services := range []types.Services{l.written, l.project.DisabledServices} {
		for _, s := range services {
			for _, file := range s.EnvFiles {
				all.envFiles = append(all.envFiles, file.Path)
			}
		}
	}

	// Whether .env is private depends on Git. A template has no secrets.
	variables := slices.DeleteFunc(all.envFiles, func(file string) bool {
		return filepath.Base(file) == stacks.DefaultEnvFile || images.IsTemplate(file)
	})
	l.private.Paths = slices.Concat(l.private.Paths, realPaths(slices.Concat(all.secrets, variables, l.linkedEnvFiles())))

	if !isLaptop(spec) {
		all.own = append(all.own, l.appFile)
	}
	l.mounted = l.private
	l.mounted.Paths = slices.Concat(l.private.Paths, realPaths(all.own))
}

// takesFiles reports whether the project has a build or mounts a path of this machine.
func (l *reader) takesFiles() bool {
	isBind := func(v types.ServiceVolumeConfig) bool { return v.Type == types.VolumeTypeBind }
	for _, s := range l.project.AllServices() {
		if s.Build != nil || slices.ContainsFunc(s.Volumes, isBind) {
			return true
		}
	}
	return false
}

// linkedEnvFiles returns the private files with variables next to the app. Some are links to files with any name.
func (l *reader) linkedEnvFiles() (files []string) {
	folder := realPath(filepath.Dir(l.appFile))
	for _, name := range l.private.In(folder) {
		file := filepath.Join(folder, name)
		if target := realPath(file); target != file && l.private.HasName(name) && !l.tracks(target) {
			files = append(files, file)
		}
	}
	return files
}

// tracks reports whether Git tracks a file. If Git fails, the walk through the file's folder reports that.
func (l *reader) tracks(file string) bool {
	tracked, _ := l.git.Tracks(realPath(file))
	return tracked
}

// realPath returns the absolute path of a file without symbolic links, or "" if it does not exist.
func realPath(file string) string {
	absolute, err := filepath.Abs(file)
	if file == "" || err != nil {
		return ""
	}
	path, _ := filepath.EvalSymlinks(absolute)
	return path
}

// realPaths returns the sorted real paths of the files that exist. If a variable is missing, a path may be that of a
// folder with sources, which it leaves out.
func realPaths(files []string) (paths []string) {
	for _, file := range files {
		if isFile(file) {
			paths = append(paths, realPath(file))
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// unusedVariables returns the variables of the stack's file that only a program which reads that file would get.
func (l *reader) unusedVariables() []string {
	for _, s := range l.written {
		if slices.ContainsFunc(s.EnvFiles, func(file types.EnvFile) bool { return file.Path == l.appFile }) {
			return nil
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.inEnvFile)), func(name string) bool {
		return l.uses(name) || strings.HasPrefix(name, "COMPOSE_")
	})
}

// noteWithheld says which private files the key at path does not get. how says what would take them along.
func (l *reader) noteWithheld(path string, names []string, how string) {
	if len(names) > 0 {
		l.note(path, "this machine keeps %s, unless %s", strings.Join(names, ", "), how)
	}
}

// warnOfStackFile warns if a folder loses the stack's file with variables, although the app seems to read it. Vite and
// Symfony use such names. withheld are names in the folder, and remedy takes the file along.
func (l *reader) warnOfStackFile(path, folder string, withheld []string, remedy string) {
	name, _ := within(realPath(folder), realPath(l.appFile))
	if unused := l.unusedVariables(); slices.Contains(withheld, name) && len(unused) > 0 {
		l.warn(l.at(path, "leaves out "+name+", and no service gets its "+strings.Join(unused, ", ")+
			": if the app reads that file, "+remedy))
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
	if l.remote && filepath.Base(file) == localFile && l.envFile != localFile && isFile(file) {
		l.report(path, "has the %s of this machine: leave it out with !override in compose.%s.yaml, and put the stack's values into %s",
			localFile, l.env["DEVCTL_STACK"], l.envFile)
	}
}
