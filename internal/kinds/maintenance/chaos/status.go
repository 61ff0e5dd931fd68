package chaos

import (
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// status turns the record into events. It only has a row during a fault, or if there is a schedule.
func status(v kind.View) (st kind.Status) {
	r, zone := key.In(v.Values), time.UTC
	var row []string
	if kind.Value[bool](v.Deployment, Setting) {
		if s, err := scheduleOf(v.Deployment); err != nil {
			st.Add(api.CodeSettingUnused.Of(Setting, "the schedule of faults does not run: a setting %s", err))
		} else {
			row, zone = append(row, s.String()), s.Zone
		}
	}
	var last note
	tell := func(about, level string, n note) {
		if n.Text == "" {
			return
		}
		// With the time, the same news is an event again on another day. In UTC, a new time zone repeats none.
		message := fmt.Sprintf("chaos: %s (%s)", n.Text, n.Time.UTC().Format("Jan 2 15:04:05 MST"))
		st.Lines = append(st.Lines, kind.Line{About: "chaos/" + about, Event: api.Event{Level: level, Message: message}})
		if !n.Time.Before(last.Time) {
			last = n
		}
	}
	for _, group := range api.Roles() {
		tell("waited/"+string(group), kind.Info, r.Waited[group])
		tell("dry/"+string(group), kind.Info, r.Dry[group])
	}
	if f := r.Fault; f != nil {
		tell("start", kind.Info, note{f.Started, fmt.Sprintf("ended %s on purpose", f.Target)})
		if f.Problem != "" {
			tell("end", kind.Error, note{f.Ended, fmt.Sprintf("gave up waiting for %s: %s", f.Target, f.Problem)})
		} else if !f.Open() {
			took := f.Ended.Sub(f.Started).Round(time.Second)
			tell("end", kind.Info, note{f.Ended, fmt.Sprintf("healed %s after the fault of %s", took, f.Target)})
		}
	}
	if last.Text != "" && (len(row) > 0 || r.Fault.Open()) {
		row = append(row, last.Time.In(zone).Format("Jan 2 15:04 MST: ")+last.Text)
	}
	if len(row) > 0 {
		st.Rows = []api.KindStatus{{Name: "chaos", Text: strings.Join(row, "; ")}}
	}
	return st
}

func (s schedule) String() string {
	what := "faults"
	if s.dryRun {
		what = "dry runs"
	}
	return fmt.Sprintf("%s on %s", what, s.Window)
}
