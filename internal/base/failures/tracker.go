package failures

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// Lasting is how long a loop must fail until it is reported.
	Lasting = 5 * time.Minute
	// minAttempts keeps a few unrelated failures from looking like a slow loop.
	minAttempts = 5
	// sameAttempt is the time in which failures belong to one attempt, such as one for each server.
	sameAttempt = 5 * time.Second
	// slack allows for timeouts within an attempt.
	slack = 30 * time.Second
	// longestPause is the time between the attempts of the slowest loop that is found.
	longestPause = 15 * time.Minute
	// maxLoops limits the memory of a Tracker.
	maxLoops = 200
)

// Loop is one that keeps failing.
type Loop struct {
	Unit  string    `json:"unit"`
	Text  string    `json:"text"` // of its latest failure
	Since time.Time `json:"since"`
}

// Tracker follows the failures of several units. A log does not say when a loop works again. So a loop counts as failing
// while its failures keep their rhythm. The zero value is ready for use.
type Tracker struct {
	mu     sync.Mutex
	series map[loopID]series
}

type loopID struct{ unit, message string }

// series are the failed attempts of one loop in a row.
type series struct {
	text        string
	first, last time.Time
	pause       time.Duration // before the last one
	attempts    int
}

// longestAfter returns the longest pause that can follow another in one series. A backoff doubles its pauses.
func longestAfter(pause time.Duration) time.Duration { return min(2*pause+slack, longestPause) }

// next returns the series after one more failure.
func (s series) next(now time.Time) series {
	pause := now.Sub(s.last)
	switch {
	case pause < sameAttempt:
		return s
	case pause > longestPause:
		return series{first: now, last: now, attempts: 1}
	case pause > longestAfter(s.pause), s.pause > longestAfter(pause): // another rhythm
		return series{first: s.last, last: now, pause: pause, attempts: 2}
	}
	return series{first: s.first, last: now, pause: pause, attempts: s.attempts + 1}
}

func (s series) lasts(now time.Time) bool {
	return s.attempts >= minAttempts && s.last.Sub(s.first) >= Lasting && now.Sub(s.last) <= longestAfter(s.pause)
}

// Add notes a failure in a unit.
func (t *Tracker) Add(unit string, f Failure, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.series == nil {
		t.series = map[loopID]series{}
	}
	maps.DeleteFunc(t.series, func(_ loopID, s series) bool { return now.Sub(s.last) > longestPause })

	id := loopID{unit, f.Message}
	s, known := t.series[id]
	if !known && len(t.series) >= maxLoops {
		return
	}
	s = s.next(now)
	s.text = f.Text
	t.series[id] = s
}

// Forget drops all failures so far. Call it when their cause is known.
func (t *Tracker) Forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.series)
}

// Failing returns the loops that have failed for Lasting and still do, the oldest first.
func (t *Tracker) Failing(now time.Time) (out []Loop) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, s := range t.series {
		if s.lasts(now) {
			out = append(out, Loop{Unit: id.unit, Text: s.text, Since: s.first.UTC()})
		}
	}

	slices.SortFunc(out, func(a, b Loop) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Text, b.Text)) })
	return out
}
