package alarms

import (
	"testing"
	"time"

	"devctl/api"
)

func TestRenewals(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	dog := func(age, left time.Duration) alert {
		labels := api.Labels{labelName: watchdog.Name, labelSeverity: watchdog.Severity}
		return alert{Labels: labels, StartsAt: now.Add(-age), EndsAt: now.Add(left)}
	}

	for name, c := range map[string]struct {
		alarm    string
		watchdog alert
		want     int
	}{
		"Prometheus works":          {alarm: "NoPrimary", watchdog: dog(time.Hour, lease)},
		"it has just stopped":       {alarm: "NoPrimary", watchdog: dog(time.Hour, lease/2), want: 1},
		"it is gone":                {alarm: "NoPrimary", want: 1},
		"its rule still waits":      {alarm: "NoPrimary", watchdog: dog(time.Minute, lease), want: 1},
		"its rule would have fired": {alarm: "TaskFailed", watchdog: dog(time.Minute, lease)},
		"the ping must stop":        {alarm: pingAlarm},
		"a test ends by itself":     {alarm: testAlarm},
		"the rule has been deleted": {alarm: "Old"},
	} {
		expiring := alert{Labels: api.Labels{labelName: c.alarm}, EndsAt: now.Add(20 * time.Second)}
		if got := renewals(monitored().Deployment, []alert{c.watchdog, expiring}, now); len(got) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
