package e2e

import (
	"flag"
	"path/filepath"
	"runtime"
	"testing"

	"devctl/internal/base/version"
	"devctl/test/program"
)

var dist = flag.String("dist", "", "the `folder` that make dist has written")

// TestDist starts a stack from the archive and from the Debian package, outside the checkout and without Go.
func TestDist(t *testing.T) {
	if *dist == "" {
		t.Skip("it needs the archives: run `make test-all RUN=release`")
	}
	t.Parallel()
	root, folder := t.TempDir(), "devctl-linux-"+runtime.GOARCH
	deb := "devctl_" + version.Version + "_" + runtime.GOARCH + ".deb"
	program.Must(t, "tar", "-xzf", filepath.Join(*dist, folder+".tar.gz"), "-C", root)
	program.Must(t, "dpkg-deb", "--extract", filepath.Join(*dist, deb), root)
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
