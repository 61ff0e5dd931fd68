package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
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
	var next time.Time // time of the next full pass
	for {
		tick.Reset(r.pace())
		full, changed := false, false
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case set := <-desired:
			// Follow sends the same assignments again and again, and a full pass has to read secrets. But each message means
			// that etcd responds. So a pass that failed without etcd can run again now.
			changed = !maps.EqualFunc(r.desired, set.units, func(a, b api.Assignment) bool { return a.Hash == b.Hash })
			full = changed || r.desired == nil || len(r.problems) > 0
			if changed && r.busy != nil {
				r.busy()
			}
			r.desired, r.revision = set.units, set.revision
			r.checks.follow(ctx, set.units)
		case <-r.newSecrets:
			full, changed = true, true
		case now := <-tick.C:
			changed = r.obstacleGone()
			full = changed || now.After(next)
		}
		err := r.pass(ctx, full)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			r.log.Warn("cannot update all units, retrying", "error", err)
			if soon := time.Now().Add(retry.Next()); full || soon.Before(next) {
				next = soon
			}
		case full:
			retry.Reset()
			next = time.Now().Add(resyncInterval)
			if r.idle != nil && !changed {
				r.idle()
			}
		}
	}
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
	live, err := r.look(ctx)
	if err != nil {
		return err
	}
	if r.want != nil {
		tasks := r.postpone(diff(r.want, r.owned, live, full), live, time.Now())
		if !full { // failed units wait for the next full pass
			tasks = slices.DeleteFunc(tasks, func(t task) bool { return r.problems[t.Unit] != "" })
		}
		if len(tasks) > 0 {
			r.apply(ctx, tasks, live)
			if live, err = r.look(ctx); err != nil {
				return err
			}
		}
	}
	r.publish(ctx, live)
	if !full {
		return nil
	}
	var all []error
	for _, unit := range slices.Sorted(maps.Keys(r.problems)) {
		all = append(all, fmt.Errorf("%s: %s", unit, r.problems[unit]))
	}
	return errors.Join(all...)
}

// render creates the files that the assignments need on disk.
func (r *reconciler) render(ctx context.Context) {
	if r.hidden == nil {
		r.hidden = unitSecrets{}
	}
	known := map[string]string{}
	var filled []string // in the current unit
	lookup := func(name string) (value string, err error) {
		value, ok := known[name]
		if !ok {
			if value, err = r.secrets(ctx, name); err != nil {
				return "", err
			}
			known[name] = value
		}
		filled = append(filled, value)
		return value, nil
	}

	before, had := r.want, r.files
	r.want, r.files = map[string]wanted{}, map[string][]api.File{}
	for unit, a := range r.desired {
		if w := before[unit]; a.Instance != nil && w.Hash == a.Hash && !w.Broken { // the secrets of instances change with their names
			r.want[unit], r.files[unit] = w, had[unit]
			continue
		}

		filled = nil
		a, reason := kinds.Adapt(a)
		files, content, err := render(a, lookup, r.device)
		if err != nil {
			r.problems[unit] = err.Error()
		}
		r.hidden.note(a, filled)

		w := wanted{Hash: a.Hash, Content: content, Broken: err != nil, Adapted: reason}
		if a.Instance != nil {
			w.Volumes, w.Task = a.Instance.Volumes, a.Instance.Run > 0
			w.Ports = slices.Sorted(slices.Values(scheduler.NodePorts(a)))
		}
		if units.IsImage(a.Needs) {
			w.Image = a.Needs
		}
		r.want[unit], r.files[unit] = w, files
	}
}

func (r *reconciler) look(ctx context.Context) (map[string]unitState, error) {
	names := slices.Concat(r.base, slices.Collect(maps.Keys(r.owned)))
	for unit := range r.want {
		if _, ok := r.owned[unit]; !ok {
			names = append(names, unit)
		}
	}
	return r.systemd.units(ctx, names)
}

