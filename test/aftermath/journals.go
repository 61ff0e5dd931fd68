package aftermath

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	// repeats is how often a warning must have come in a row.
	repeats = 3
	// longestPause ends a row. A slower loop would make each test wait for minutes.
	longestPause = 30 * time.Second
	// loggersPause is the time for which the daemons' logger drops a line that it has just written.
	loggersPause = 10 * time.Second
	// delay is how late a busy machine may be with the next warning.
	delay = 2 * time.Second
)

// printWarnings prints the node's time, and then the recent warnings and errors of devctl's daemons. It fails without a journal.
const printWarnings = `date +%s.%N; journalctl --quiet --lines=1 | grep -q .; ` +
	`journalctl --quiet --no-hostname --output=short-unix --since=-2min | grep -aE ': level=(WARN|ERROR) msg=' || true`

// ReadJournals fails the test if a warning still repeats on a node. It only waits if one has repeated a moment ago.
func (s Stack) ReadJournals(t testing.TB) {
	t.Helper()
	for _, n := range s.awaitNodes(t).Nodes {
		var awaited error
		s.until(t, "no warning repeats on "+n.Name, func() error {
			journal, err := s.Devctl(onNode(n.Name, printWarnings)...)
			if err != nil {
				return err
			}
			err = checkJournal(journal)
			awaited = cmp.Or(awaited, err)
			return err
		})
		if awaited != nil {
			t.Logf("on %s, these warnings have ended: %v", n.Name, awaited)
		}
	}
}

// warningLine matches a line's time, program and message. The attributes may differ each time.
var warningLine = regexp.MustCompile(`^([\d.]+) ([^\[:]+)\S* level=\w+ msg=("(?:[^"\\]|\\.)*"|\S+)`)

// warning is all lines of one program with the same message.
type warning struct {
	times []time.Duration // since 1970
	last  string
}

// checkJournal returns an error for each warning in the output of printWarnings that still repeats.
func checkJournal(journal string) error {
	clock, lines, _ := strings.Cut(journal, "\n")
	now, err := parseSeconds(clock)
	if err != nil {
		return err
	}

	all := map[string]warning{}
	for line := range strings.Lines(lines) {
		found := warningLine.FindStringSubmatch(line)
		if found == nil { // the text is in the middle of another program's line
			continue
		}
		at, err := parseSeconds(found[1])
		if err != nil {
			return err
		}
		key := found[2] + " " + found[3]
		all[key] = warning{times: append(all[key].times, at), last: strings.TrimSpace(line)}
	}

	var repeating []error
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if w := all[key]; w.repeatsAt(now) {
			repeating = append(repeating, fmt.Errorf("%d times in two minutes: %s", len(w.times), w.last))
		}
	}
	return errors.Join(repeating...)
}

// repeatsAt reports whether the warning has come in a row, and the next one is not overdue. A random backoff can double a pause.
func (w warning) repeatsAt(now time.Duration) bool {
	// A loop may log the same for many units at once, and that is one round.
	rounds := slices.CompactFunc(slices.Clone(w.times), func(a, b time.Duration) bool {
		return a.Truncate(time.Second) == b.Truncate(time.Second)
	})
	if len(rounds) < repeats {
		return false
	}

	row := rounds[len(rounds)-repeats:]
	first, second := row[1]-row[0], row[2]-row[1]
	pause := max(first, second)
	if pause > longestPause+delay {
		return false
	}
	if pause > loggersPause+delay && pause > 2*min(first, second) { // separate faults keep no rhythm
		return false
	}
	return now-row[2] < max(2*pause, loggersPause)+delay
}

func parseSeconds(text string) (time.Duration, error) {
	seconds, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		return 0, fmt.Errorf("read a time in the journal: %w", err)
	}
	return time.Duration(seconds * float64(time.Second)), nil
}
