package autoscale

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// world carries out steps, and checks the rules that always hold. A machine takes five rounds to join.
type world struct {
	t         testing.TB
	limits    api.Autoscale
	workers   []Worker // without instances
	instances []Instance
	on        map[string]string
	global    float64
	noise     func() float64
	updating  bool

	scaler                   Workers
	progress                 Progress
	now, unsteady            time.Time
	wanted, booting, created int
	messages                 []string
}

func newWorld(t testing.TB, workers int, instances ...Instance) *world {
	w := &world{t: t, limits: api.Autoscale{Min: 2, Max: 8, CPU: 70, UpAfter: 120, DownAfter: 600}, on: map[string]string{}, now: start, unsteady: start, wanted: workers}
	w.noise = func() float64 { return 1 }
	w.join()
	for n, i := range instances {
		if i.Name = fmt.Sprint("i", n); i.Service == "" {
			i.Service = i.Name
		}
		w.instances, w.on[i.Name] = append(w.instances, i), w.workers[n%workers].Name
	}
	return w
}

func (w *world) join() {
	for len(w.workers) < w.wanted {
		w.created++
		w.workers = append(w.workers, Worker{Name: fmt.Sprint("w", w.created), Processors: 1, Memory: 100 << 20, CPU: 0.03, Needed: w.created <= 2})
	}
}

func (w *world) stack() Stack {
	s := Stack{Limits: w.limits, Running: len(w.workers), Wanted: w.wanted, Updating: w.updating, Settled: true}
	for _, one := range w.workers {
		one.Global = w.global / float64(len(w.workers))
		one.CPU += one.Global
		for _, i := range w.instances {
			if w.on[i.Name] == one.Name {
				i.CPU *= w.noise()
				one = one.with(i)
			}
		}
		if one.Name == w.progress.Leaving {
			s.Vacated, s.Kept = len(one.Instances) == 0 && !one.Task, one.Needed
		} else {
			s.Workers = append(s.Workers, one)
		}
	}
	return s
}

func (w *world) run(length time.Duration) {
	w.t.Helper()
	for range length / tick {
		if w.now = w.now.Add(tick); w.updating || w.wanted > len(w.workers) {
			w.unsteady = w.now
		}
		step := w.scaler.Next(w.now, w.stack(), w.progress)
		if step.Message != "" {
			w.messages = append(w.messages, step.Message)
		}
		at := slices.IndexFunc(w.workers, func(one Worker) bool { return one.Name == step.Leaving })
		if begins := at >= 0 && w.progress.Leaving == ""; (begins || step.Remove) && (w.workers[at].Needed || w.workers[at].Task || w.now.Sub(w.unsteady) < 10*time.Minute) {
			w.t.Fatalf("%+v goes %s after a change: %q", w.workers[at], w.now.Sub(w.unsteady), w.messages)
		}
		w.progress = step.Progress
		maps.Copy(w.on, step.Moves)
		if step.Remove {
			w.workers, w.wanted, w.progress = slices.Delete(w.workers, at, at+1), w.wanted-1, Progress{}
		}
		if step.Grow > 0 {
			w.wanted, w.booting = step.Grow, 5
		} else if w.booting--; w.booting == 0 {
			w.join()
		}
		if w.wanted != w.limits.Clamp(w.wanted) {
			w.t.Fatalf("%d workers: %q", w.wanted, w.messages)
		}
	}
}