// apply carries out tasks. A failed task leaves a problem and does not stop the others.
func (r *reconciler) apply(ctx context.Context, tasks []task, live map[string]unitState) {
	owned := maps.Clone(r.owned) // the reported map must no longer change
	step := func(unit, action string, err error) bool {
		if err != nil {
			r.problems[unit] = action + ": " + err.Error()
		}
		return err == nil
	}
	var installs []string
	begin := map[string]func(context.Context, string) error{} // how each installed unit gets its new files
	reload := false
	for _, t := range tasks {
		r.log.Info(string(t.Kind), "unit", t.Unit, "reason", t.Reason)
		switch t.Kind {
		case stop:
			o := owned[t.Unit]
			o.Stopped = true
			owned[t.Unit] = o
			step(t.Unit, "stop it", r.systemd.stop(ctx, t.Unit))
		case start:
			step(t.Unit, "start it", r.systemd.start(ctx, t.Unit))
		case remove:
			reload = reload || !api.IsInstance(t.Unit) // they come and go too often, and systemd forgets them with the next reload
			if step(t.Unit, "remove it", r.remove(ctx, t.Unit, owned[t.Unit])) {
				delete(owned, t.Unit)
			}
		case install:
			o, had := owned[t.Unit]
			text := r.unitText(t.Unit)
			// systemd finds a new unit by itself. A reload would read all others again.
			reload = reload || (had || live[t.Unit].Known) && (o.Hash == "" || text != r.desired[t.Unit].Text)
			// But only a reload orders it before the boot's target. Without that, a shutdown stops it before the handover.
			reload = reload || o.Hash == "" && r.node.Platform.Facts().Installed
			// Own the unit before its first file exists. If it is unassigned during the installation, its files must be found
			// again.
			begin[t.Unit], o.Renews = r.way(r.desired[t.Unit], o, text, live[t.Unit])
			o.Hash, o.Files = "", lists.Union(o.Files, paths(r.files[t.Unit]))
			owned[t.Unit], installs = o, append(installs, t.Unit)
		}
	}
	save := sync.OnceValue(func() error { return saveOwned(r.stateFile, owned) })
	installs = slices.DeleteFunc(installs, func(unit string) bool {
		return !step(unit, "save the agent's state", save()) || !step(unit, "write its files", r.write(unit, owned[unit].Files)) ||
			!step(unit, "enable it", r.systemd.enable(ctx, unit))
	})
	if reload {
		if err := r.systemd.reload(ctx); err != nil {
			for _, unit := range installs {
				step(unit, "reload systemd", err)
			}
			installs = nil
		}
	}
	for _, unit := range slices.Concat(slices.DeleteFunc(slices.Clone(installs), api.IsInstance), slices.DeleteFunc(installs, isOwn)) { // instances need the others
		if !step(unit, "restart it", begin[unit](ctx, unit)) {
			continue
		}
		step(unit, "reset it", r.readiness.Forget(unit))
		a, w := r.desired[unit], r.want[unit]
		owned[unit] = applied{Hash: w.Hash, Content: w.Content, Files: paths(r.files[unit]), Shard: a.Shard, Endpoint: a.Endpoint, Volumes: w.Volumes,
			Ports: w.Ports, Singleton: a.Instance != nil && a.Instance.Singleton}
	}
	r.owned = owned
	if err := saveOwned(r.stateFile, owned); err != nil {
		r.log.Error("cannot save the agent's state", "error", err)
	}
}

// way returns how a unit gets its new files. It restarts only if it has to. The agent created o for the unit before, and text
// is its unit file on disk. The result renews is set if the unit gets the files while it runs.
func (r *reconciler) way(a api.Assignment, o applied, text string, now unitState) (begin func(context.Context, string) error, renews bool) {
	if o.Stopped {
		return r.systemd.restart, false
	}
	if o.Hash != "" || o.Renews {
		if text == a.Text && len(o.Files) == 0 && len(r.files[a.Unit]) == 0 { // nothing that it reads has changed, and no file shows its kind
			return r.systemd.start, false
		}
		i := slices.IndexFunc(r.kinds, func(k kind.Agent) bool { return k.Renews != nil && r.renewable(k, a, o, text) })
		if i >= 0 {
			return func(ctx context.Context, unit string) error { return r.renew(ctx, r.kinds[i], unit) }, true
		}
	}
	if text != a.Text {
		return r.systemd.restart, false
	}
	if o.Hash != "" && a.Reloads && r.allFiles(a, o, func(f api.File, before string) bool { return f.Live || f.Content == before }) {
		return r.systemd.start, false // it sees the changes at once
	}
	if now.Active == "activating" { // it may have read its old files, and systemd would drop a reload
		return r.systemd.restart, false
	}
	if o.Hash != "" && (a.Reloads || o.Hash == a.Hash) { // only files have changed, or only secrets in them
		return r.systemd.refresh, false
	}
	return r.systemd.restart, false
}

