package backups

import (
	"cmp"
	"time"

	"devctl/api"
	"devctl/internal/kinds/window"
)

// defaultHours end before the default window for updates starts.
const defaultHours = "01:00-03:00"

// Night is one opening of the daily window in which full backups and verifications start. What would become due before
// the next one is done in this one. The zero value stands for the rest of the day.
type Night struct{ Start, Next time.Time }

// NightAt returns the night that contains a time.
func NightAt(spec api.BackupSpec, now time.Time) Night {
	hours, badHours := window.ParseHours(cmp.Or(spec.Hours, defaultHours))
	zone, badZone := window.ParseZone(cmp.Or(spec.TimeZone, "UTC"))
	if badHours != nil || badZone != nil { // devctl has refused these, and all work still happens when it is due
		return Night{}
	}

	start := window.Daily(hours, zone).Opened(now)
	if start.IsZero() || start.After(now) { // the latter follows a change to or from summer time
		return Night{}
	}
	return Night{Start: start, Next: start.In(zone).AddDate(0, 0, 1)}
}

// Advances reports whether work starts in this night that was last done at one time, and is due at another.
func (n Night) Advances(last, due time.Time) bool {
	return !n.Start.IsZero() && last.Before(n.Start) && due.Before(n.Next)
}

func (s state) night(now time.Time) Night { return NightAt(s.Deployment.Backups, now) }
