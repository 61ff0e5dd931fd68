package containers

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // nodes may have no time zones

	"github.com/robfig/cron/v3"
)

// LoadZone returns the time zone of a schedule. An empty name means UTC.
func LoadZone(name string) (*time.Location, error) {
	// These are files of one machine, such as localtime, or a spelling that only its file system accepts.
	lowerCase := name != "" && name[0] >= 'a'
	if name == "Local" || lowerCase {
		return nil, fmt.Errorf("unknown time zone %s", name)
	}
	return time.LoadLocation(name)
}

// ParseSchedule reads five cron fields for a time zone. The library alone would read another zone before an equals sign,
// and accept days that do not exist.
func ParseSchedule(text, zone string) (cron.Schedule, error) {
	location, err := LoadZone(zone)
	if err != nil {
		return nil, err
	}
	if strings.Contains(text, "=") {
		return nil, strconv.ErrSyntax
	}
	times, err := cron.ParseStandard(text)
	if err != nil {
		return nil, err
	}
	if times.Next(time.Unix(0, 0).UTC()).IsZero() {
		return nil, strconv.ErrRange
	}
	const everyHour = 1<<24 - 1
	switch fields, hasFields := times.(*cron.SpecSchedule); {
	case !hasFields: // @every
		return times, nil
	case fields.Hour&everyHour == everyHour:
		fields.Location = location
		return fields, nil
	}
	return wallClock{times, location}, nil
}

// wallClock runs once for each time of day, also when the clocks change. The library would skip 2:30 in spring, and
// repeat it in autumn.
type wallClock struct {
	times cron.Schedule
	zone  *time.Location
}

// Next implements cron.Schedule.
func (w wallClock) Next(after time.Time) time.Time {
	shown := sameClock(after.In(w.zone), time.UTC)
	for {
		if shown = w.times.Next(shown); shown.IsZero() {
			return shown
		}
		due := sameClock(shown, w.zone)
		early := shown.Sub(sameClock(due, time.UTC)) // only if the clocks skip that time
		if due = due.Add(max(0, early)); due.After(after) {
			return due.In(after.Location())
		}
	}
}

// sameClock returns the time at which the clocks in a zone show what those of t show.
func sameClock(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, zone)
}
