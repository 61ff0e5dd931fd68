package program

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Output runs a program and returns what it prints. An error includes its messages.
func Output(name string, args ...string) (string, error) { return Feed("", name, args...) }

// Feed is Output for a program that reads input.
func Feed(input, name string, args ...string) (string, error) {
	var said bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &said)
	}
	return strings.TrimSpace(string(out)), err
}

// Must is Output for a program that must succeed.
func Must(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := Output(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// importDebian creates the image $0 of the release $1, unless it exists. $2 is a temporary file.
const importDebian = `[ -z "$(docker images --quiet "$0")" ] || exit 0
mmdebstrap --quiet --variant=apt "$1" "$2"
docker import "$2" "$0"`

// Debian returns the Docker image of a release. If Docker has none, it builds one from packages. Later runs use it again.
func Debian(t testing.TB, suite string) string {
	t.Helper()
	pulled, built := "debian:"+suite+"-slim", "localhost/devctl-test/debian:"+suite
	if Must(t, "docker", "images", "--quiet", pulled) != "" {
		return pulled
	}
	lock := filepath.Join(os.TempDir(), "devctl-test-"+suite+".lock")
	Must(t, "flock", lock, "sh", "-ec", importDebian, built, suite, filepath.Join(t.TempDir(), "debian.tar"))
	return built
}
