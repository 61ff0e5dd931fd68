package stacks

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// inProject matches an item of devctl:services that names its project, such as shop=shop/compose.yaml.
var inProject = regexp.MustCompile(`^([a-z][a-z0-9-]*)=(.+)$`)

// ComposeFile returns the i-th of ComposeFiles, and the name of its project. The stack's own project has no name.
func (s *Spec) ComposeFile(i int) (path, project string) {
	path = s.resolve(s.Services[i])
	if match := inProject.FindStringSubmatch(s.Services[i]); match != nil {
		if _, err := os.Stat(path); err != nil { // the name of a file can have an equals sign too
			return s.resolve(match[2]), match[1]
		}
	}
	return path, ""
}

// resolve returns the path of a file that the spec names.
func (s *Spec) resolve(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(s.source.file), name)
}

// ComposeFiles returns the paths of the Compose files with the stack's own services.
func (s *Spec) ComposeFiles() []string {
	var paths []string
	for i := range s.Services {
		path, _ := s.ComposeFile(i)
		paths = append(paths, path)
	}
	return paths
}

// UnreadableComposeFile returns the problem that the i-th of ComposeFiles cannot be read.
func (s *Spec) UnreadableComposeFile(i int, cause error) Problem {
	return s.source.problem(fmt.Sprintf("devctl:services[%d]", i), s.Services[i], fmt.Sprintf("must be a Compose file, relative to this file: %s", cause))
}

// ComposeFilesIn returns the files that `docker compose` reads in a folder.
func ComposeFilesIn(dir string) (found []string) {
	for _, names := range [][]string{
		{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"},
		{"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"},
	} {
		i := slices.IndexFunc(names, func(name string) bool {
			_, err := os.Stat(filepath.Join(dir, name))
			return err == nil
		})
		if i < 0 {
			break
		}
		found = append(found, filepath.Join(dir, names[i]))
	}
	return found
}

// OverrideFile returns the path of the file with what differs on a stack: compose.prod.yaml for compose.yaml. project is
// empty for the stack's own Compose project.
func OverrideFile(file, project, stack string) string {
	extension := filepath.Ext(file)
	if project != "" { // two projects can have the same file
		stack = project + "." + stack
	}
	return strings.TrimSuffix(file, extension) + "." + stack + extension
}

// Running returns a local spec that runs the Compose files.
func Running(stack string, files []string) *Spec {
	spec := defaults()
	spec.Stack = stack
	spec.Provider = ProviderLocal
	spec.Services = files
	spec.EnvFile = DefaultEnvFile
	spec.Redis.Shards = 0
	spec.fillIn()
	return &spec
}
