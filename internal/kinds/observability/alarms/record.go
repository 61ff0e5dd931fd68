package alarms

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Key contains the Record.
const Key kind.Key[Record] = api.KeyRoot + "alarms"

// Record is what the leaders have seen and done. It is stored before an action takes effect, so the next leader does not repeat it.
type Record struct {
	Firing  []api.Alarm     `json:"firing,omitempty"`
	Unknown bool            `json:"unknown,omitempty"` // Firing may be outdated
	Recent  []api.PastAlarm `json:"recent,omitempty"`  // the latest first

	Grown     map[string]int       `json:"grown,omitempty"`     // instances by service
	Cooldowns map[string]time.Time `json:"cooldowns,omitempty"` // their ends, by target
	Refused   []refusal            `json:"refused,omitempty"`

	Nodes  map[string]presence `json:"nodes,omitempty"`
	Layout string              `json:"layout,omitempty"`
	Work   time.Time           `json:"work,omitzero"` // when planned work last started
}

// AddTo implements kind.Part.
func (r Record) AddTo(s *api.Scaled) { s.Grown = r.Grown }

// hearing is the latest answer of the Alertmanagers.
type hearing struct {
	alerts []alert
	firing []api.Alarm
	failed bool
	// partial is set if an alarm that is missing may still fire. An Alertmanager forgets its alarms when it restarts.
	partial bool
	// forgotten are the missing alarms that were sent before such a restart.
	forgotten []api.Alarm
}

// next returns the record after a pass, and leaves r as it is. heard is nil until the leader has asked.
func (r Record) next(s kind.State, heard *hearing) (Record, outcome) {
	var o outcome
	r.trim(&o, *s.Deployment)
	if !enabled(s.Deployment) {
		return Record{}, o
	}
	d := s.Target()
	r.watch(s, d)
	if heard == nil {
		return r, o
	}
	if r.Unknown = heard.failed; r.Unknown {
		return r, o
	}
	r.hear(&o, *heard, s.Time)
	r.expire(s.Time)
	r.growServices(&o, *s.Deployment, s.Time)
	r.growServers(&o, d, s.Time)
	return r, o
}

func indexOf(all []api.Alarm, id string) int {
	return slices.IndexFunc(all, func(a api.Alarm) bool { return a.ID == id })
}

// These keep the record small.
const (
	maxFiring  = 200 // alarms that get events and actions at a time
	maxRecent  = 50
	recentTime = 7 * 24 * time.Hour
)

// hear notes which alarms have started and ended. Each keeps its first summary, whose value may change all the time.
func (r *Record) hear(o *outcome, heard hearing, now time.Time) {
	var firing []api.Alarm
	for _, a := range r.Firing {
		if at := indexOf(heard.firing, a.ID); at >= 0 {
			a.Silenced = heard.firing[at].Silenced
		} else if !heard.partial {
			o.say(kind.Info, "alarm %s is resolved: %s", a.Name, a.Summary)
			r.Recent = append([]api.PastAlarm{{Alarm: a, Until: now}}, r.Recent...)
			continue
		}
		firing = append(firing, a)
	}
	for _, a := range heard.firing {
		if len(firing) < maxFiring && indexOf(firing, a.ID) < 0 {
			firing = append(firing, a)
			o.say(kind.Warning, "alarm %s is firing: %s", a.Name, a.Summary)
		}
	}
	r.Firing = firing
}

// expire forgets old alarms, the cooldowns that are over, and the refusals for alarms that have ended.
func (r *Record) expire(now time.Time) {
	r.Recent = lists.Filter(r.Recent[:min(len(r.Recent), maxRecent)], func(a api.PastAlarm) bool { return now.Sub(a.Until) < recentTime })

	running := map[string]time.Time{}
	for name, end := range r.Cooldowns {
		if now.Before(end) {
			running[name] = end
		}
	}
	r.Cooldowns = running
	r.Refused = slices.DeleteFunc(slices.Clone(r.Refused), func(one refusal) bool {
		return !slices.ContainsFunc(r.Firing, func(a api.Alarm) bool { return a.Name == one.Alarm })
	})
}
