package program

import (
	"path/filepath"
	"testing"
)

// Build writes a program that runs in any container to output. All tests share one copy in bin/testdata, so Go only
// links it again after a change. It has no commit ID, so Docker keeps its images too.
func Build(t testing.TB, output, folder string) {
	t.Helper()
	shared := Built(t, ".") + "/testdata"
	program := filepath.Join(shared, filepath.Base(folder))
	Must(t, "mkdir", "-p", shared, filepath.Dir(output))
	const script = `CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o "$0" "$1" && cp "$0" "$2"`
	Must(t, "flock", program+".lock", "sh", "-c", script, program, folder, output)
}
