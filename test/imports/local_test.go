package imports

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var asksForLocal = regexp.MustCompile(`([!=]=|case) (\w+\.(Provider|Platform)Local\b|"local")`)

// TestCommandsAskTheDriver checks that commands ask what a cloud can do, and not whether it is the local one.
func TestCommandsAskTheDriver(t *testing.T) {
	t.Parallel()
	for name, p := range packages(t) {
		// Pulumi programs read Compose files too, and they link no drivers.
		if !matches("internal/cli/...", name) && !matches("internal/ops/...", name) || name == "internal/ops/compose" {
			continue
		}
		for _, file := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if found := asksForLocal.Find(text); found != nil {
				t.Errorf("%s/%s has %q: use a field of driver.Driver", name, file, found)
			}
		}
	}
}
