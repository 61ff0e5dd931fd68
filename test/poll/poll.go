// Package poll lets tests wait for a condition, for as long as a busy machine may need.
package poll

import (
	"testing"
	"time"
)

// Limit is how long a test waits for a condition. `make bench` measures how fast devctl is.
const Limit = 4 * time.Minute

// Until calls check until it returns nil. If that takes too long, it fails the test with the last error. Between two
// calls it rests, because what it waits for needs the processor too.
func Until(t testing.TB, what string, check func() error) {
	t.Helper()
	Within(t, Limit, what, check)
}

// Within is Until with another limit, for emulated machines.
func Within(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	for first := time.Now(); ; {
		begun := time.Now()
		err := check()
		if err == nil {
			return
		}
		if time.Since(first) > limit {
			t.Fatalf("%s: not within %v: %s", what, limit, err)
		}
		time.Sleep(rest(time.Since(begun), time.Since(first)))
	}
}

// rest returns the pause after a check. It grows during a long wait, most for slow checks such as commands.
func rest(took, waited time.Duration) time.Duration {
	forAll := min(waited/20, 200*time.Millisecond)
	forSlow := min(waited/5, 8*took, time.Second)
	asLong := min(took, 2*time.Second) // a longer check has waited for a timeout
	return max(20*time.Millisecond, asLong, forAll, forSlow)
}
