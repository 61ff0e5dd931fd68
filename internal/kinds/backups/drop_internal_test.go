package backups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// operation is a request, with the steps at which it can be disturbed.
type operation struct {
	start func(caller) error
	steps []api.DropStep
}

var (
	restoreCache = Replacement{DropSubject: cache, From: "earlier"}
	importCache  = Replacement{DropSubject: cache, NoBackup: true}

	saves = []api.DropStep{api.DropWaiting, api.DropClosing, api.DropSaving}

	operations = map[string]operation{
		"a backup":   {func(c caller) error { return c.post(api.PathBackup) }, []api.DropStep{"copying"}},
		"a deletion": {func(c caller) error { return c.deleteServer("") }, append(saves, api.DropDeleting)},
		"a destroy":  {func(c caller) error { return c.post(api.PathDrops + "?kind=stack") }, append(saves, "closed")},
		"a restore":  {func(c caller) error { return c.replace(restoreCache) }, append(saves, api.DropRestoring)},
		"a save":     {func(c caller) error { return c.startOnVolume(api.ActivitySave) }, saves},
		"an import without a backup": {
			func(c caller) error { return c.replace(importCache) },
			[]api.DropStep{api.DropClosing, api.DropRestoring},
		},
		"a move": {
			func(c caller) error { return c.startOnVolume(api.ActivityMove) },
			[]api.DropStep{api.DropPreparing, api.DropClosing, api.DropCopying, api.DropSwitching, "cleaning up"},
		},
		"a restore of other data": {start: func(c caller) error { return c.replace(Replacement{DropSubject: queue, From: "earlier"}) }},
		"a verification":          {start: func(c caller) error { return c.post(api.PathBackupVerify) }},
	}
)

// TestEachOperationSurvivesEachDisturbance disturbs each step of each operation in each way.
func TestEachOperationSurvivesEachDisturbance(t *testing.T) {
	t.Parallel()
	disturbances := []string{"a cancel", "its command dies", "its controller is cut off", "another leader"}
	for name := range operations {
		disturbances = append(disturbances, name)
	}

	for name, first := range operations {
		for _, step := range first.steps {
			for seed, disturbance := range slices.Sorted(slices.Values(disturbances)) {
				t.Run(fmt.Sprintf("%s/%s/%s", name, step, disturbance), func(t *testing.T) {
					t.Parallel()
					delay := time.Duration(rand.New(rand.NewPCG(uint64(seed), uint64(len(name)))).Int64N(int64(slowly)))
					synctest.Test(t, func(t *testing.T) { disturb(newWorld(t), first, step, delay, disturbance) })
				})
			}
		}
	}
}

func disturb(w *world, first operation, step api.DropStep, delay time.Duration, disturbance string) {
	w.must(w.caller().post(api.PathBackup))
	w.settle()
	time.Sleep(time.Millisecond) // between two passes of the leader

	command, kill := context.WithCancel(w.Context())
	defer kill()
	connected, cutOff := context.WithCancel(w.Context())
	defer cutOff()
	var requests sync.WaitGroup
	requests.Go(func() { _ = first.start(caller{w, command, w.controller(connected)}) })
	if step == api.DropWaiting { // which is short
		synctest.Wait()
	} else {
		w.await(step)
		time.Sleep(delay)
	}

	// A refusal is as good as a success.
	switch disturbance {
	case "a cancel":
		_ = w.caller().post(api.PathBackupCancel)
	case "its command dies":
		kill()
	case "its controller is cut off":
		cutOff()
	case "another leader":
		w.elect()
	default:
		_ = operations[disturbance].start(w.caller())
	}
	requests.Wait()
	w.settle()
	w.checkWrites()

	w.followConditions()
	w.checkWrites()
	w.checkOpen()
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// await waits until an operation is at a step.
func (w *world) await(step api.DropStep) {
	w.Helper()
	isAt := func(o api.Operation) bool { return o.Step == string(step) }
	for end := time.Now().Add(5 * time.Minute); !slices.ContainsFunc(w.status().Operations(), isAt); {
		if time.Sleep(50 * time.Millisecond); time.Now().After(end) {
			w.Fatalf("no operation has reached the step %s: %+v", step, w.status().Drops)
		}
	}
}

// followConditions runs the commands that the status names for what stays closed.
func (w *world) followConditions() {
	w.Helper()
	for _, c := range dropConditions(w.status().Drops) {
		switch {
		case strings.Contains(c.Next, "`devctl redis import cache SOURCE` finishes it"):
			w.must(w.caller().replace(Replacement{DropSubject: cache}))
		case strings.Contains(c.Next, "`devctl backup cancel` starts them again"):
			w.must(w.caller().post(api.PathBackupCancel))
		default:
			w.Errorf("no command ends this: %s", c)
		}
	}
	w.settle()
}

func inWorld(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newWorld(t)) })
}

func (w *world) refuses(err error, want string) {
	w.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		w.Errorf("got %v, want %q", err, want)
	}
}

func (w *world) firstOf(server api.DropSubject) (value string) {
	w.locking(func() { value = w.data[server]["first"] })
	return value
}

