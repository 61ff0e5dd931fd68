package rehearsal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// appPort is the one that the spec opens for apps.
const appPort = 8081

// app deploys a second service web from another folder, with nothing but an access file.
func (s *scenario) app() {
	dir := s.T.TempDir()
	s.Check(os.CopyFS(dir, os.DirFS(filepath.Join(s.Dir, "stacks/app"))))
	s.Devctl("access", "grant", "wiki", "--role", "operator", "--file", filepath.Join(dir, "access.json"))
	deploy := func(port int) error {
		const file = "services: {web: {build: ., environment: {COLOUR: blue}, ports: [\"%d:8080\"]}}\n"
		s.Check(os.WriteFile(filepath.Join(dir, "compose.yaml"), fmt.Appendf(nil, file, port), 0o644))
		_, err := s.Try("-C", dir, "deploy", "--app", "wiki")
		return err
	}
	s.withoutCredentials(func() {
		if err := deploy(appPort + 1); err == nil || !strings.Contains(err.Error(), "must have 8082 in devctl:appPorts") {
			s.T.Errorf("the app gets a closed port: %v", err)
		}
		s.Check(deploy(appPort))
	})
	s.Devctl("deploy")
	s.Until("the app", func() error { return checkPageAt(s.Lab, appPort, "/", "wiki-web-1 blue\n") })
}
