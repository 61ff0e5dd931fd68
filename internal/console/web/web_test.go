package web_test

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"devctl/internal/console/web"
)

// To update a library, change tools/package.json, and copy the files that this test names.
func TestLibrariesAreAsReleased(t *testing.T) {
	t.Parallel()
	for _, file := range []string{
		"htm/LICENSE", "htm/dist/htm.mjs",
		"preact/LICENSE", "preact/dist/preact.mjs", "preact/hooks/dist/hooks.mjs",
		"uplot/LICENSE", "uplot/dist/uPlot.iife.min.js", "uplot/dist/uPlot.min.css",
	} {
		released, err := os.ReadFile("../../../tools/node_modules/" + file)
		if err != nil {
			t.Fatalf("%v; next: make test-tools", err)
		}
		library, _, _ := strings.Cut(file, "/")
		served, err := fs.ReadFile(web.Files, path.Join("lib", library, path.Base(file)))
		if !bytes.Equal(served, released) {
			t.Errorf("the console has no exact copy of tools/node_modules/%s (error: %v)", file, err)
		}
	}
}