func TestASilentNodeStopsADeletion(t *testing.T) {
	inWorld(t, func(w *world) {
		setSilent := func(silent bool) { w.locking(func() { w.silent = silent }) }
		setSilent(true)
		w.refuses(w.caller().deleteServer(""), "worker-1 does not respond")

		setSilent(false)
		w.must(w.caller().deleteServer(""))
		setSilent(true)
		w.settle()
		w.refuses(errors.New(w.status().Drops[0].Problem), "stop its clients: worker-1 does not respond")
		w.checkOpen()

		w.must(w.caller().deleteServer("?backup=false"))
		if w.settle(); w.firstOf(cache) != "" {
			w.Error("the server stays after a deletion without a backup")
		}
	})
}

func TestNoDeletionWaitsForARecovery(t *testing.T) {
	inWorld(t, func(w *world) {
		now := w.now()
		now.Deployment.Backups.Recovering = "earlier"
		w.refuses(checkSavable(w.caller().Controller, now, api.Drop{DropSubject: cache}), "still waits for the data")
	})
}

func TestARestoreSavesWhatItReplaces(t *testing.T) {
	inWorld(t, func(w *world) {
		w.locking(func() { w.silent = true }) // it must not keep a user from repairing the stack
		var restore sync.WaitGroup
		restore.Go(func() {
			if err := w.caller().replace(restoreCache); err != nil {
				w.Error(err)
			}
		})
		w.await(api.DropRestoring)
		w.refuses(w.caller().deleteServer("?backup=false"), "the restore of Redis server cache has not ended")
		restore.Wait()

		b := w.status()
		saved, err := w.dir.Find(w.Context(), b.Drops[0].Backup)
		if err != nil || !saved.Replaced || b.Last != nil || w.firstOf(cache) == "old" {
			w.Errorf("the backup is %+v (%v), and the latest one is %+v", saved, err, b.Last)
		}
		w.checkOpen()
	})
}

func TestARestoreKeepsWhatItCannotSave(t *testing.T) {
	inWorld(t, func(w *world) {
		w.locking(func() { w.saveFail = errors.New("no space left") })
		w.refuses(w.caller().replace(restoreCache), "nothing was replaced, because Redis server cache cannot be backed up first")
		if w.settle(); w.firstOf(cache) != "old" {
			w.Error("it has replaced the keys")
		}
		w.checkOpen()
	})
}

func TestHalfReplacedDataStaysClosedUntilItIsBack(t *testing.T) {
	inWorld(t, func(w *world) {
		w.locking(func() { w.undoFail = errors.New("the bucket is away") })
		interrupted := w.caller()
		var stop context.CancelFunc
		interrupted.ctx, stop = context.WithTimeout(w.Context(), holdTime)
		defer stop()
		w.refuses(interrupted.replace(restoreCache), "has stopped")
		w.await(api.DropInterrupted)

		w.must(w.caller().post(api.PathBackup))
		w.settle()
		if b := w.status(); len(b.Missing()) != 1 || dropConditions(b.Drops)[0].Severity != api.SeverityDown {
			w.Errorf("the backup lacks %+v, and the conditions are %+v", b.Missing(), dropConditions(b.Drops))
		}

		w.must(w.caller().post(api.PathBackup))
		w.must(w.caller().post(api.PathBackupCancel)) // it only ends that backup
		w.locking(func() { w.undoFail = nil })
		if time.Sleep(holdTime); w.firstOf(cache) != "old" {
			w.Error("the keys are not back")
		}
		w.checkWrites()
		w.checkOpen()
	})
}

func TestFilesOfSeveralRequestsShareOneDrop(t *testing.T) {
	inWorld(t, func(w *world) {
		send := func(key string, continues, more bool) error {
			what := Replacement{DropSubject: cache, From: "earlier", Continues: continues, More: more}
			return Replace(w.Context(), w.caller().Controller, what, func(ctx context.Context) error {
				return w.work(ctx, func() { w.data[cache][key] = "new" })
			})
		}

		w.must(send("first", false, true))
		w.settle() // its command has died
		w.refuses(send("last", true, false), "has been interrupted")
		if w.firstOf(cache) != "old" {
			w.Error("the first file stays")
		}

		w.must(send("first", false, true))
		w.must(send("last", true, false))
		w.checkWrites()
		w.checkOpen()
	})
}

func TestADropOfTheLastReleaseEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		const stored = `{"drops": [
			{"kind": "redis", "name": "cache", "begun": "2000-01-01T00:00:00Z", "step": "saving"},
			{"kind": "redis", "name": "queue", "begun": "2000-01-01T00:00:00Z", "step": "restoring", "restore": true,
			 "replaced": true, "expires": "2000-01-01T00:01:00Z"}]}`
		w.must(w.caller().Store.Put(w.Context(), kind.Backups.String(), []byte(stored)))
		if got := w.status().Operations(); len(got) != 2 || got[0].Action != api.ActivityDeletion || got[1].Action != api.ActivityRestore {
			w.Errorf("the operations are %+v", got)
		}

		if w.settle(); w.firstOf(cache) != "" {
			w.Error("the deletion has not ended")
		}
		w.checkWrites()
		w.checkOpen()
	})
}
