package autoscale

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"devctl/api"
)

const tick = 10 * time.Second

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestService(t *testing.T) {
	t.Parallel()
	limits := api.Autoscale{Min: 2, Max: 12, CPU: 50, DownAfter: 300}
	for name, tc := range map[string]struct {
		count       int
		used        []float64
		updating    bool
		soon, later int
	}{
		"within the tolerance":  {2, []float64{54, 54}, false, 2, 2},
		"above it":              {2, []float64{56, 56}, false, 3, 3},
		"twice the target":      {2, []float64{150, 50}, false, 4, 4},
		"a limited step":        {2, []float64{1e30, 900}, false, 6, 6},
		"the maximum":           {8, slices.Repeat([]float64{100}, 8), false, 12, 12},
		"while new ones start":  {4, []float64{100, 100}, false, 4, 4},
		"idle":                  {4, []float64{1, 1, 1, 1}, false, 4, 2},
		"idle, one is unknown":  {4, []float64{1, 1, 1}, false, 4, 4},
		"all are unknown":       {4, nil, false, 4, 4},
		"idle during an update": {4, []float64{1, 1, 1, 1}, true, 4, 4},
		"busy during an update": {2, []float64{100, 100}, true, 4, 4},
	} {
		var s Service
		for n, want := range []int{tc.soon, tc.soon, tc.later} {
			got, reason := s.Next(start.Add(time.Duration(n)*4*time.Minute), limits, tc.count, tc.used, tc.updating)
			if got != want || (reason == "") != (got == tc.count) {
				t.Errorf("%s, call %d: %d (%s), want %d", name, n, got, reason, want)
			}
		}
	}
}

// TestServiceProperties has random loads and changes of the leader.
func TestServiceProperties(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		limits := api.Autoscale{Min: 1 + r.IntN(3), Max: 4 + r.IntN(30), CPU: 20 + r.IntN(70), DownAfter: 300}
		s, count, grown, load := Service{}, limits.Min, start, 0.0
		var loads []float64 // in instances at the target
		for n := range 500 {
			if n < 400 && r.IntN(20) == 0 {
				load = 30 * r.Float64()
			}
			if n < 400 && r.IntN(50) == 0 {
				s = Service{}
			}
			loads = append(loads, load)
			now := start.Add(time.Duration(n) * tick)
			next, _ := s.Next(now, limits, count, slices.Repeat([]float64{load * float64(limits.CPU) / float64(count)}, count), false)
			peak := slices.Max(loads[max(0, n-30):])
			switch {
			case next != limits.Clamp(next), n > 480 && next != count:
				t.Fatalf("seed %d, round %d: from %d to %d with %+v", seed, n, count, next, limits)
			case next < count && (now.Sub(grown) <= 5*time.Minute || peak > float64(next)*(1+tolerance)):
				t.Fatalf("seed %d, round %d: down to %d, %s after growth and with a peak of %.1f", seed, n, next, now.Sub(grown), peak)
			case next > count:
				grown = now
			}
			count = next
		}
		if count < limits.Max && load > float64(count)*(1+tolerance) || count > limits.Min && load < float64(count-1)*(1-tolerance) {
			t.Errorf("seed %d: %d instances for a load of %.1f", seed, count, load)
		}
	}
}
