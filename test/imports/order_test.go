package imports

import (
	"slices"
	"strings"
	"testing"
)

// order lists the folders of the product, at the top level and in internal. Each may only import those after it.
var order = []string{
	"cmd", "cluster", "cli", "docs", "release", "ops", "daemon", "clouds", "controller", "console", "agent", "image", "engine",
	"stacks", "components", "ignition", "planner", "kinds", "postgres", "redis", "sso", "proxy", "network",
	"etcd", "backup", "units", "images", "pki", "api", "base",
}

func rank(name string) int {
	folder, _, _ := strings.Cut(strings.TrimPrefix(name, "internal/"), "/")
	return slices.Index(order, folder)
}

func TestNoImportRunsBack(t *testing.T) {
	t.Parallel()
	for name, p := range packages(t) {
		if name == module || matches("test/...", name) || matches("examples/...", name) || strings.HasSuffix(name, "test") {
			continue
		}
		if rank(name) < 0 {
			t.Errorf("%s is in none of the folders %v", name, order)
		}
		for _, path := range p.Imports {
			if imported, own := strings.CutPrefix(path, module+"/"); own && rank(imported) < rank(name) {
				t.Errorf("%s imports %s, which is above it", name, imported)
			}
		}
	}
}
