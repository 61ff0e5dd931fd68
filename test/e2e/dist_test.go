package e2e

import (
	"path/filepath"
	"runtime"
	"testing"

	"devctl/internal/base/version"
	"devctl/test/program"
	"devctl/test/size"
)

// TestDist starts a stack from the archive and from the Debian package, outside the checkout and without Go.
func TestDist(t *testing.T) {
	size.Long(t, "it builds a release")
	t.Parallel()
	program.Must(t, "make", "-C", "../..", "dist", "PLATFORMS=linux/"+runtime.GOARCH)
	const dist = "../../dist"
	root, folder := t.TempDir(), "devctl-linux-"+runtime.GOARCH
	deb := "devctl_" + version.Version + "_" + runtime.GOARCH + ".deb"
	program.Must(t, "tar", "-xzf", filepath.Join(dist, folder+".tar.gz"), "-C", root)
	program.Must(t, "dpkg-deb", "--extract", filepath.Join(dist, deb), root)
	for name, binary := range map[string]string{"archive": folder + "/devctl", "package": "usr/bin/devctl"} {
		t.Run(name, func(t *testing.T) {
			s := newStack(t, "e2edist", "198.18.102.0/24")
			s.binary, s.env = filepath.Join(root, binary), []string{"PATH=/usr/bin:/bin"}
			s.small(t)
			s.must(t, "up", "--yes")
			s.healthy(t, 2)
		})
	}
}
