package compose

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"devctl/internal/kinds/services/containers"
)

var zonePrefix = regexp.MustCompile(`^\s*(?:CRON_)?TZ=(\S+)\s+(.*\S)\s*$`)

// schedule returns the cron fields of a schedule, and its time zone.
func (l *reader) schedule(path string, written *string) (fields, zone string) {
	if written == nil {
		return "", ""
	}
	fields = *written
	if found := zonePrefix.FindStringSubmatch(fields); found != nil {
		zone, fields = found[1], found[2]
	}
	if _, err := containers.LoadZone(zone); err != nil {
		l.report(path, "has the unknown time zone %q, must have one like Europe/Berlin or America/New_York", zone)
	}
	fields = withSundayAsZero(fields)
	if _, err := containers.ParseSchedule(fields, ""); err != nil {
		l.report(path, `is %q, must be minute, hour, day of the month, month and day of the week, `+
			`for example "30 3 * * *" in UTC or "TZ=Europe/Berlin 30 3 * * *"`, *written)
	}
	return fields, zone
}

// untilSunday matches a range of weekdays that ends with Sunday: its first day, and its step.
var untilSunday = regexp.MustCompile(`^(\w+)-(?:7|sun)(?:/([1-7]))?$`)

var weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// withSundayAsZero rewrites the weekdays of a crontab for the controllers, whose week has the days 0 to 6.
func withSundayAsZero(schedule string) string {
	fields := strings.Fields(schedule)
	if _, err := containers.ParseSchedule(schedule, ""); err == nil || len(fields) != 5 {
		return schedule
	}
	var days []string
	for item := range strings.SplitSeq(fields[4], ",") {
		days = append(days, listDays(item)...)
	}
	fields[4] = strings.Join(days, ",")
	return strings.Join(fields, " ")
}

// listDays rewrites one day or range.
func listDays(item string) (days []string) {
	if item == "7" {
		return []string{"0"}
	}
	found := untilSunday.FindStringSubmatch(strings.ToLower(item))
	if found == nil {
		return []string{item}
	}
	step, _ := strconv.Atoi(cmp.Or(found[2], "1")) // it is a digit
	for first, name := range weekdays {
		if found[1] != name && found[1] != strconv.Itoa(first) {
			continue
		}
		for day := first; day <= 7; day += step {
			days = append(days, strconv.Itoa(day%7))
		}
		return days
	}
	return []string{item}
}
