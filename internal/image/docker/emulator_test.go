package docker

import (
	"errors"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"devctl/internal/base/arch"
	"devctl/test/program"
)

// TestCheckEmulator expects Docker to run the same programs as this machine, which may have an emulator.
func TestCheckEmulator(t *testing.T) {
	for _, architecture := range arch.All() {
		file := filepath.Join(t.TempDir(), "true")
		if err := program.Write(file, string(trueProgram(architecture))); err != nil {
			t.Fatal(err)
		}
		failure := exec.Command(file).Run()
		if failure != nil && (architecture == runtime.GOARCH || errors.As(failure, new(*exec.ExitError))) {
			t.Fatalf("the program for %s fails: %v", architecture, failure)
		}
		err := connect(t).For(architecture).CheckEmulator(t.Context())
		if errors.As(err, new(*arch.Error)) != (failure != nil) {
			t.Errorf("%s: this machine says %v, and the check says %v", architecture, failure, err)
		}
	}
}
