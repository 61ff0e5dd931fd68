package localcloud

import (
	"strings"
	"testing"

	"devctl/internal/clouds/localcloud/localcloudtest"
)

func TestPackageList(t *testing.T) {
	c := connect(t)
	set, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.EnsureArtifacts(t.Context(), set, func(line string) { t.Log(line) }); err != nil {
		t.Fatal(err)
	}
	list, err := c.PackageList(t.Context(), "lctest-packages", set.Node.Ref)
	if err != nil || !strings.Contains(string(list), "\nPackage: podman\n") {
		t.Errorf("the node image has no podman in %d bytes, %v", len(list), err)
	}
	if left, err := Leftovers(t.Context(), "lctest-packages"); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}
