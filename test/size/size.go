// Package size sorts tests by how long they take.
package size

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"
)

// Long leaves a test out of `make test`, which sets -short. The reason says what takes the time.
func Long(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("%s: run `make test-all`", reason)
	}
}

// Soaking reports whether `make soak` runs the tests.
func Soaking() bool { return os.Getenv("DEVCTL_TEST_SOAK") != "" }

// Repeat leaves a test to `make soak`. It is for a behaviour that another test covers with another engine, size,
// processor, cloud or release. The reason names that test or case.
func Repeat(t *testing.T, reason string) {
	t.Helper()
	if !Soaking() {
		t.Skipf("%s: run `make soak`", reason)
	}
}

// RunWaiting is the TestMain of a package whose tests mostly wait for servers and timers. It runs two of them for each
// processor, unless -parallel is set.
func RunWaiting(m *testing.M) {
	if err := flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	m.Run()
}
