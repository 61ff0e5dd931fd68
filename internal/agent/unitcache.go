package agent

import (
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"devctl/units"
)

// steadyUnits remembers the units that are active, until systemd announces a change. So an idle agent asks nothing.
type steadyUnits struct {
	changes  chan *dbus.PropertiesUpdate
	overflow chan error // has a value for each change that was lost
	states   map[string]unitState
	checked  time.Time // when it last asked for all units
}

// maxChanges is how many announcements wait for the next look.
const maxChanges = 512

func newSteadyUnits() steadyUnits {
	return steadyUnits{changes: make(chan *dbus.PropertiesUpdate, maxChanges), overflow: make(chan error, maxChanges)}
}

// unitLister asks systemd for the state of some units.
type unitLister func(names []string) ([]dbus.UnitStatus, error)

// look returns the state of units. It only lists those that may have changed, and from time to time all.
func (s *steadyUnits) look(names []string, now time.Time, list unitLister) (map[string]unitState, error) {
	s.forgetChanged(now)
	out := make(map[string]unitState, len(names))
	var unknown []string
	for _, name := range names {
		out[name] = s.states[name]
		if !out[name].Known {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return out, nil
	}
	listed, err := list(unknown)
	for _, u := range listed {
		out[u.Name] = unitState{Known: u.LoadState != "not-found", Active: u.ActiveState, Sub: u.SubState, Job: u.JobType}
		if u.ActiveState == "active" && u.JobType == "" {
			s.states[u.Name] = out[u.Name]
		}
	}
	return out, err
}

// addStarts adds the time of their start to the instances that run.
func (s *steadyUnits) addStarts(states map[string]unitState, ask func(unit string) (time.Time, error)) error {
	for unit, state := range states {
		runs := state.Sub == "running" || state.Sub == "start-post"
		stays := state.Job == "" || state.Job == "start"
		if !units.IsFromCompose(unit) || !runs || !stays || !state.Started.IsZero() {
			continue
		}
		started, err := ask(unit)
		if err != nil {
			return err
		}
		state.Started = started
		states[unit] = state
		if _, steady := s.states[unit]; steady {
			s.states[unit] = state
		}
	}
	return nil
}

func (s *steadyUnits) forgetChanged(now time.Time) {
	if now.Sub(s.checked) > resyncInterval {
		s.states = map[string]unitState{}
		s.checked = now
	}
	for {
		select {
		case change := <-s.changes:
			delete(s.states, change.UnitName)
		case <-s.overflow:
			clear(s.states)
		default:
			return
		}
	}
}