func TestWorkers(t *testing.T) {
	t.Parallel()
	times := func(n int, i Instance) []Instance { return slices.Repeat([]Instance{i}, n) }
	for name, tc := range map[string]struct {
		from      int
		instances []Instance
		prepare   func(*world)
		to        int
		first     string
	}{
		"busy":               {2, times(4, Instance{CPU: 0.45}), nil, 4, "workers grow from 2 to 4: the processor use of w1 is 93%, and the target is 70%"},
		"full":               {2, times(3, Instance{Memory: 60 << 20}), nil, 3, "workers grow from 2 to 3: the instances on w1 need 120 MiB, and it has 100 MiB"},
		"too large for any":  {2, times(1, Instance{Memory: 200 << 20}), nil, 2, ""},
		"one busy instance":  {2, []Instance{{CPU: 0.95}, {CPU: 0.95}, {CPU: 0.02}}, nil, 2, ""},
		"another has room":   {2, []Instance{{CPU: 0.5}, {}, {CPU: 0.4}}, nil, 2, "i0 moves to w2: the processor use of w1 is 93%, and the target is 70%"},
		"beyond the maximum": {2, times(20, Instance{Memory: 60 << 20}), nil, 8, "workers grow from 2 to 8: the instances on w1 need 600 MiB, and it has 100 MiB"},
		"a global service":   {2, nil, func(w *world) { w.global = 1.8 }, 3, "workers grow from 2 to 3: the processor use of w1 is 93%, and the target is 70%"},
		"a higher minimum":   {2, nil, func(w *world) { w.limits.Min = 4 }, 4, "workers grow from 2 to 4: this is their minimum"},
		"idle":               {5, times(5, Instance{CPU: 0.05}), nil, 2, "w3 is drained: fewer workers have been enough for 10m0s"},
		"in between":         {3, times(3, Instance{CPU: 0.3}), nil, 3, ""},
		"idle with a task":   {3, nil, func(w *world) { w.workers[2].Task = true }, 3, ""},
		"idle with data":     {3, nil, func(w *world) { w.workers[2].Needed = true }, 3, ""},
		"idle in an update":  {3, nil, func(w *world) { w.updating = true }, 3, ""},
		"a short peak": {2, times(4, Instance{CPU: 0.45}), func(w *world) {
			w.run(time.Minute)
			w.instances = nil
		}, 2, ""},
		"a drain that is stuck": {3, nil, func(w *world) {
			w.progress, w.workers[2].Task = Progress{Leaving: "w3", Begun: start}, true
		}, 3, "w3 stays: it could not be removed within 15m0s"},
		"load during a drain": {3, []Instance{{CPU: 0.45}, {CPU: 0.45}, {CPU: 0.45}}, func(w *world) {
			w.progress, w.on["i2"] = Progress{Leaving: "w3", Begun: start}, "w1"
		}, 3, "w3 stays: the load has risen"},
	} {
		w := newWorld(t, tc.from, tc.instances...)
		if tc.prepare != nil {
			tc.prepare(w)
		}
		if w.run(20 * time.Minute); len(w.workers) != tc.to || append(w.messages, "")[0] != tc.first {
			t.Errorf("%s: %d workers, want %d: %q", name, len(w.workers), tc.to, w.messages)
		}
	}
}

// TestWorkerProperties has random loads, tasks, updates and leaders. Then the load only varies by a tenth, and at last it ends.
func TestWorkerProperties(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			instances := make([]Instance, r.IntN(14))
			for n := range instances {
				instances[n] = Instance{Service: fmt.Sprint(r.IntN(6)), Memory: r.Int64N(2) * r.Int64N(70<<20)}
			}
			w := newWorld(t, 2+r.IntN(6), instances...)
			w.noise = func() float64 { return 0.95 + r.Float64()/10 }
			for range 60 {
				if level := r.Float64(); r.IntN(10) == 0 {
					for n := range w.instances {
						w.instances[n].CPU = level * r.Float64()
					}
				}
				if r.IntN(20) == 0 {
					w.scaler = Workers{}
				}
				task := r.IntN(len(w.workers))
				w.updating, w.workers[task].Task = r.IntN(30) == 0, true
				w.run(time.Duration(1+r.IntN(12)) * tick)
				for n := range w.workers {
					w.workers[n].Task = false
				}
			}
			w.updating = false
			w.run(time.Minute)
			w.messages = nil
			w.run(2 * time.Hour)
			if _, later, _ := strings.Cut(strings.Join(w.messages, "\n"), "is drained"); strings.Contains(later, "grow") || len(w.messages) > 20 {
				t.Errorf("it flaps: %q", w.messages)
			}
			for _, one := range w.stack().Workers {
				if len(w.workers) < w.limits.Max && (one.overbooked() || one.use() > 1.2) {
					t.Errorf("no relief for %+v: %q", one, w.messages)
				}
			}
			w.instances = nil
			if w.run(20 * time.Minute); len(w.workers) != w.limits.Min {
				t.Errorf("%d idle workers stay: %q", len(w.workers), w.messages)
			}
		})
	}
}

func BenchmarkWorkers(b *testing.B) {
	for _, cpu := range []float64{0.01, 0.06, 0.09} {
		b.Run(fmt.Sprint(cpu), func(b *testing.B) {
			w := newWorld(b, 300, slices.Repeat([]Instance{{CPU: cpu}}, 3000)...)
			for s := w.stack(); b.Loop(); w.now = w.now.Add(tick) {
				w.scaler.Next(w.now, s, Progress{})
			}
		})
	}
}
