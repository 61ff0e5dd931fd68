package chaos

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/window"
)

// rest is the least time from the end of a fault to the next scheduled one.
const rest = 10 * time.Minute

// schedule says when the leader ends machines.
type schedule struct {
	window.Window
	stack  string
	groups []api.Role
	down   time.Duration
	dryRun bool
}

// dueIn returns the groups of a stack whose turn has come.
func dueIn(s kind.State) []api.Role {
	if s.Deployment == nil || !kind.Value[bool](*s.Deployment, Setting) {
		return nil
	}
	wanted, err := scheduleOf(*s.Deployment)
	if err != nil {
		return nil // the status has the error
	}
	return slices.DeleteFunc(wanted.due(key.In(s.Values), s.Time), func(group api.Role) bool {
		return !slices.ContainsFunc(s.Nodes, func(n api.NodeRecord) bool { return n.Role == group })
	})
}

// due returns the groups whose turn has come. After a fault that did not heal, there are none for the rest of the day.
func (s schedule) due(r record, now time.Time) (out []api.Role) {
	if f := r.Fault; f != nil && (f.Open() || now.Sub(f.Ended) < rest || f.Problem != "" && !s.isEarlierDay(f.Ended, now)) {
		return nil
	}
	minute, open := s.Minute(now)
	if !open {
		return nil
	}
	for _, group := range api.Roles() {
		done := !s.isEarlierDay(r.Ended[group], now) || s.dryRun && !s.isEarlierDay(r.Dry[group].Time, now)
		if slices.Contains(s.groups, group) && !done && minute >= s.turn(group, now) {
			out = append(out, group)
		}
	}
	return out
}

// turn returns the minute from which a group is due on a day. It varies, but all leaders find the same one. It is in the first half
// of the hours, which leaves time to wait for the guard.
func (s schedule) turn(group api.Role, day time.Time) int {
	hash := sha256.Sum256([]byte(s.stack + " " + string(group) + " " + s.date(day)))
	return s.Hours.From + int(binary.BigEndian.Uint16(hash[:]))%max(1, (s.Hours.Until-s.Hours.From)/2)
}

func (s schedule) date(t time.Time) string { return t.In(s.Zone).Format(time.DateOnly) }

func (s schedule) isEarlierDay(then, now time.Time) bool { return s.date(then) < s.date(now) }
