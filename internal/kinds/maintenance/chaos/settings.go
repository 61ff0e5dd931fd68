package chaos

import (
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/window"
)

// Keys in the spec.
const (
	Setting       = "devctl:chaos"
	settingDryRun = Setting + ".dryRun"
	settingGroups = Setting + ".groups"
	settingDown   = Setting + ".down"
)

var settings = []kind.Setting{
	{Key: Setting, Want: "a mapping with the keys dryRun, days, hours, timeZone, groups and down",
		Doc: "Schedule on which the controllers crash at most one machine per group and day. Default: none."},
	{Key: settingDryRun, Default: true, Want: "true or false",
		Doc: "Whether events only say which machine would end. Default: true."},
	window.Days(Setting, "Working days. Default: mon to fri.", "mon", "tue", "wed", "thu", "fri"),
	window.DailyHours(Setting, "Hours in which faults start. Default: 09:00-15:00.", "09:00-15:00"),
	window.TimeZone(Setting),
	{Key: settingGroups, Default: []string{"main", "worker", "data"}, Min: 1, Pattern: `^(main|worker|data)$`,
		Want: "a list with some of main, worker and data", Doc: "Groups whose machines may end. Default: all."},
	{Key: settingDown, Default: api.DefaultDowntime, Min: int(api.MinDowntime), Max: int(api.MaxDowntime),
		Want: "a time from 10s to 5m", Doc: "How long a machine stays down before it boots again. Default: 30s."},
}

// scheduleOf reads the schedule of a deployment that has one.
func scheduleOf(d api.Deployment) (schedule, error) {
	working, err := window.Of(d, Setting)
	dryRun := kind.Value[*bool](d, settingDryRun)
	return schedule{
		Window: working, stack: d.Stack, dryRun: dryRun == nil || *dryRun,
		groups: kind.Value[[]api.Role](d, settingGroups), down: kind.Value[time.Duration](d, settingDown),
	}, err
}
