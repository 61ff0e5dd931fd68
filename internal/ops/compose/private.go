package compose

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/images"
	"devctl/internal/base/gitrepo"
	"devctl/internal/base/lists"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// envNames matches files with variables. Frameworks read them from the folder of the app, also in production.
const envNames = stacks.DefaultEnvFile + "*"

// litter is what the file manager of macOS writes.
var litter = []string{".DS_Store", "._*"}

// isLaptop reports whether a stack is a local one that reads .env. It gets the files with this machine's variables.
func isLaptop(spec *stacks.Spec) bool {
	return !spec.Facts().Remote && spec.VariablesFile() == stacks.DefaultEnvFile
}

// withheld is what the builds and mounts of a project leave out.
type withheld struct {
	git       *gitrepo.Files  // shared by all projects
	private   images.Private  // the files that stay on this machine
	mounted   images.Private  // what mounts leave out
	forStacks []string        // the private files whose variables reach services in another way
	noted     []string        // the private files that need no decision
	refusals  map[string]bool // by message, because services share builds and mounts
}

// findPrivate adds the files that are secret by their use. They are the same for all stacks, so that one commit gives
// one image, and production can take that of staging.
func (l *reader) findPrivate(spec *stacks.Spec) {
	l.private = images.Private{Paths: l.vault.Exports, Litter: litter, Git: l.git}
	if !isLaptop(spec) {
		l.private.Names = []string{envNames}
	}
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
	envFiles := slices.DeleteFunc(all.envFiles, func(file string) bool {
		return filepath.Base(file) == stacks.DefaultEnvFile || images.IsTemplate(file)
	})
	l.forStacks = realPaths(envFiles)
	l.private.Paths = slices.Concat(l.private.Paths, realPaths(slices.Concat(all.secrets, envFiles, l.linkedEnvFiles())))

	if !isLaptop(spec) {
		all.own = append(all.own, l.vars.Path)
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
	folder := realPath(filepath.Dir(l.vars.Path))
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

// forDevelopment matches the names of files with variables that no server needs.
var forDevelopment = regexp.MustCompile(`^\.envrc$|[._-](local|dev|development|test|testing|example|sample|template|dist)$`)

// checkWithheld looks at the private files that a build or a mount does not get. names are in folder. A remote stack
// refuses those that the app may read there, until the user has decided: remedy says how.
func (l *reader) checkWithheld(key, folder string, names []string, isMount bool, remedy func(name string) string) {
	for _, name := range names {
		path := filepath.Join(realPath(folder), name)
		switch {
		case path == realPath(l.vars.Path) && len(l.vars.Unused()) > 0: // Vite and Symfony read such names
			l.warn(l.at(key, fmt.Sprintf("leaves out %s, and no service gets its %s: %s", name, strings.Join(l.vars.Unused(), ", "), remedy(name))))
		case slices.Contains(l.forStacks, path), l.vars.Replaces(path):
		case l.remote && l.mayBeRead(path, isMount):
			if message := fmt.Sprintf("leaves out %s, which may have secrets: %s", name, remedy(name)); !l.refusals[message] {
				put(&l.refusals, message, true)
				l.refuse(l.at(key, message))
			}
		default:
			l.noted = append(l.noted, path)
		}
	}
}

// mayBeRead reports whether a service may expect a private file at its place. That is a secret in a mounted folder, or
// a file with variables that nothing names. The project's .env is not: a stack decides its variables.
func (l *reader) mayBeRead(path string, isMount bool) bool {
	if slices.Contains(l.private.Paths, path) {
		isThisFile := func(secret types.SecretConfig) bool { return realPath(secret.File) == path }
		return isMount && slices.ContainsFunc(slices.Collect(maps.Values(l.project.Secrets)), isThisFile)
	}
	return !forDevelopment.MatchString(filepath.Base(path)) && path != filepath.Join(realPath(filepath.Dir(l.vars.Path)), stacks.DefaultEnvFile)
}

// noteWithheld names the other private files, once for all services.
func (l *reader) noteWithheld() {
	var names []string
	for _, path := range lists.Union(l.noted) {
		name, _ := filepath.Rel(realPath(filepath.Dir(l.vars.Path)), path) // both are absolute
		names = append(names, name)
	}
	if len(names) > 0 {
		message := "images and mounts do not get " + strings.Join(names, ", ") + ", which may have secrets or data"
		l.addNote(stacks.Problem{File: l.documents[0].file, Message: message})
	}
}

// refuseLaptopFile reports a key that would give the .env or the .env.local of this machine to a remote stack.
func (l *reader) refuseLaptopFile(path, file string) {
	own := l.vars.FileName()
	switch {
	case l.remote && filepath.Base(file) == variables.LocalFile && own != variables.LocalFile && isFile(file):
		l.report(path, "has the %s of this machine: leave it out with !override in compose.%s.yaml, and put the stack's values into %s",
			variables.LocalFile, l.env["DEVCTL_STACK"], own)
	case filepath.Clean(file) == l.vars.Laptop().Path:
		l.report(path, "has the .env of this machine, but the stack has %s: use that file, or write env_file: .env for its variables and secrets", own)
	}
}
