package planner

import "time"

// A new instance without a check must run for a while until it counts as working.
const (
	// Probation is for an instance that does not listen. Nothing shows when it has booted.
	Probation = 10 * time.Second
	// ServingProbation is for an instance that listens, if it has a host or lets an old instance stop.
	ServingProbation = 5 * time.Second
	// ShortProbation is for other instances that listen. Many programs open their port before their database.
	ShortProbation = time.Second
)

// DefaultPatience is how long a new version may fail. A database may need that long before its clients can start.
const DefaultPatience = 2 * time.Minute

// loopCrashes is how many crashes in a row make a loop.
const loopCrashes = 3

// CrashCount finds the crash loop of a new version.
type CrashCount struct{ first int }

// Note takes the number of an instance's crashes in a row, and reports whether it is in a loop. The number is 0 while
// crashes do not count.
func (c *CrashCount) Note(crashes int) bool {
	if c.first == 0 || crashes < c.first {
		c.first = crashes
	}
	return crashes-c.first+1 >= loopCrashes
}
