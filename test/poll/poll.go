// Package poll lets tests wait for a condition, for as long as a busy machine may need.
package poll

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Limit is how long a test waits for a condition. `make bench` measures how fast devctl is.
const Limit = 4 * time.Minute

// Until calls check until it returns nil. If that takes too long, it fails the test with the last error. Between two
// calls it rests at least as long as a call takes, because what it waits for needs the processor too.
func Until(t testing.TB, what string, check func() error) {
	t.Helper()
	for first := time.Now(); ; {
		begun := time.Now()
		err := check()
		if err == nil {
			return
		}
		if time.Since(first) > Limit {
			t.Fatalf("%s: not within %v: %s", what, Limit, Brief(err.Error()))
		}
		time.Sleep(max(20*time.Millisecond, time.Since(begun), min(time.Since(first)/20, 200*time.Millisecond)))
	}
}

// Brief returns the first lines of a message. A failed test prints its reason first, and then the details.
func Brief(message string) string {
	const most = 4
	lines := strings.Split(strings.TrimSpace(message), "\n")
	if len(lines) <= most {
		return strings.Join(lines, "\n")
	}
	return fmt.Sprintf("%s\n(and %d more lines)", strings.Join(lines[:most], "\n"), len(lines)-most)
}
