package agent

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// batch is the state of apply between its steps.
type batch struct {
	owned    map[string]applied
	installs []string // the units whose installation has not failed so far
	// activate says how each of them gets its new files.
	activate map[string]func(ctx context.Context, unit string) error
	reload   bool // systemd must read the unit files again
}

// apply carries out tasks. A failed task leaves a problem and does not stop the others.
func (r *reconciler) apply(ctx context.Context, tasks []task, live map[string]unitState) {
	b := &batch{
		owned:    maps.Clone(r.owned), // the reported map must no longer change
		activate: map[string]func(context.Context, string) error{},
	}

	for _, t := range tasks {
		r.log.Info(string(t.Kind), "unit", t.Unit, "reason", t.Reason)
		r.beginTask(ctx, b, t, live[t.Unit])
	}
	r.writeInstalls(ctx, b)
	r.reloadSystemd(ctx, b)
	r.activateInstalls(ctx, b)

	r.owned = b.owned
	if err := saveOwned(r.stateFile, b.owned); err != nil {
		r.log.Error("cannot save the agent's state", "error", err)
	}
}

// fail notes why a unit is not as assigned.
func (r *reconciler) fail(unit, action string, err error) {
	r.problems[unit] = action + ": " + err.Error()
}

// beginTask stops, starts or removes a unit. It only plans an installation.
func (r *reconciler) beginTask(ctx context.Context, b *batch, t task, state unitState) {
	switch t.Kind {
	case stop:
		owned := b.owned[t.Unit]
		owned.Stopped = true
		b.owned[t.Unit] = owned
		if err := r.systemd.stop(ctx, t.Unit); err != nil {
			r.fail(t.Unit, "stop it", err)
		}

	case start:
		if err := r.systemd.start(ctx, t.Unit); err != nil {
			r.fail(t.Unit, "start it", err)
		}

	case remove:
		if !comesAndGoes(t.Unit) { // systemd forgets those with the next reload
			b.reload = true
		}
		if err := r.remove(ctx, t.Unit, b.owned[t.Unit]); err != nil {
			r.fail(t.Unit, "remove it", err)
			return
		}
		delete(b.owned, t.Unit)

	case install:
		r.planInstall(b, t.Unit, state)
	}
}

// planInstall decides how a unit gets its new files, and whether systemd needs a reload for it.
func (r *reconciler) planInstall(b *batch, unit string, state unitState) {
	owned, wasOwned := b.owned[unit]
	onDisk := r.unitText(unit)
	unfinished := owned.Hash == "" // it is new, or its last installation was interrupted

	// systemd finds a new unit by itself. A reload would read all others again.
	if (wasOwned || state.Known) && (unfinished || onDisk != r.desired[unit].Text) {
		b.reload = true
	}
	if unfinished && waitsWithAllUnits(r.node) && !comesAndGoes(unit) { // see units.BeforeShutdown
		b.reload = true
	}
	b.activate[unit], owned.Renews = r.activation(r.desired[unit], owned, onDisk, state)

	// Own the unit before its first file exists. If it is unassigned during the installation, its files must be found
	// again.
	owned.Hash = ""
	owned.Files = lists.Union(owned.Files, paths(r.files[unit]))
	b.owned[unit] = owned
	b.installs = append(b.installs, unit)
}

// writeInstalls writes the files of the units to install, and enables them.
func (r *reconciler) writeInstalls(ctx context.Context, b *batch) {
	if len(b.installs) == 0 {
		return
	}
	if err := saveOwned(r.stateFile, b.owned); err != nil {
		r.failInstalls(b, "save the agent's state", err)
		return
	}

	var written []string
	for _, unit := range b.installs {
		if err := r.write(unit, b.owned[unit].Files); err != nil {
			r.fail(unit, "write its files", err)
			continue
		}
		if err := r.systemd.enable(ctx, unit); err != nil {
			r.fail(unit, "enable it", err)
			continue
		}
		written = append(written, unit)
	}
	b.installs = written
}

func (r *reconciler) reloadSystemd(ctx context.Context, b *batch) {
	if !b.reload {
		return
	}
	if err := r.systemd.reload(ctx); err != nil {
		r.failInstalls(b, "reload systemd", err)
	}
}

// failInstalls gives up all installations of the batch.
func (r *reconciler) failInstalls(b *batch, action string, err error) {
	for _, unit := range b.installs {
		r.fail(unit, action, err)
	}
	b.installs = nil
}

// activateInstalls gives the units their new files, and notes that they are installed. Instances are last, because they
// need the others.
func (r *reconciler) activateInstalls(ctx context.Context, b *batch) {
	builtIn := lists.Filter(b.installs, isOwn)
	instances := lists.Filter(b.installs, api.IsInstance)

	for _, unit := range slices.Concat(builtIn, instances) {
		if err := b.activate[unit](ctx, unit); err != nil {
			r.fail(unit, "restart it", err)
			continue
		}
		if err := r.readiness.Forget(unit); err != nil {
			r.fail(unit, "reset it", err)
		}

		a := r.desired[unit]
		want := r.want[unit]
		b.owned[unit] = applied{
			Hash:      want.Hash,
			Content:   want.Content,
			Files:     paths(r.files[unit]),
			Shard:     a.Shard,
			Endpoint:  a.Endpoint,
			Volumes:   want.Volumes,
			Mounted:   want.Mounted,
			Ports:     want.Ports,
			Singleton: a.Instance != nil && a.Instance.Singleton,
		}
	}
}

