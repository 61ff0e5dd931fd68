package alarms

import (
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// tasksOf returns the services that alarms run.
func tasksOf(d api.Deployment) []api.Service {
	return lists.Filter(d.Services, func(s api.Service) bool { return s.Trigger != nil && s.Trigger.Alarm != nil })
}

// maxWaiting is the number of waiting runs at which those of alarms are delayed.
const maxWaiting = 50

// NextCalls returns the calls after these alarms, and the runs that are due for them. waiting is the number of runs that have not ended.
func NextCalls(before []kind.TaskCall, d api.Deployment, firing []api.Alarm, waiting int, now time.Time) (calls []kind.TaskCall, due []api.Run) {
	room := func() bool { return waiting+len(due) < maxWaiting }
	for _, c := range before {
		task := d.Service(c.Task)
		if task == nil || task.Trigger == nil || task.Trigger.Alarm == nil {
			continue
		}
		on := task.Trigger.Alarm
		if !c.Resolved && indexOf(firing, c.ID) < 0 && room() {
			if c.Resolved = true; on.Resolved {
				due = append(due, runOf(c, now))
			}
		}
		if !c.Resolved || now.Sub(c.Time).Seconds() < float64(on.Cooldown) {
			calls = append(calls, c)
		}
	}
	for _, task := range tasksOf(d) {
		for _, a := range firing {
			called := slices.ContainsFunc(calls, func(c kind.TaskCall) bool { return c.Task == task.Name && c.ID == a.ID })
			if !called && !a.Silenced && slices.Contains(task.Trigger.Alarm.Names, a.Name) && room() && len(calls) < maxFiring {
				c := kind.TaskCall{Task: task.Name, Alarm: a, Time: now}
				calls, due = append(calls, c), append(due, runOf(c, now))
			}
		}
	}
	return calls, due
}

func runOf(c kind.TaskCall, now time.Time) api.Run {
	reason := fmt.Sprintf("alarm %s is %s: %s", c.Name, c.State(), c.Summary)
	return api.Run{Service: c.Task, Time: now, Reason: reason, Zone: c.Labels["zone"], Alarm: &c.AlarmChange}
}
