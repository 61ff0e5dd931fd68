package backups

import (
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// TestScheduleFollowsTheNight lists the backups of three days, after one at noon.
func TestScheduleFollowsTheNight(t *testing.T) {
	t.Parallel()
	spring := time.Date(2027, 3, 26, 12, 0, 0, 0, time.UTC) // Berlin skips 02:00 to 03:00 on Sunday
	for name, tc := range map[string]struct {
		spec api.BackupSpec
		last time.Time
		want string
	}{
		"twice a day":      {api.BackupSpec{Minutes: 720}, noon, "Sun 00:00, Sun 01:00, Sun 13:00, Mon 01:00, Mon 13:00, Tue 01:00"},
		"daily":            {api.BackupSpec{Minutes: 1440}, noon, "Sun 01:00, Mon 01:00, Tue 01:00"},
		"every three days": {api.BackupSpec{Minutes: 3 * 1440}, noon, "Tue 01:00"},
		"never":            {api.BackupSpec{}, noon, ""},
		"another hour and zone": {
			api.BackupSpec{Minutes: 1440, Hours: "04:00-05:00", TimeZone: "America/New_York"}, noon,
			"Sun 09:00, Mon 09:00, Tue 09:00",
		},
		"an hour that does not exist": {
			api.BackupSpec{Minutes: 1440, Hours: "02:30-04:00", TimeZone: "Europe/Berlin"}, spring,
			"Sat 01:30, Sun 01:30, Mon 00:30",
		},
	} {
		s := scheduled()
		s.Deployment.Backups = tc.spec
		s.backups.Checked = tc.last

		var got []string
		for now := tc.last; now.Before(tc.last.AddDate(0, 0, 3)); now = now.Add(10 * time.Minute) {
			if s.next(now) == scheduleBackup {
				s.backups.Checked = now
				got = append(got, now.Format("Mon 15:04"))
			}
		}
		if strings.Join(got, ", ") != tc.want {
			t.Errorf("%s: backups start at %q, want %s", name, got, tc.want)
		}
	}
}

func TestVerificationFollowsTheNight(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.takeBackup()

	var got []string
	for r.now = noon.Add(30 * time.Minute); r.now.Before(noon.AddDate(0, 0, 15)); r.now = r.now.Add(30 * time.Minute) {
		for r.state().next(r.now) != nothing {
			r.must(r.step(t.Context()))
		}
		if r.verifyAfter(0).Time.Equal(r.now) {
			got = append(got, r.now.Format("Jan 2 15:04"))
		}
	}
	if want := "Nov 22 01:00, Nov 29 01:00, Dec 6 01:00"; strings.Join(got, ", ") != want {
		t.Errorf("verifications start at %q, want %s", got, want)
	}
}