// activation returns how a unit gets its new files. It restarts only if it has to. owned is what the agent created for the
// unit before, and onDisk is its unit file. The result renews is set if the unit gets the files while it runs.
func (r *reconciler) activation(
	a api.Assignment, owned applied, onDisk string, state unitState,
) (activate func(context.Context, string) error, renews bool) {
	if owned.Stopped {
		return r.systemd.restart, false
	}

	if owned.Hash != "" || owned.Renews {
		// Nothing that it reads has changed, and no file shows its kind.
		if onDisk == a.Text && len(owned.Files) == 0 && len(r.files[a.Unit]) == 0 {
			return r.systemd.start, false
		}
		i := slices.IndexFunc(r.kinds, func(k kind.Agent) bool { return k.Renews != nil && r.renewable(k, a, owned, onDisk) })
		if i >= 0 {
			changed := owned.Hash == "" || onDisk != a.Text // an interrupted installation may have written it
			return func(ctx context.Context, unit string) error { return r.renew(ctx, r.kinds[i], unit, changed) }, true
		}
	}

	if onDisk != a.Text {
		return r.systemd.restart, false
	}
	needsNoReload := func(file api.File, before string) bool { return file.Live || file.Content == before }
	if owned.Hash != "" && a.Reloads && r.allFiles(a, owned, needsNoReload) {
		return r.systemd.start, false // it sees the changes at once
	}
	if state.Active == "activating" { // it may have read its old files, and systemd would drop a reload
		return r.systemd.restart, false
	}
	if owned.Hash != "" && (a.Reloads || owned.Hash == a.Hash) { // only files have changed, or only secrets in them
		return r.systemd.refresh, false
	}
	return r.systemd.restart, false
}

// renewable reports whether a kind of service can give a running unit all of its new files. onDisk is its unit file.
func (r *reconciler) renewable(k kind.Agent, a api.Assignment, owned applied, onDisk string) bool {
	if onDisk != a.Text && !k.Renews(a, onDisk, r.unitFile(a)) {
		return false
	}
	return r.allFiles(a, owned, func(f api.File, before string) bool { return k.Renews(a, before, f) })
}

// allFiles reports whether a unit has the same files as before, and all of them have a property. before is the content on disk.
func (r *reconciler) allFiles(a api.Assignment, owned applied, property func(f api.File, before string) bool) bool {
	for _, f := range r.files[a.Unit] {
		text, err := os.ReadFile(f.Path)
		if err != nil || !slices.Contains(owned.Files, f.Path) || !property(f, string(text)) {
			return false
		}
	}
	return len(owned.Files) == len(r.files[a.Unit])
}

// renew gives a running unit its new files. changed is set if its unit file may be among them.
func (r *reconciler) renew(ctx context.Context, k kind.Agent, unit string, changed bool) error {
	if changed {
		if err := r.systemd.applyMemoryLimit(ctx, unit); err != nil {
			return err
		}
	}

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
	a := r.desired[unit]
	files := r.files[unit]
	for _, dir := range a.Dirs {
		if err := makeDir(dir); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := writeFile(f); err != nil {
			return err
		}
	}

	current := paths(files)
	for _, path := range stale {
		if !slices.Contains(current, path) {
			if err := removeFile(path); err != nil {
				return err
			}
		}
	}

	if comesAndGoes(unit) {
		if err := writeFile(units.BeforeShutdown(r.unitDir, unit)); err != nil {
			return err
		}
	}
	return writeFile(r.unitFile(a))
}

// remove removes a stopped unit from the node. It keeps folders with data.
func (r *reconciler) remove(ctx context.Context, unit string, owned applied) error {
	// systemd cannot disable a unit without its file. That is missing after an interrupted installation or removal.
	unitFile := filepath.Join(r.unitDir, unit)
	if _, err := os.Stat(unitFile); !errors.Is(err, os.ErrNotExist) {
		if err := r.systemd.disable(ctx, unit); err != nil {
			return err
		}
	}

	for _, path := range append(slices.Clone(owned.Files), units.BeforeShutdown(r.unitDir, unit).Path, unitFile) {
		if err := removeFile(path); err != nil {
			return err
		}
	}
	delete(r.evidence, unit)
	r.forwarding.Forget(unit)
	return errors.Join(r.readiness.Forget(unit), r.systemd.forget(ctx, unit))
}

// comesAndGoes reports whether each deployment has such units. They must not cost a reload of systemd.
func comesAndGoes(unit string) bool { return api.IsInstance(unit) || units.IsImage(unit) }

func isOwn(unit string) bool { return !api.IsInstance(unit) }

func paths(files []api.File) []string {
	out := make([]string, len(files))
	for i, f := range files {
		out[i] = f.Path
	}
	return out
}
