package rehearsal

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// writeAccess grants access in NAME.json. An earlier attempt at the step may have left this file.
func (s *scenario) writeAccess(name string, flags ...string) {
	file := name + ".json"
	s.Check(os.RemoveAll(filepath.Join(s.Dir, file)))
	s.Devctl(append([]string{"access", "grant", name, "--file", file}, flags...)...)
}

// previewer runs a new image for a pull request.
func (s *scenario) previewer() {
	s.writeAccess("branch", "--role", "previewer")
	s.Write("stacks/app/root/release", "second")
	s.withoutCredentials(func() {
		s.Devctl("--access", "branch.json", "deploy", "--as", "pr1")
		s.Devctl("--access", "branch.json", "env", "delete", "pr1", "--yes")
	})
}

// operator deploys a new image, and copies a file out of it.
func (s *scenario) operator() {
	s.writeAccess("ci", "--role", "operator")
	s.Write("stacks/app/root/release", "second")
	s.withoutCredentials(func() {
		s.Devctl("--access", "ci.json", "deploy")
		s.Devctl("--access", "ci.json", "cp", "store:/release", "release")
	})
}

// withoutCredentials runs commands without the state, the cloud's credentials and an SSH key.
func (s *scenario) withoutCredentials(commands func()) {
	admin := s.Env
	defer func() { s.Env = admin }() // also after a failure
	s.Env = slices.DeleteFunc(slices.Clone(admin), func(variable string) bool {
		return strings.Contains(variable, "ACCESS_KEY") || strings.HasPrefix(variable, "SSH_AUTH_SOCK=")
	})
	s.Env = append(s.Env, "DEVCTL_HOME="+s.T.TempDir())
	commands()
	s.Env = admin
	s.waitHealthy()
}
