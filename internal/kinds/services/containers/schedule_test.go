package containers

import (
	"strings"
	"testing"
	"time"
)

func TestSchedulesInTimeZones(t *testing.T) {
	t.Parallel()
	const layout = "01-02 15:04" // in UTC, in 2026
	for _, c := range []struct{ schedule, zone, after, runs string }{
		{"0 9 * * *", "", "03-28 00:00", "03-28 09:00, 03-29 09:00"},
		{"0 9 * * *", "Europe/Berlin", "03-28 00:00", "03-28 08:00, 03-29 07:00"},
		{"30 2 * * *", "Europe/Berlin", "03-28 00:00", "03-28 01:30, 03-29 01:30, 03-30 00:30"},
		{"30 2 * * *", "Europe/Berlin", "10-24 00:00", "10-24 00:30, 10-25 01:30, 10-26 01:30"},
		{"30 2 * * *", "America/New_York", "03-07 00:00", "03-07 07:30, 03-08 07:30, 03-09 06:30"},
		{"30 1 * * *", "America/New_York", "10-31 00:00", "10-31 05:30, 11-01 05:30, 11-02 06:30"},
		{"30 1 * * *", "America/New_York", "11-01 06:10", "11-02 06:30"},
		{"30 * * * *", "Europe/Berlin", "10-24 23:00", "10-24 23:30, 10-25 00:30, 10-25 01:30, 10-25 02:30"},
		{"@hourly", "Asia/Kolkata", "01-01 00:00", "01-01 00:30"},
		{"0 3 * * 0", "Asia/Tokyo", "01-01 00:00", "01-03 18:00"},
	} {
		times, err := ParseSchedule(c.schedule, c.zone)
		if err != nil {
			t.Fatal(err)
		}
		now, err := time.Parse("2006-"+layout, "2026-"+c.after)
		if err != nil {
			t.Fatal(err)
		}
		for want := range strings.SplitSeq(c.runs, ", ") {
			if now = times.Next(now); now.Format(layout) != want {
				t.Errorf("%q in %s runs at %s, want %s", c.schedule, c.zone, now.Format(layout), want)
			}
		}
	}
}
