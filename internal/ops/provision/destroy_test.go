package provision_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
)

// backups are a stack's backups. They log when their place is removed.
type backups struct {
	all  []backup.Info
	deaf error
	*opstest.Log
}

func (b backups) List(context.Context, string) ([]backup.Info, error) { return b.all, b.deaf }

func (b backups) Remove(context.Context, string) error { b.Say("backups"); return nil }

func (b backups) Where(string) string { return "a folder" }

// state is the state of a stack on this machine.
type state struct {
	stackstate.State
	exists  bool
	destroy func() error
	*opstest.Log
}

func (s state) Exists() bool { return s.exists }

func (s state) Basis(context.Context, string) (engine.Basis, error) { return engine.Basis{}, nil }

func (s state) Remove(context.Context) error { s.Say("forget"); return nil }

func (s state) Destroy(context.Context, func(engine.Event)) (engine.Summary, error) {
	return engine.Summary{}, s.destroy()
}

// destroy runs x on the state.
func destroy(t *testing.T, x provision.Destroy, s state) (provision.Destroyed, error) {
	x.Forget = deploy.Services{Record: func(string) (string, error) { return filepath.Join(t.TempDir(), "record"), nil }}.Forget
	return x.Run(t.Context(), s, orphans.Finder{State: s}, func(ctx context.Context, op stackstate.Operation, _, _ string) (engine.Summary, error) {
		return op(ctx, nil)
	})
}

func TestDestroy(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		left    int // how often there are leftovers
		backups backups
		state   bool
		cloud   bool
		did     opstest.Log
		err     string
	}{
		"a stack":             {0, backups{}, true, false, opstest.Log{"destroy", "forget", "backups"}, ""},
		"a stack on a cloud":  {1, backups{}, true, true, opstest.Log{"destroy", "forget"}, ""},
		"a killed run":        {1, backups{}, false, false, opstest.Log{"sweep", "backups"}, ""},
		"more than the state": {1, backups{}, true, false, opstest.Log{"destroy", "sweep", "forget", "backups"}, ""},
		"with backups":        {0, backups{all: make([]backup.Info, 2)}, true, false, opstest.Log{"destroy", "forget"}, ""},
		"what stays": {2, backups{}, true, false, opstest.Log{"destroy", "sweep"},
			"remove what is left of stack \"local\": these resources remain:\n  network a\nnext: devctl destroy tries again"},
		"unknown backups": {0, backups{deaf: errors.New("no answer")}, true, false, opstest.Log{"destroy", "forget"},
			"the stack is destroyed, but backups may be in a folder: no answer\nnext: devctl backup list shows them"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var did opstest.Log
			test.backups.Log = &did
			x := provision.Destroy{Stack: "local", Host: &driver.Host{Backups: test.backups}, Say: func(string, ...any) {}}
			x.Host.Sweep = func(context.Context, string) error { did.Say("sweep"); return nil }
			x.Host.Leftovers = func(context.Context, string) ([]string, error) {
				test.left--
				return []string{"network a"}[:min(1, max(0, test.left+1))], nil
			}
			if test.cloud {
				x.Host = nil
			}
			done, err := destroy(t, x, state{exists: test.state, Log: &did, destroy: func() error { did.Say("destroy"); return nil }})
			found, kept := done.Found, done.Backups
			if got := opstest.Explained(err); !found || len(kept) != len(test.backups.all) || got != test.err || !slices.Equal(did, test.did) {
				t.Errorf("did %q, want %q; found %v, %d backups, error %s", did, test.did, found, len(kept), got)
			}
		})
	}
}

func TestDestroyOnAFullDisk(t *testing.T) {
	t.Parallel()
	left := []string{"volume a"}
	x := provision.Destroy{Stack: "local", Host: &driver.Host{Backups: backups{Log: &opstest.Log{}}}, Say: func(string, ...any) {}}
	x.Host.Sweep = func(context.Context, string) error { left = nil; return nil }
	x.Host.Leftovers = func(context.Context, string) ([]string, error) { return left, nil }
	full := func() error {
		if len(left) > 0 {
			return syscall.ENOSPC
		}
		return nil
	}
	if _, err := destroy(t, x, state{exists: true, Log: &opstest.Log{}, destroy: full}); err != nil {
		t.Error(err)
	}
}
