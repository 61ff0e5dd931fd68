package rehearsal

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"devctl/images"
	"devctl/internal/base/version"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
)

const latestRelease = version.LastCommit

// buildRelease must run before the lab starts, which has no network.
func buildRelease(t *testing.T, commit string) {
	if !lab.Inside() {
		program.Must(t, "../released/build", commit)
	}
}

// useRelease lets the user run an older devctl, until the result installs today's.
func (s *shop) useRelease(commit string) (upgrade func()) {
	s.Program = program.Built(s.T, filepath.Join("releases", commit, "bin", "devctl"))
	return func() {
		s.Program = ""
		s.pin(version.Version)
	}
}

// pin sets the project's devctlVersion.
func (s *shop) pin(version string) {
	text, err := os.ReadFile(filepath.Join(s.Dir, "Pulumi.yaml"))
	s.Check(err)
	s.Write("Pulumi.yaml", regexp.MustCompile("devctlVersion: .*").ReplaceAllString(string(text), "devctlVersion: "+version))
}

func (s *shop) installLatestRelease() {
	defer s.useRelease(latestRelease)()
	s.initOne()
	s.writePool()
	s.Net.Resolve(poolHost, s.entry())
	s.listThree()
	s.install()
	s.writeKey()
	s.backUp()
}

// upgradeFromRelease replaces devctld, the proxies and the units of the databases. Visitors come to one server.
func (s *shop) upgradeFromRelease() {
	s.must("images")
	s.failsNothing("the upgrade", func() { s.must("up") })
	s.checkDaemons(program.Must(s.T, "sh", "-c", `sha256sum <"$0"`, program.Built(s.T, images.DaemonBinary)))
	s.waitHealthy()
	s.must("preview", "--detailed-exitcode")
	s.must("backup", "check")
}
