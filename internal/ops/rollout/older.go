package rollout

import (
	"time"

	"devctl/api"
	"devctl/internal/planner"
)

// olderTrial judges an environment for controllers before 0.6.0, which only say how its services are at the moment.
type olderTrial struct {
	probation time.Duration
	ready     time.Time            // since when, without a break
	failing   map[string]time.Time // the first failure of each service
	crashes   map[string]planner.CrashCount
}

func newOlderTrial(services []api.Service) *olderTrial {
	t := &olderTrial{failing: map[string]time.Time{}, crashes: map[string]planner.CrashCount{}}
	for _, s := range services {
		switch {
		case s.Instances == 0, s.Health != nil, s.Check != nil:
		case len(s.Sites) > 0:
			t.probation = max(t.probation, planner.ServingProbation)
		default:
			t.probation = planner.Probation
		}
	}
	return t
}

func (t *olderTrial) judge(st api.EnvironmentStatus, now time.Time) (works, failed bool) {
	if st.State == api.EnvironmentReady {
		if t.ready.IsZero() {
			t.ready = now
		}
		return now.Sub(t.ready) >= t.probation, false
	}
	t.ready = time.Time{}
	f := st.Failure
	if f == nil {
		return false, false
	}
	if t.failing[f.Service].IsZero() {
		t.failing[f.Service] = now
	}
	count := t.crashes[f.Service]
	loops := count.Note(f.Crashes)
	t.crashes[f.Service] = count
	return false, loops || now.Sub(t.failing[f.Service]) >= time.Duration(f.Patience)*time.Second
}
