package e2e

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// notes are the notes of running tests, by test name. They are nil for a test that has ended.
var (
	notesMu sync.Mutex
	notes   = map[string][]string{}
)

// note logs a message. It is printed when the test ends, so that a failed test prints its reason first. The long tests of
// `make soak` print it at once.
func note(t *testing.T, format string, args ...any) {
	t.Helper()
	notesMu.Lock()
	defer notesMu.Unlock()
	written, began := notes[t.Name()]
	if soaking() || began && written == nil {
		t.Logf(format, args...)
		return
	}
	if !began {
		t.Cleanup(func() {
			notesMu.Lock()
			defer notesMu.Unlock()
			for _, line := range notes[t.Name()] {
				t.Log(line)
			}
			notes[t.Name()] = nil
		})
	}
	notes[t.Name()] = append(written, time.Now().Format(clock)+" "+fmt.Sprintf(format, args...))
}

// brief returns the first lines of a message. A failed test prints its reason first, and then the details.
func brief(message string) string {
	const most = 4
	lines := strings.Split(strings.TrimSpace(message), "\n")
	if len(lines) <= most {
		return strings.Join(lines, "\n")
	}
	return fmt.Sprintf("%s\n(and %d more lines)", strings.Join(lines[:most], "\n"), len(lines)-most)
}
