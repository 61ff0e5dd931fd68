package alarms

import (
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Sight is a query that has a result if Prometheus has stored samples in the last minute.
const Sight = `count(count_over_time(up{job="devctl"}[1m]))`

// watchdog is an alarm that goes to no receiver. Its start tells the leader since when a Prometheus works without a gap:
// its delay is longer than Alertmanager keeps it, so each restart ends it.
var watchdog = Rule{Name: pingAlarm, Expr: Sight, For: 90 * time.Second, Severity: "watchdog", Summary: "Prometheus works"}

const (
	// lease is how long Alertmanager keeps an alarm that is not repeated. Prometheus repeats it after a third of that.
	lease = time.Minute
	// blindAfter lets Prometheus restart or move.
	blindAfter = 5 * time.Minute
	// longestWait limits how long an alarm waits for its rule to fire again.
	longestWait = 15 * time.Minute
)

// seenFor returns how long the watchdog has fired. It is not seen once it has missed a repeat.
func seenFor(all []alert, now time.Time) (length time.Duration, seen bool) {
	for _, a := range all {
		if a.Labels[labelName] == watchdog.Name && a.Labels[labelSeverity] == watchdog.Severity && a.EndsAt.Sub(now) > lease*3/5 {
			return now.Sub(a.StartsAt), true
		}
	}
	return 0, false
}

// renewals returns the alarms that would expire only because no Prometheus repeats them, with a new lease. One that has
// just started needs the time of each rule to fire again. Prometheus can still resolve them.
func renewals(d api.Deployment, all []alert, now time.Time) (out []alert) {
	length, seen := seenFor(all, now)
	for _, a := range all {
		name := a.Labels[labelName]
		if a.EndsAt.Sub(now) > lease/2 || name == pingAlarm || isLeaders(a.Labels) {
			continue
		}

		rule, exists := lists.Find(allRules(d), func(r Rule) bool { return r.Name == name })
		if exists && (!seen || length < min(rule.For, longestWait)) {
			a.EndsAt = now.Add(lease)
			out = append(out, a.again())
		}
	}
	return out
}

// isLeaders reports whether these are the labels of the alarm that the leader raises.
func isLeaders(labels api.Labels) bool {
	return labels["job"] == "devctl-prometheus" && labels[labelName] == blindAlarm
}

// lookout notices when no Prometheus works. It belongs to one leadership.
type lookout struct{ lastSeen time.Time }

// bridge keeps the alarms alive that no Prometheus repeats, and raises one if that lasts.
func (l *lookout) bridge(ctx context.Context, q question, heard hearing, now time.Time) error {
	if heard.failed {
		*l = lookout{} // Prometheus may work
		return nil
	}

	d := q.deployment
	due := slices.Concat(reminders(d, heard.forgotten, now), renewals(d, heard.alerts, now), l.alarms(d, heard.alerts, now))
	if len(due) == 0 {
		return nil
	}
	return q.managers.raise(ctx, due...)
}

// alarms returns blindAlarm, if it is due. It continues that of an earlier leader.
func (l *lookout) alarms(d api.Deployment, all []alert, now time.Time) []alert {
	_, seen := seenFor(all, now)
	if seen || l.lastSeen.IsZero() {
		l.lastSeen = now
	}

	isReplaced := slices.ContainsFunc(kind.Value[[]Rule](d, SettingRules), func(r Rule) bool { return r.Name == blindAlarm })
	fires := slices.ContainsFunc(all, func(a alert) bool { return isLeaders(a.Labels) })
	if seen || isReplaced || !fires && now.Sub(l.lastSeen) < blindAfter {
		return nil
	}

	a := alert{StartsAt: now, EndsAt: now.Add(lease), Labels: api.Labels{
		labelName: blindAlarm, labelSeverity: api.SeverityCritical, labelStack: d.Stack, "job": "devctl-prometheus",
	}}
	a.Annotations.Summary = "No Prometheus works, so no other alarm can start or end; see why: devctl logs prometheus"
	return []alert{a}
}
