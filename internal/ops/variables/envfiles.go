package variables

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/ops/gitignore"
	"devctl/stacks"
)

// LocalFile overrides .env on one machine.
const LocalFile = ".env.local"

// envFile is an env_file of a service for which the stack has its own file.
type envFile struct {
	service     string
	own, laptop string
}

// OwnFileFor returns the stack's file that takes the place of one on a laptop: api/.env.prod for api/.env or
// api/.env.development, and db.env.prod for db.env.
func OwnFileFor(spec *stacks.Spec, laptop string) string {
	if strings.HasPrefix(filepath.Base(laptop), stacks.DefaultEnvFile) {
		return filepath.Join(filepath.Dir(laptop), spec.VariablesFile())
	}
	return laptop + "." + spec.Stack
}

// UseOwnFiles replaces a laptop's files in the env_file of a service with those of the stack. With the first project's
// file, the service also gets the secrets. chosen reports whether the user has named a file for this very stack.
func (s *Stack) UseOwnFiles(service *types.ServiceConfig, chosen func(path string) bool) {
	var files []types.EnvFile
	for _, file := range service.EnvFiles {
		replaced := envFile{service: service.Name, own: OwnFileFor(s.spec, file.Path), laptop: file.Path}
		switch base := filepath.Base(file.Path); {
		case base == s.FileName(), base == stacks.DefaultEnvFile:
			replaced.own = filepath.Join(filepath.Dir(file.Path), s.FileName())
			replaced.laptop = filepath.Join(filepath.Dir(file.Path), stacks.DefaultEnvFile)
		case !s.guards(), chosen(file.Path), !s.isOfLaptop(file.Path):
			files = append(files, file)
			continue
		}
		s.envFiles = append(s.envFiles, replaced)

		file.Path = replaced.own
		if file.Path == s.main && len(s.Secrets) > 0 {
			s.giveSecrets(service)
			// A remote stack needs the file next to its secrets: a checkout that lacks it would lose the plain values.
			file.Required = file.Required && types.OptOut(s.spec.Facts().Remote)
		}
		if at := slices.IndexFunc(files, func(f types.EnvFile) bool { return f.Path == file.Path }); at >= 0 {
			files[at].Required = files[at].Required || file.Required
		} else {
			files = append(files, file)
		}
	}
	service.EnvFiles = files
}

func (s *Stack) giveSecrets(service *types.ServiceConfig) {
	all := types.MappingWithEquals{}
	for name := range s.Secrets {
		all[name] = nil // as in `environment: [NAME]`
	}
	service.Environment = all.OverrideBy(service.Environment)
}

// isOfLaptop reports whether each machine has its own version of a file, unless that has the stack's name. The answer
// is the same in a checkout that lacks the file.
func (s *Stack) isOfLaptop(path string) bool {
	name := filepath.Base(path)
	switch tracked, _ := s.Git.Tracks(realPath(path)); { // if Git fails, builds and mounts report that
	case name == LocalFile:
		return true
	case tracked, strings.Contains(name, s.spec.Stack), !s.Git.InRepository(filepath.Dir(realPath(path))):
		return false
	}

	if _, known := s.ignored[path]; !known {
		s.ignored[path] = gitignore.Has(context.Background(), path)
	}
	return s.ignored[path]
}

// isEnvFile reports whether a service gets all variables of one of the stack's files.
func (s *Stack) isEnvFile(own string) bool {
	return slices.ContainsFunc(s.envFiles, func(file envFile) bool { return file.own == own })
}

// Replaces reports whether services get one of the stack's files instead of this one.
func (s *Stack) Replaces(laptop string) bool {
	return slices.ContainsFunc(s.envFiles, func(file envFile) bool { return realPath(file.laptop) == realPath(laptop) })
}
