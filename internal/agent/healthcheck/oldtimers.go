package healthcheck

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/api"
)

const sweepPause = time.Minute

// stopOldTimers stops the timers of 0.8.0 whose containers have ended. Each has the name of a unit's invocation. The unit stopped it
// when it ended, but not if it had got its new text by then.
func (s *Scheduler) stopOldTimers(ctx context.Context, now time.Time) {
	if now.Sub(s.swept) < sweepPause {
		return
	}
	s.swept = now

	const invocationLength = 32
	pattern := "health-" + strings.Repeat("[0-9a-f]", invocationLength) + ".timer"
	timers, _ := filepath.Glob(filepath.Join(s.Node.systemd, "transient", pattern)) // only a wrong pattern fails
	if len(timers) == 0 {
		return
	}

	needed := map[string]bool{}
	links, _ := filepath.Glob(filepath.Join(s.Node.systemd, "units", "invocation:"+api.InstancePrefix+"*"))
	for _, link := range links {
		invocation, _ := os.Readlink(link) // the unit may just have ended
		needed["health-"+invocation+".timer"] = true
	}

	for _, file := range timers {
		timer := filepath.Base(file)
		if needed[timer] {
			continue
		}
		if err := s.Stop(ctx, timer); err != nil {
			s.Log.Warn("cannot stop the timer of an old health check, retrying", "unit", timer, "error", err)
		}
	}
}