// renewable reports whether a kind of service can give a running unit all of its new files. text is its unit file on disk.
func (r *reconciler) renewable(k kind.Agent, a api.Assignment, o applied, text string) bool {
	if text != a.Text && !k.Renews(a, text, r.unitFile(a)) {
		return false
	}
	return r.allFiles(a, o, func(f api.File, before string) bool { return k.Renews(a, before, f) })
}

// allFiles reports whether a unit has the same files as before, and all of them have a property. before is the content on disk.
func (r *reconciler) allFiles(a api.Assignment, o applied, property func(f api.File, before string) bool) bool {
	for _, f := range r.files[a.Unit] {
		text, err := os.ReadFile(f.Path)
		if err != nil || !slices.Contains(o.Files, f.Path) || !property(f, string(text)) {
			return false
		}
	}
	return len(o.Files) == len(r.files[a.Unit])
}

// renew gives a running unit its new files.
func (r *reconciler) renew(ctx context.Context, k kind.Agent, unit string) error {
	err := k.Renew(ctx, r.node, r.desired[unit], r.files[unit])
	if errors.Is(err, kind.ErrRefused) {
		r.log.Warn("a unit does not accept its new files while it runs, restarting it", "unit", unit, "error", err)
		return r.systemd.restart(ctx, unit)
	}
	if err != nil { // it may not run, and then it reads its files when it starts
		return errors.Join(err, r.systemd.start(ctx, unit))
	}
	return nil
}

func (r *reconciler) unitFile(a api.Assignment) api.File {
	return api.File{Path: filepath.Join(r.unitDir, a.Unit), Mode: 0o644, Content: a.Text}
}

// unitText returns the unit file on disk, or "" if it cannot be read.
func (r *reconciler) unitText(unit string) string {
	text, _ := os.ReadFile(filepath.Join(r.unitDir, unit))
	return string(text)
}

// write writes all files of a unit, and removes those that only an earlier version had.
func (r *reconciler) write(unit string, stale []string) error {
	a, files := r.desired[unit], r.files[unit]
	for _, d := range a.Dirs {
		if err := makeDir(d); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := writeFile(f); err != nil {
			return err
		}
	}
	now := paths(files)
	for _, path := range stale {
		if !slices.Contains(now, path) {
			if err := removeFile(path); err != nil {
				return err
			}
		}
	}
	return writeFile(r.unitFile(a))
}

// remove removes a stopped unit from the node. It keeps folders with data.
func (r *reconciler) remove(ctx context.Context, unit string, o applied) error {
	// systemd cannot disable a unit without its file. That is missing after an interrupted installation or removal.
	unitFile := filepath.Join(r.unitDir, unit)
	if _, err := os.Stat(unitFile); !errors.Is(err, os.ErrNotExist) {
		if err := r.systemd.disable(ctx, unit); err != nil {
			return err
		}
	}
	for _, path := range append(slices.Clone(o.Files), unitFile) {
		if err := removeFile(path); err != nil {
			return err
		}
	}
	delete(r.evidence, unit)
	r.forwarding.Forget(unit)
	return errors.Join(r.readiness.Forget(unit), r.systemd.forget(ctx, unit))
}

func isOwn(unit string) bool { return !api.IsInstance(unit) }

func paths(files []api.File) []string {
	out := make([]string, len(files))
	for i, f := range files {
		out[i] = f.Path
	}
	return out
}
