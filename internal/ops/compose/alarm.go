package compose

import (
	"devctl/api"
	"devctl/internal/kinds/observability/alarms"
)

// alarm lets alarms run a task.
type alarm struct {
	Names    []string    `json:"names"`
	Resolved loose[bool] `json:"resolved"`
	Cooldown string      `json:"cooldown"`
}

// alarm translates the key. The deployment checks the names, because it knows the rules.
func (l *reader) alarm(path string, e extension) *api.AlarmTrigger {
	if e.Alarm == nil {
		return nil
	}
	if len(e.Alarm.Names) == 0 {
		l.report(path, "names no alarm, must be like {names: [NodeDown]}")
	}
	return &api.AlarmTrigger{
		Names: e.Alarm.Names, Resolved: e.Alarm.Resolved.value,
		Cooldown: int(l.period(path+".cooldown", e.Alarm.Cooldown, alarms.DefaultCooldown).Seconds()),
	}
}
