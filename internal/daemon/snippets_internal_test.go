package daemon

import (
	"testing"
	"time"

	"devctl/internal/base/systemctl"
)

func TestSnippetTrial(t *testing.T) {
	t.Parallel()
	enabled := func(active, sub string, restarts int) systemctl.Unit {
		return systemctl.Unit{LoadState: "loaded", FileState: "enabled", ActiveState: active, SubState: sub, Restarts: restarts}
	}
	always := func(u systemctl.Unit) func(int) systemctl.Unit {
		return func(int) systemctl.Unit { return u }
	}

	for name, test := range map[string]struct {
		at      func(second int) systemctl.Unit
		ends    int // after so many seconds
		failure string
	}{
		"runs":                {always(enabled("active", "running", 7)), 10, ""},
		"has finished":        {always(enabled("inactive", "dead", 0)), 10, ""},
		"is not on this OS":   {always(systemctl.Unit{LoadState: "not-found"}), 10, ""},
		"works for its timer": {always(systemctl.Unit{LoadState: "loaded", ActiveState: "activating"}), 10, ""},
		"restarts once":       {func(s int) systemctl.Unit { return enabled("active", "running", min(1, s/4)) }, 14, ""},
		"fails":               {always(enabled("failed", "failed", 0)), 0, "has failed"},
		"has a bad setting":   {always(systemctl.Unit{LoadState: "bad-setting"}), 0, "is not a valid unit"},
		"crashes":             {func(s int) systemctl.Unit { return enabled("active", "running", s/5) }, 15, "keeps restarting"},
		"hangs":               {always(enabled("activating", "start", 0)), 121, "has not started within 2m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			var start time.Time
			trial := newSnippetTrial(start)
			for second := 0; ; second++ {
				states := map[string]systemctl.Unit{"agent.service": test.at(second)}
				passed, failure := trial.judge(states, start.Add(time.Duration(second)*time.Second))
				if !passed && failure == nil && second < test.ends {
					continue
				}
				if second != test.ends || passed != (test.failure == "") || !passed && (failure == nil || failure.how != test.failure) {
					t.Errorf("after %d seconds, passed is %t: %v", second, passed, failure)
				}
				return
			}
		})
	}
}
