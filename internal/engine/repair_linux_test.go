package engine_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"devctl/internal/engine"
	"devctl/test/size"
)

// TestDiskFillsDuringARun lets pulumi write no file of more than a few bytes, as on a full disk.
func TestDiskFillsDuringARun(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	b := newKMSBench(t)
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	release := b.block("c")
	defer release()
	things := declare(thingNamed("a"), thingNamed("b"), thingNamed("c"))
	result := make(chan error, 1)
	kept := make(chan struct{})
	go func() {
		_, err := b.open(t, things).Up(t.Context(), func(e engine.Event) {
			if e.Kind == engine.KindStarted && e.Name == "c" {
				close(kept)
			}
		})
		result <- err
	}()
	<-b.reached
	<-kept // the provider may get its call before devctl gets the event

	listed, err := engine.List(t.Context(), b.options)
	if err != nil || len(listed[0].Locks) != 1 {
		t.Fatalf("list: %+v, %v", listed, err)
	}
	if err := unix.Prlimit(listed[0].Locks[0].PID, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 100, Max: 100}, nil); err != nil {
		t.Fatal(err)
	}
	release()
	if err := <-result; err == nil {
		t.Fatal("the run has not noticed the full disk")
	}

	summary, _ := run(t, b.open(t, things).Up)
	want(t, "changes of the next up", summary.Changes, changes(engine.OpSame, 2, engine.OpCreate, 1))
}

// TestRepair damages a state as an older devctl leaves it after a full disk.
func TestRepair(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	b := newKMSBench(t)
	things := declare(thingNamed("a"), thingNamed("b"))
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	run(t, b.open(t, things).Up)
	exported, err := b.open(t, nil).Export(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(b.options.Home, "state")
	damage := func(folders ...string) {
		t.Helper()
		for _, name := range append(folders, "last-good", ".pulumi/stacks/test/alpha.json", ".pulumi/stacks/test/alpha.json.bak") {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"stacks/test/alpha.json", "stacks/test/alpha.json.bak", "locks/organization/test/alpha/a.json"} {
			if err := os.WriteFile(filepath.Join(dir, ".pulumi", name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	advises := func(command string) {
		t.Helper()
		_, opening := engine.Open(t.Context(), b.options)
		_, listing := engine.List(t.Context(), b.options)
		for _, err := range []error{opening, listing} {
			if !errors.As(err, new(*engine.DamagedError)) || !strings.Contains(err.Error(), command) || !strings.Contains(err.Error(), dir) {
				t.Errorf("got %v, want the advice %s", err, command)
			}
		}
	}
	anyway := func(o *engine.Options) { o.Moved = true }
	isWhole := func() {
		t.Helper()
		summary, _ := run(t, b.open(t, things).Up)
		want(t, "changes after the repair", summary.Changes, changes(engine.OpSame, 2))
	}

	damage()
	advises("`devctl stack repair alpha`")
	if restored, err := b.open(t, nil, anyway).Repair(); err != nil || restored == nil {
		t.Fatalf("repair: %v, %v", restored, err)
	}
	isWhole()

	damage(".pulumi/history")
	advises("`devctl stack import FILE --force -s alpha`")
	if err := b.open(t, nil, anyway).Import(t.Context(), exported, true); err != nil {
		t.Fatal(err)
	}
	isWhole()
}
