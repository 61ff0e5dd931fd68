package rehearsal

import (
	"slices"
	"strings"
)

// operator deploys a new image and copies a file out of it, without the state, the cloud's credentials and an SSH key.
// A pull request runs it first.
func (s *scenario) operator() {
	s.Devctl("access", "grant", "ci", "--role", "operator", "--file", "ci.json")
	s.Devctl("access", "grant", "branch", "--role", "previewer", "--file", "branch.json")
	admin := s.Env
	s.Env = slices.DeleteFunc(slices.Clone(admin), func(variable string) bool {
		return strings.Contains(variable, "ACCESS_KEY") || strings.HasPrefix(variable, "SSH_AUTH_SOCK=")
	})
	s.Env = append(s.Env, "DEVCTL_HOME="+s.T.TempDir())
	s.Write("stacks/app/root/release", "second")
	s.Devctl("--access", "branch.json", "deploy", "--as", "pr1")
	s.Devctl("--access", "branch.json", "env", "rm", "pr1", "--yes")
	s.Devctl("--access", "ci.json", "deploy")
	s.Devctl("--access", "ci.json", "cp", "store:/release", "release")
	s.Env = admin
	s.waitHealthy()
}
