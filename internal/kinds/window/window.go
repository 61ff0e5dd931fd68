// Package window reads the days and hours in which the controllers may disturb a stack, or load it.
package window

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // nodes may have no time zones

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Window is the same hours on some days of each week.
type Window struct {
	Days  []string // such as mon
	Hours Hours
	Zone  *time.Location
}

// Daily returns the window with these hours on each day.
func Daily(hours Hours, zone *time.Location) Window {
	return Window{Days: []string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}, Hours: hours, Zone: zone}
}

// Hours are minutes since midnight on the wall clock. Until is not included.
type Hours struct{ From, Until int }

func (h Hours) String() string {
	return fmt.Sprintf("%02d:%02d-%02d:%02d", h.From/60, h.From%60, h.Until/60, h.Until%60)
}

func (w Window) String() string {
	return fmt.Sprintf("%s, %s %s", strings.Join(w.Days, " "), w.Hours, w.Zone)
}

// Minute returns the minutes since midnight, and whether the window is open then.
func (w Window) Minute(t time.Time) (minute int, open bool) {
	t = t.In(w.Zone)
	minute = 60*t.Hour() + t.Minute()
	return minute, slices.Contains(w.Days, strings.ToLower(t.Format("Mon"))) && minute >= w.Hours.From && minute < w.Hours.Until
}

// Opened returns when the window has opened, or the zero time if it is closed.
func (w Window) Opened(now time.Time) time.Time {
	if _, open := w.Minute(now); !open {
		return time.Time{}
	}
	year, month, day := now.In(w.Zone).Date()
	return time.Date(year, month, day, 0, w.Hours.From, 0, 0, w.Zone).UTC()
}

// These complete the sentence "must be …".
const (
	WantHours = "two times of one day, the earlier one first, for example 09:00-15:00"
	WantZone  = "the name of a time zone, for example America/New_York"
)

// Days returns the key for the days, in the mapping with the given key.
func Days(mapping, doc string, preset ...string) kind.Setting {
	return kind.Setting{Key: mapping + ".days", Default: preset, Min: 1, Pattern: `^(mon|tue|wed|thu|fri|sat|sun)$`,
		Want: "a list with some of mon, tue, wed, thu, fri, sat and sun", Doc: doc}
}

// DailyHours returns the key for the hours.
func DailyHours(mapping, doc, preset string) kind.Setting {
	return kind.Setting{Key: mapping + ".hours", Default: preset, Check: CheckHours, Want: WantHours, Doc: doc}
}

// TimeZone returns the key for the time zone.
func TimeZone(mapping string) kind.Setting {
	return kind.Setting{Key: mapping + ".timeZone", Default: "UTC", Check: CheckZone, Want: WantZone,
		Doc: "Time zone of the days and hours. Default: UTC."}
}

// Of reads these keys from a deployment that has their mapping.
func Of(d api.Deployment, mapping string) (Window, error) {
	hours, badHours := ParseHours(kind.Value[string](d, mapping+".hours"))
	zone, badZone := ParseZone(kind.Value[string](d, mapping+".timeZone"))
	return Window{Days: kind.Value[[]string](d, mapping+".days"), Hours: hours, Zone: zone}, cmp.Or(badHours, badZone)
}

// CheckHours is the Check of a key with hours.
func CheckHours(text string) string { return complaint(ParseHours(text)) }

// CheckZone is the Check of a key with a time zone.
func CheckZone(name string) string { return complaint(ParseZone(name)) }

func complaint[T any](_ T, err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}

// ParseHours reads a text such as 09:00-15:00.
func ParseHours(text string) (Hours, error) {
	var fromHour, fromMinute, untilHour, untilMinute uint8
	_, err := fmt.Sscanf(text, "%d:%d-%d:%d", &fromHour, &fromMinute, &untilHour, &untilMinute)
	h := Hours{60*int(fromHour) + int(fromMinute), 60*int(untilHour) + int(untilMinute)}
	if err != nil || h.String() != text || h.From >= h.Until || h.Until > 24*60 {
		return h, errors.New("must be " + WantHours)
	}
	return h, nil
}

// ParseZone reads the name of a time zone that is the same on all machines.
func ParseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" || name == "localtime" {
		return nil, errors.New("must be " + WantZone)
	}
	return zone, nil
}
