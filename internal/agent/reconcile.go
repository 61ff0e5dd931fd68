package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/units"
)

// resyncInterval is how often the agent reads the secrets again and starts units that do not run.
const resyncInterval = 30 * time.Second

// manager is the part of systemd that the reconciler needs. It queues jobs without waiting for them. units reports
// their progress.
type manager interface {
	units(ctx context.Context, names []string) (map[string]unitState, error)
	reload(ctx context.Context) error
	enable(ctx context.Context, unit string) error
	disable(ctx context.Context, unit string) error
	restart(ctx context.Context, unit string) error
	refresh(ctx context.Context, unit string) error // reloads its files, or starts it if it does not run
	applyMemoryLimit(ctx context.Context, unit string) error
	start(ctx context.Context, unit string) error
	stop(ctx context.Context, unit string) error
	// forget resets a unit's failures.
	forget(ctx context.Context, unit string) error
}

// reconciler lets systemd run the units that are assigned to the node.
type reconciler struct {
	systemd    manager
	secrets    func(ctx context.Context, name string) (string, error)
	device     func() (string, error)                                 // name of the node's network interface
	journal    func(ctx context.Context, unit string) (string, error) // last log lines that explain a failure
	log        *slog.Logger
	unitDir    string
	stateFile  string
	pausesDir  string
	base       []string // units that came with the machine: reported, never changed
	report     func(owned map[string]applied, base, assigned []api.UnitStatus, rest *api.Summary)
	pace       func() time.Duration // time until the next check of the units
	random     func() float64       // jitter of retries; nil means math/rand
	idle       func()               // called after a full pass without changes and problems; may be nil
	busy       func()               // called before a change; may be nil
	kinds      []kind.Agent         // all of them
	node       kind.Node            // for them
	checks     *checks
	readiness  *readiness.Watcher
	forwarding readiness.Forwarding

	newSecrets <-chan struct{} // asks for a full pass; may be nil

	owned    map[string]applied
	desired  map[string]api.Assignment // nil until etcd has answered
	revision int64                     // etcd's, of desired
	want     map[string]wanted
	files    map[string][]api.File // of want, with the secrets filled in
	hidden   unitSecrets
	problems map[string]string // why a unit is not as assigned, from the last full pass
	evidence map[string]evidence
	starting int // units, in the last pass

	changed   time.Time            // when it last carried out tasks
	launches  map[string]time.Time // since when instances have been starting
	rerouting time.Time            // since when instances have been waiting for the proxy
}

// assigned are the node's assignments by unit, as of a revision of etcd.
type assigned struct {
	units    map[string]api.Assignment
	revision int64
}

// run reconciles until ctx ends. It makes a full pass when the assignments change and every 30 s. After a failure it
// makes one sooner, at the latest when etcd responds again. In between it checks the units and continues what had to
// wait for them.
func (r *reconciler) run(ctx context.Context, desired <-chan assigned) error {
	tick := time.NewTicker(lookInterval)
	defer tick.Stop()
	retry := backoff.Backoff{Min: time.Second, Max: resyncInterval, Random: r.random}
	var nextFull time.Time // time of the next full pass
	var lastPass time.Duration

	for {
		tick.Reset(r.pauseAfter(lastPass, time.Now()))
		var full, changed bool
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case update := <-desired:
			// Follow sends the same assignments again and again, and a full pass has to read secrets. But each message means
			// that etcd responds. So a pass that failed without etcd can run again now.
			changed = !maps.EqualFunc(r.desired, update.units, func(a, b api.Assignment) bool { return a.Hash == b.Hash })
			full = changed || r.desired == nil || len(r.problems) > 0
			if changed && r.busy != nil {
				r.busy()
			}
			r.readiness.Follow(ctx, r.desired, update.units)
			r.desired = update.units
			r.revision = update.revision
			r.checks.follow(ctx, update.units)
		case <-r.newSecrets:
			changed = true
			full = true
		case now := <-tick.C:
			changed = r.obstacleGone()
			full = changed || now.After(nextFull)
		}

		begun := time.Now()
		err := r.pass(ctx, full)
		lastPass = time.Since(begun)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			r.log.Warn("cannot update all units, retrying", "error", err, failures.HasCondition)
			retryAt := time.Now().Add(retry.Next())
			if full || retryAt.Before(nextFull) {
				nextFull = retryAt
			}
		case full:
			retry.Reset()
			nextFull = time.Now().Add(resyncInterval)
			if r.idle != nil && !changed {
				r.idle()
			}
		}
	}
}

