package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestScheduleKey(t *testing.T) {
	t.Parallel()
	for schedule, want := range map[string]string{
		"7 7 7 7 7":                       `"7 7 7 7 0" in ""`,
		"0 3 * * 1,5-7":                   `"0 3 * * 1,5,6,0" in ""`,
		"0 3 * * 2-7/2":                   `"0 3 * * 2,4,6" in ""`,
		"0 3 * * SAT-SUN":                 `"0 3 * * 6,0" in ""`,
		"0  3 * * MON-FRI":                `"0  3 * * MON-FRI" in ""`,
		"CRON_TZ=Europe/Berlin 0 9 * * 7": `"0 9 * * 0" in "Europe/Berlin"`,
		"TZ=Asia/Tokyo @daily":            `"@daily" in "Asia/Tokyo"`,
		"TZ=Berlin 0 9 * * *":             `unknown time zone "Berlin"`,
		"TZ=Local 0 9 * * *":              "unknown time zone",
		"TZ=localtime 0 9 * * *":          "unknown time zone",
		"TZ= 0 9 * * *":                   "must be minute",
		"0 3 * * 8":                       "must be minute",
		"0 3 * * 1,9-7":                   "must be minute",
	} {
		text := fmt.Sprintf("services: {job: {image: job, x-devctl: {schedule: %q}}}", schedule)
		services, err := Load(team(files(t, map[string]string{"team.yaml": text})), nil, &Vault{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%q in %q", services[0].Trigger.Schedule, services[0].Trigger.TimeZone)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", schedule, got, want)
		}
	}
}
