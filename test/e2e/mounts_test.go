package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/test/program"
	"devctl/units"
)

const mounting = `services:
  app:
    build: ./shell
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    user: "1234:1234"
    volumes: ["./state:/state", "./code:/code", /code/modules, "./settings:/settings:ro", "./logo:/state/logo:ro", "./app.conf:/app.conf", "./app.db:/app.db"]
  member:
    build: ./shell
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    deploy: {replicas: 2}
`

// mountFiles runs a Compose file that was written for one machine. No deployment loses what its services write.
func mountFiles(t *testing.T, s *stack) {
	write := func(t *testing.T, files map[string]string) {
		for name, text := range files {
			s.write(t, "stacks/"+name, text)
		}
	}
	expect := func(t *testing.T, instance, script, want string) {
		t.Helper()
		out := docker(t, "exec", "devctl-"+s.name+"-worker-1", "podman", "--log-level=error", "exec", "app-"+instance, "sh", "-ec", script)
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("%s: %s prints %q, want %q", instance, script, got, want)
		}
	}
	write(t, map[string]string{
		"shell/Dockerfile": "FROM " + program.Shell(t) + "\n" +
			"RUN mkdir -p /code/modules /settings && touch /code/hidden /code/modules/built /settings/hidden\n" +
			"VOLUME /own\nSTOPSIGNAL SIGKILL\nCMD [\"sleep\", \"infinity\"]\nCOPY version /\nCOPY library /code/modules/\n",
		"shell/version": "1", "shell/library": "1", "team.yaml": mounting, "logo": strings.Repeat("\xff", 2<<20), "app.conf": "conf\n", "app.db": "",
		"code/main": "one\n", "code/old": "old\n", "code/both": "one\n", "code/modules/laptop": "x", "settings/more/a": "one\n",
	})
	note(t, "up printed:\n%s", s.must(t, "up", "--yes").stderr)
	expect(t, "app-1", "ls /code; ls /code/modules; ls /settings; wc -c </state/logo", "both main modules old built library more 2097152")
	expect(t, "app-1", "for f in /state/rows /code/upload /code/both /app.conf /app.db; do echo written >$f; done; grep -c ' /settings .* ro,' /proc/mounts", "1")
	for _, member := range []string{"member-1", "member-2"} {
		expect(t, member, "ls /own; echo "+member+" >/own/name", "")
	}
	kept := func(t *testing.T) {
		expect(t, "app-1", "cat /code/main /code/both /settings/more/a /version; test ! -e /code/old", "two two two 2")
		expect(t, "app-1", "cat /state/rows /code/upload /code/both.~1~ /app.conf /app.db; ls /state", strings.Repeat("written ", 5)+"logo rows")
		expect(t, "member-1", "cat /own/name", "member-1")
		expect(t, "member-2", "cat /own/name", "member-2")
	}

	s.step(t, "the code changes, and the laptop has its own data", func(t *testing.T, s *stack) {
		write(t, map[string]string{
			"code/main": "two\n", "code/both": "two\n", "settings/more/a": "two\n", "shell/version": "2",
			"state/PG_VERSION": "17", "state/rows": "laptop", "app.db": "laptop",
		})
		if err := os.Remove(filepath.Join(s.dir, "stacks/code/old")); err != nil {
			t.Fatal(err)
		}
		s.must(t, "config", "check")
		note(t, "deploy printed:\n%s", s.must(t, "deploy").stderr)
		kept(t)
		s.unchanged(t)
	})

	s.step(t, "an anonymous volume gets the image's new files, unless the service has written to them", func(t *testing.T, s *stack) {
		expect(t, "app-1", "cat /code/modules/library", "1")
		write(t, map[string]string{"shell/library": "2"})
		s.must(t, "deploy")
		expect(t, "app-1", "cat /code/modules/library", "2")

		library := units.VolumeFolder("app.code.modules") + "/library"
		docker(t, "exec", "devctl-"+s.name+"-worker-1", "sh", "-c", "echo written >"+library)
		write(t, map[string]string{"shell/library": "3"})
		r := s.run(t, "deploy")
		if note(t, "deploy printed:\n%s", r.stderr); r.code != 1 || !strings.Contains(r.stderr, "nocopy: true") {
			t.Errorf("exit %d", r.code)
		}
		expect(t, "app-1", "cat /code/modules/library", "written")

		write(t, map[string]string{"shell/library": "2"})
		s.must(t, "deploy")
	})

	s.step(t, "the worker is replaced", func(t *testing.T, s *stack) {
		remove(t, "devctl-"+s.name+"-worker-1")
		s.healthy(t, 2, time.Now())
		kept(t)
	})
}
