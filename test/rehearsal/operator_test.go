package rehearsal

import (
	"slices"
	"strings"
)

// previewer runs a new image for a pull request.
func (s *scenario) previewer() {
	s.Devctl("access", "grant", "branch", "--role", "previewer", "--file", "branch.json")
	s.Write("stacks/app/root/release", "second")
	s.withoutCredentials(func() {
		s.Devctl("--access", "branch.json", "deploy", "--as", "pr1")
		s.Devctl("--access", "branch.json", "env", "rm", "pr1", "--yes")
	})
}

// operator deploys the same image, and copies a file out of it.
func (s *scenario) operator() {
	s.Devctl("access", "grant", "ci", "--role", "operator", "--file", "ci.json")
	s.Write("stacks/app/root/release", "second")
	s.withoutCredentials(func() {
		s.Devctl("--access", "ci.json", "deploy")
		s.Devctl("--access", "ci.json", "cp", "store:/release", "release")
	})
}

// withoutCredentials runs commands without the state, the cloud's credentials and an SSH key.
func (s *scenario) withoutCredentials(commands func()) {
	admin := s.Env
	s.Env = slices.DeleteFunc(slices.Clone(admin), func(variable string) bool {
		return strings.Contains(variable, "ACCESS_KEY") || strings.HasPrefix(variable, "SSH_AUTH_SOCK=")
	})
	s.Env = append(s.Env, "DEVCTL_HOME="+s.T.TempDir())
	commands()
	s.Env = admin
	s.waitHealthy()
}
