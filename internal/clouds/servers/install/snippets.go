package install

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"devctl/internal/base/lists"
	"devctl/internal/base/systemctl"
	"devctl/units"
)

// unitSettings is what snippets say about a unit. It is zero if they only name it, or only add drop-ins.
type unitSettings struct {
	Enabled  bool `json:"enabled,omitempty"`
	Disabled bool `json:"disabled,omitempty"`
	Masked   bool `json:"masked,omitempty"`
	Written  bool `json:"written,omitempty"` // they have its text
}

// otherUnit is a unit that snippets name, or have named until this update. It may be one of the distribution.
type otherUnit struct {
	unitSettings
	// Switched is set if it has or had settings, so that devctl starts and stops it.
	Switched bool `json:"switched,omitempty"`
	// These are from before the first snippet. The unit gets them back.
	WasEnabled bool `json:"wasEnabled,omitempty"`
	WasActive  bool `json:"wasActive,omitempty"`
}

func (u otherUnit) startsAtBoot() bool { return u.Enabled || u.WasEnabled && !u.Disabled }
func (u otherUnit) runs() bool         { return u.Enabled || u.WasActive && !u.Disabled && !u.Masked }

// noteOthers puts the wanted settings into a record, and the present state of the units that are new to it.
func (m Machine) noteOthers(ctx context.Context, r *record, wanted map[string]unitSettings) error {
	added := lists.Without(slices.Sorted(maps.Keys(wanted)), slices.Collect(maps.Keys(r.Others)))
	states, err := m.statesOf(ctx, added)
	if err != nil {
		return err
	}

	noted := map[string]otherUnit{}
	maps.Copy(noted, r.Others)
	for name, state := range states {
		noted[name] = otherUnit{WasEnabled: state.StartsAtBoot(), WasActive: state.ActiveState == "active"}
	}
	for name, u := range noted {
		u.unitSettings = wanted[name]
		u.Switched = u.Switched || u.unitSettings != unitSettings{}
		noted[name] = u
	}

	if !maps.Equal(noted, r.Others) {
		r.Changed = lists.Union(r.Changed, []string{units.SnippetUnitsFile})
	}
	r.Others = noted
	return nil
}

// snippetsChanged reports whether the units of snippets must restart. Any of them may read any of their files.
func (r record) snippetsChanged() bool {
	ofSnippets := func(file string) bool { return file == units.SnippetUnitsFile || !units.IsOwnPath(file) }
	return slices.ContainsFunc(r.Changed, ofSnippets)
}

// stopOthers runs before the files change, so that a unit stops and leaves its targets with its old text.
// A unit that ran before the snippets, such as sshd, keeps running until its restart.
func (m Machine) stopOthers(ctx context.Context, r record) error {
	if !r.snippetsChanged() {
		return nil
	}
	states, err := m.statesOf(ctx, slices.Sorted(maps.Keys(r.Others)))
	if err != nil {
		return err
	}

	var stopping, disabling []string
	for _, name := range slices.Sorted(maps.Keys(states)) {
		u := r.Others[name]
		if !u.Switched || !states[name].Exists() {
			continue
		}
		if !u.WasActive || !u.runs() {
			stopping = append(stopping, name)
		}
		if !u.WasEnabled || !u.startsAtBoot() {
			disabling = append(disabling, name)
		}
	}
	return errors.Join(m.stop(ctx, stopping...), m.systemctl(ctx, "disable --no-reload", disabling...))
}

// enableOthers runs after the files have changed, and before systemd reloads.
func (m Machine) enableOthers(ctx context.Context, r record) error {
	enabling := lists.Filter(slices.Sorted(maps.Keys(r.Others)), func(name string) bool {
		u := r.Others[name]
		return u.Switched && u.startsAtBoot() && !u.Masked
	})
	return m.systemctl(ctx, "enable --no-reload", enabling...)
}

// startOthers runs after systemd has reloaded. It does not wait: units.SnippetsName shows the result.
func (m Machine) startOthers(ctx context.Context, r record) error {
	states, err := m.statesOf(ctx, slices.Sorted(maps.Keys(r.Others)))
	if err != nil {
		return err
	}

	var failures []error
	for _, name := range slices.Sorted(maps.Keys(states)) {
		u := r.Others[name]
		failed := states[name].ActiveState == "failed"
		if failed {
			failures = append(failures, m.systemctl(ctx, "reset-failed", name))
		}

		switch changed := r.snippetsChanged(); {
		case !states[name].Exists():
		case changed && u.runs() && (u.Switched || failed):
			failures = append(failures, m.systemctl(ctx, "restart --no-block", name))
		case changed:
			failures = append(failures, m.systemctl(ctx, "try-restart --no-block", name))
		case u.Enabled:
			failures = append(failures, m.systemctl(ctx, "start --no-block", name))
		}
	}
	return errors.Join(failures...)
}

func (m Machine) statesOf(ctx context.Context, names []string) (map[string]systemctl.Unit, error) {
	return systemctl.Show(ctx, m.Output, names)
}

// remaining returns the units that snippets still name, after an update.
func (r record) remaining(wanted map[string]unitSettings) map[string]otherUnit {
	remaining := map[string]otherUnit{}
	for name, settings := range wanted {
		u := r.Others[name]
		u.Switched = settings != unitSettings{}
		remaining[name] = u
	}
	return remaining
}

// removeSnippets gives a machine back the files and the states of units that it had before.
func (m Machine) removeSnippets(ctx context.Context, r record) error {
	files := slices.DeleteFunc(slices.Clone(r.Files), units.IsOwnPath)
	if len(files) == 0 && len(r.Others) == 0 {
		return nil
	}
	r.Changed = append(files, units.SnippetUnitsFile)
	if err := m.noteOthers(ctx, &r, nil); err != nil {
		return err
	}

	if err := m.stopOthers(ctx, r); err != nil {
		return fmt.Errorf("stop the units of the snippets: %w", err)
	}
	if err := m.release(files); err != nil {
		return err
	}
	return errors.Join(m.enableOthers(ctx, r), m.reload(ctx, files), m.startOthers(ctx, r))
}
