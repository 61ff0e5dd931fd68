package released

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/base/version"
)

// first is the first release. It had no backups, volumes or access files.
const first = "32380fd"

// latest is the latest release.
const latest = version.LastCommit

// stack and password are those of the script record.
const stack, password = "released", "imported-password-of-a-test"

// eachRelease runs a test on a copy of the files of each release, except one.
func eachRelease(t *testing.T, except string, test func(t *testing.T, dir string)) {
	t.Parallel()
	releases, err := os.ReadDir("testdata")
	check(t, err)
	for _, r := range releases {
		if r.Name() != except {
			t.Run(r.Name(), func(t *testing.T) { test(t, Unpack(t, filepath.Join("testdata", r.Name()))) })
		}
	}
}

// releaseOf returns the release of a test from eachRelease.
func releaseOf(t *testing.T) string { return filepath.Base(t.Name()) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	check(t, err)
	return data
}

// edit replaces the first occurrence of a text in a file.
func edit(t *testing.T, file, from, to string) {
	t.Helper()
	check(t, os.WriteFile(file, bytes.Replace(read(t, file), []byte(from), []byte(to), 1), 0o600))
}

// refused checks the error for data of format 99.
func refused(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), " 99,") || !strings.Contains(err.Error(), "newer devctl") {
		t.Errorf("data of a newer format: %v", err)
	}
}

// appendFields adds fields at the end of a JSON object, where they replace those of the same names.
func appendFields(t *testing.T, file, fields string) {
	t.Helper()
	open := strings.TrimSuffix(strings.TrimSpace(string(read(t, file))), "}")
	check(t, os.WriteFile(file, []byte(open+", "+fields+"}"), 0o600))
}
