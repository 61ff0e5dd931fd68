package redis

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestIncidentNotes(t *testing.T) {
	t.Parallel()
	start := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	var incidents Incidents
	expect := func(after time.Duration, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, incidents.Conditions("cache", "cache", start.Add(after)).Sentences()); diff != "" {
			t.Errorf("after %v (-want +got):\n%s", after, diff)
		}
	}
	expect(0)

	const slow = "cache was blocked for 3.2 s by the command EVAL at 12:00:00 UTC; split it into shorter commands"
	script := SlowCommand{Name: "EVAL", Duration: 3200 * time.Millisecond, Ended: start}
	if !incidents.AddSlow(script) || incidents.AddSlow(script) || incidents.AddSlow(SlowCommand{}) {
		t.Error("only the first sighting of a slow command is news")
	}
	for minute := range 3 {
		incidents.AddFailover(start.Add(time.Duration(1+minute) * time.Minute))
	}
	expect(4*time.Minute, slow)

	const repeated = "cache has changed its primary 4 times since 12:01:00 UTC, and each failover can lose writes; look for crashes in `devctl logs`"
	incidents.AddFailover(start.Add(5 * time.Minute))
	expect(5*time.Minute, slow, repeated)
	expect(10*time.Minute, repeated)
	expect(11 * time.Minute)
}