// Most units are ready soon after a change, and a deployment has several such steps in a row. So for rushTime, the agent looks
// at them every rushInterval.
const (
	rushTime     = 2 * time.Second
	rushInterval = 15 * time.Millisecond
)

// pauseAfter returns the time until the next pass. After a slow one, the CPUs are better used for the units that start.
func (r *reconciler) pauseAfter(pass time.Duration, now time.Time) time.Duration {
	pause := r.pace()
	if pause > hurryInterval || now.Sub(r.changed) > rushTime {
		return pause
	}
	return min(pause, max(rushInterval, 4*pass))
}

// obstacleGone reports whether a unit was adapted for a reason that no longer holds. For example, a port is free as soon as
// the old version of a service has ended.
func (r *reconciler) obstacleGone() bool {
	for unit, w := range r.want {
		if w.Adapted == "" {
			continue
		}
		if _, reason := kinds.Adapt(r.desired[unit]); reason != w.Adapted {
			return true
		}
	}
	return false
}

// pass does what is possible now and reports the state of the units. It returns all errors, joined.
func (r *reconciler) pass(ctx context.Context, full bool) error {
	if full {
		r.problems = map[string]string{}
		if r.desired != nil {
			r.render(ctx)
		}
	}

	live, err := r.unitStates(ctx)
	if err != nil {
		return err
	}

	if r.want != nil {
		tasks := diff(r.want, r.owned, live, full)
		tasks = r.postpone(tasks, live, time.Now())
		if !full { // failed units wait for the next full pass
			tasks = slices.DeleteFunc(tasks, func(t task) bool { return r.problems[t.Unit] != "" })
		}
		tasks, release := r.awaitBackups(tasks)
		defer release()
		if len(tasks) > 0 {
			r.apply(ctx, tasks, live)
			r.changed = time.Now()
			live, err = r.unitStates(ctx)
			if err != nil {
				return err
			}
		}
	}

	r.publish(ctx, live)
	if !full {
		return nil
	}

	var errs []error
	for _, unit := range slices.Sorted(maps.Keys(r.problems)) {
		errs = append(errs, fmt.Errorf("%s: %s", unit, r.problems[unit]))
	}
	return errors.Join(errs...)
}

// render creates the files that the assignments need on disk.
func (r *reconciler) render(ctx context.Context) {
	known := map[string]string{}
	filled := map[string]string{} // in the current unit
	lookup := func(name string) (value string, err error) {
		value, ok := known[name]
		if !ok {
			if value, err = r.secrets(ctx, name); err != nil {
				return "", err
			}
			known[name] = value
		}
		filled[name] = value
		return value, nil
	}

	previous := r.want
	previousFiles := r.files
	r.want = map[string]wanted{}
	r.files = map[string][]api.File{}
	for unit, a := range r.desired {
		// The secrets of instances change with their names.
		if last := previous[unit]; a.Instance != nil && last.Hash == a.Hash && !last.Broken {
			r.want[unit] = last
			r.files[unit] = previousFiles[unit]
			continue
		}

		clear(filled)
		a, reason := kinds.Adapt(a)
		files, content, err := render(a, lookup, r.device)
		if err != nil {
			r.problems[unit] = err.Error()
		}
		r.hidden.note(a, filled)

		want := wanted{Hash: a.Hash, Content: content, Broken: err != nil, Adapted: reason}
		if a.Instance != nil {
			want.Volumes = a.Instance.Volumes
			want.Mounted = a.Instance.Mounted()
			want.Task = a.Instance.Run > 0
			want.Ports = slices.Sorted(slices.Values(scheduler.NodePorts(a)))
		}
		if units.IsImage(a.Needs) {
			want.Image = a.Needs
		}
		r.want[unit] = want
		r.files[unit] = files
	}
}

// unitStates asks systemd about the machine's units, the owned ones and the wanted ones.
func (r *reconciler) unitStates(ctx context.Context) (map[string]unitState, error) {
	names := slices.Concat(r.base, slices.Collect(maps.Keys(r.owned)))
	for unit := range r.want {
		if _, ok := r.owned[unit]; !ok {
			names = append(names, unit)
		}
	}
	return r.systemd.units(ctx, names)
}
