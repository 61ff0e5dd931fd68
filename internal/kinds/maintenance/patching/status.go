package patching

import (
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// activities complete a sentence about the server that has its turn.
var activities = map[api.MaintenanceStep]string{
	api.StepWait:    "waits for its turn",
	api.StepInstall: "installs security updates",
	api.StepLeave:   "hands over its work",
	api.StepReboot:  "reboots",
	api.StepReturn:  "is back, and catches up",
}

// Describe says what a maintenance in progress does.
func Describe(m api.Maintenance) string { return m.Server() + " " + activities[m.Step] }

// lastMaintenance adds itself to a status.
type lastMaintenance api.Maintenance

func (m lastMaintenance) AddTo(st *api.Status) { st.Maintenance = new(api.Maintenance(m)) }

// status turns the maintenance into events. It only has a row if there is a window, or during a maintenance.
func status(v kind.View) (st kind.Status) {
	var row []string
	if w, has := windowOf(v.Deployment); has {
		row = append(row, "on "+w.String())
	}
	m := kind.Maintenance.In(v.Values)
	if m.ID != "" {
		st.Details, st.Lines = []kind.Part[api.Status]{lastMaintenance(m)}, lines(m)
	}
	switch {
	case m.Server() != "":
		row = append(row, strings.TrimSuffix(Describe(m)+": "+m.Waits, ": "))
	case len(row) == 0, m.ID == "":
	case m.Problem != "":
		row = append(row, "stopped on "+m.Ended.Format(dayAndTime))
	default:
		row = append(row, "last on "+m.Ended.Format(dayAndTime))
	}
	if len(row) > 0 {
		st.Rows = []api.KindStatus{{Name: "updates", Text: strings.Join(row, "; ")}}
	}
	return st
}

const dayAndTime = "Jan 2 15:04 MST"

// lines returns the events. With the time, the same step is an event again in the next week.
func lines(m api.Maintenance) (out []kind.Line) {
	tell := func(about, level, text string) {
		out = append(out, kind.Line{About: "maintenance/" + about, Level: level, Message: text})
	}
	if len(m.Done) > 0 {
		tell("done", kind.Info, "maintenance: "+m.Done[len(m.Done)-1])
	}
	switch {
	case m.Server() != "":
		tell("step", kind.Info, "maintenance: "+Describe(m)+" ("+m.Since.Format(dayAndTime)+")")
	case m.Problem != "":
		tell("end", kind.Error, "maintenance stopped: "+m.Problem+" ("+m.Ended.Format(dayAndTime)+")")
	}
	return out
}
