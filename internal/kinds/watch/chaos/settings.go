package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"time"
	_ "time/tzdata" // nodes may have no time zones

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Keys in the spec.
const (
	Setting       = "devctl:chaos"
	settingDryRun = Setting + ".dryRun"
	settingDays   = Setting + ".days"
	settingHours  = Setting + ".hours"
	settingZone   = Setting + ".timeZone"
	settingGroups = Setting + ".groups"
	settingDown   = Setting + ".down"
)

const (
	wantHours = "two times of one day, the earlier one first, for example 09:00-15:00"
	wantZone  = "the name of a time zone, for example America/New_York"
)

var settings = []kind.Setting{
	{Key: Setting, Want: "a mapping with the keys dryRun, days, hours, timeZone, groups and down",
		Doc: "Schedule on which the controllers crash at most one machine per group and day. Default: none."},
	{Key: settingDryRun, Default: true, Want: "true or false",
		Doc: "Whether events only say which machine would end. Default: true."},
	{Key: settingDays, Default: []string{"mon", "tue", "wed", "thu", "fri"}, Min: 1, Pattern: `^(mon|tue|wed|thu|fri|sat|sun)$`,
		Want: "a list with some of mon, tue, wed, thu, fri, sat and sun", Doc: "Working days. Default: mon to fri."},
	{Key: settingHours, Default: "09:00-15:00", Check: check(parseHours),
		Want: wantHours, Doc: "Hours in which faults start. Default: 09:00-15:00."},
	{Key: settingZone, Default: "UTC", Check: check(parseZone),
		Want: wantZone, Doc: "Time zone of the days and hours. Default: UTC."},
	{Key: settingGroups, Default: []string{"main", "worker", "data"}, Min: 1, Pattern: `^(main|worker|data)$`,
		Want: "a list with some of main, worker and data", Doc: "Groups whose machines may end. Default: all."},
	{Key: settingDown, Default: api.DefaultDowntime, Min: int(api.MinDowntime), Max: int(api.MaxDowntime),
		Want: "a time from 10s to 5m", Doc: "How long a machine stays down before it boots again. Default: 30s."},
}

// check turns a parser into the Check of a setting.
func check[T any](parse func(string) (T, error)) func(string) string {
	return func(text string) string {
		if _, err := parse(text); err != nil {
			return err.Error()
		}
		return ""
	}
}

func parseHours(text string) (hours, error) {
	var fromHour, fromMinute, untilHour, untilMinute uint8
	_, err := fmt.Sscanf(text, "%d:%d-%d:%d", &fromHour, &fromMinute, &untilHour, &untilMinute)
	h := hours{60*int(fromHour) + int(fromMinute), 60*int(untilHour) + int(untilMinute)}
	if err != nil || h.String() != text || h.from >= h.until || h.until > 24*60 {
		return h, errors.New("must be " + wantHours)
	}
	return h, nil
}

func parseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" || name == "localtime" { // these differ between machines
		return nil, errors.New("must be " + wantZone)
	}
	return zone, nil
}

// scheduleOf reads the schedule of a deployment that has one.
func scheduleOf(d api.Deployment) (schedule, error) {
	working, badHours := parseHours(kind.Value[string](d, settingHours))
	zone, badZone := parseZone(kind.Value[string](d, settingZone))
	dryRun := kind.Value[*bool](d, settingDryRun)
	return schedule{
		stack: d.Stack, days: kind.Value[[]string](d, settingDays), hours: working, zone: zone, dryRun: dryRun == nil || *dryRun,
		groups: kind.Value[[]api.Role](d, settingGroups), down: kind.Value[time.Duration](d, settingDown),
	}, cmp.Or(badHours, badZone)
}
