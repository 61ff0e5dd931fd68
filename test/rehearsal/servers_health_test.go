package rehearsal

import (
	"fmt"
	"strings"

	"devctl/test/program"
)

// sickService runs on each server. Its arguments are an image with a shell, and the number of a release.
const sickService = `services:
  sick:
    build: {context: ., dockerfile_inline: "FROM %s\nENV RELEASE=%d"}
    command: [sleep, infinity]
    stop_signal: KILL
    tmpfs: /tmp
    deploy: {mode: global}
    healthcheck: {test: 'if [ -e /tmp/broken ]; then exit 1; fi', interval: 1s, retries: 10}
`

// breakHealthChecks deploys a new image, and then lets its check fail on each server. systemd 252 used to garble a check when it
// reloaded, and systemd 257 limits how often a unit starts.
func (s *shop) breakHealthChecks() {
	compose := s.composeFile()
	shell := program.Shell(s.T)
	for release := range 2 {
		s.Write("compose.yaml", strings.Replace(compose, "services:\n", fmt.Sprintf(sickService, shell, release), 1))
		s.must("deploy")
	}

	const find = `name=$(podman ps --format '{{.Names}}' | grep ^app-sick-); `
	for _, server := range s.nodes {
		s.Sh(server, find+`systemctl daemon-reload; podman exec "$name" touch /tmp/broken`)
	}
	for name, server := range s.nodes {
		s.Until("a new container on "+name, func() error {
			_, err := server.Sh(find + `podman exec "$name" test ! -e /tmp/broken && systemctl is-active "$name"`)
			return err
		})
		if refused := s.Sh(server, `journalctl --quiet --priority=warning | grep devctl-check- || true`); refused != "" {
			s.T.Errorf("checks on %s have not run:\n%s", name, refused)
		}
	}

	s.Write("compose.yaml", compose)
	s.must("deploy")
}
