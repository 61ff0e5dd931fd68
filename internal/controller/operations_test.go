package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/rdb"
	"devctl/internal/base/backoff"
	"devctl/test/poll"
)

// These keys lie between firstKey and lastKey, so that a restore writes the two in different batches.
const (
	fillers    = 12_000
	fillerSize = 40
)

// longOperation is a request, with the steps at which it waits for something.
type longOperation struct {
	name  string
	start func(*dataStack, context.Context, *api.Client) error
	steps []api.DropStep
}

var (
	savingSteps    = []api.DropStep{api.DropClosing, api.DropSaving, api.DropChecking}
	replacingSteps = append(slices.Clone(savingSteps), api.DropRestoring)

	longOperations = []longOperation{
		{"a backup", (*dataStack).backUp, []api.DropStep{api.DropCopying}},
		{"a destroy", (*dataStack).closeAll, savingSteps},
		{"an import", (*dataStack).importKeys, replacingSteps},
		{"a restore", (*dataStack).restoreFirst, replacingSteps},
	}
)

// TestOperationsSurviveDisturbances holds each operation at each step, and disturbs it in each way. With -short, a seed
// chooses two of these cases for each operation. The simulation in package backups has more operations, and always tries all cases.
func TestOperationsSurviveDisturbances(t *testing.T) {
	t.Parallel()
	disturbances := []string{"a cancel", "its command dies", "another leader", "two turns"}
	for _, other := range longOperations {
		disturbances = append(disturbances, other.name)
	}

	for seed, first := range longOperations {
		t.Run(first.name, func(t *testing.T) {
			t.Parallel()
			s := startDataStack(t)
			s.fill(t)

			cases := rand.New(rand.NewPCG(uint64(seed), 1)).Perm(len(first.steps) * len(disturbances))
			if testing.Short() {
				cases = cases[:2]
			}
			for _, number := range cases {
				step, disturbance := first.steps[number/len(disturbances)], disturbances[number%len(disturbances)]
				if !t.Run(fmt.Sprintf("%s/%s", step, disturbance), func(t *testing.T) { s.disturb(t, first, step, disturbance) }) {
					return
				}
			}
		})
	}
}

func (s *dataStack) disturb(t *testing.T, first longOperation, step api.DropStep, disturbance string) {
	value := fmt.Sprint("before ", t.Name())
	if err := s.data.MSet(t.Context(), firstKey, value, lastKey, value).Err(); err != nil {
		t.Fatal(err)
	}

	reached, resume := s.holdAt(step)
	defer resume()
	command, kill := context.WithCancel(t.Context())
	defer kill()
	var requests sync.WaitGroup
	cli := s.admin()
	requests.Go(func() { t.Logf("%s ends with %v", first.name, first.start(s, command, cli)) })
	poll.Until(t, "it reaches the step", reached)

	// A refusal is as good as a success.
	switch disturbance {
	case "a cancel":
		_, _ = cli.CancelBackup(t.Context())
	case "its command dies":
		kill()
	case "another leader":
		s.replaceLeader(resume)
		kill() // it only knows the old one
	case "two turns":
		s.askForTwoTurns(t)
	default:
		other := longOperations[slices.IndexFunc(longOperations, func(o longOperation) bool { return o.name == disturbance })]
		requests.Go(func() { t.Logf("then %s ends with %v", other.name, other.start(s, t.Context(), cli)) })
	}
	resume()
	requests.Wait()

	s.followConditions(t)
	s.awaitOpen(t)
	s.checkData(t)
}

// holdAt lets the first work wait that pauses at a step.
func (s *dataStack) holdAt(step api.DropStep) (reached func() error, resume func()) {
	held, resumed := make(chan struct{}), make(chan struct{})
	cli := s.admin()
	s.pause.Store(new(func() {
		st, _ := cli.Status(s.t.Context()) // without one, it lists nothing
		if slices.ContainsFunc(st.Backups.Operations(), func(o api.Operation) bool { return isAt(st, o, step) }) && s.pause.Swap(nil) != nil {
			close(held)
			<-resumed
		}
	}))

	reached = func() error {
		select {
		case <-held:
			return nil
		default:
			return errors.New("it has not paused")
		}
	}
	return reached, sync.OnceFunc(func() { close(resumed) })
}

// isAt knows that a backup shows its progress in place of a step.
func isAt(st api.Status, o api.Operation, step api.DropStep) bool {
	return o.Step == string(step) || step == api.DropCopying && st.Backups.Backup.Running()
}

// replaceLeader stops the leader while its work is held. It needs that work to end.
func (s *dataStack) replaceLeader(resume func()) {
	stop := s.stopLeader
	s.stopLeader = func() {
		go resume()
		stop()
	}
	s.elect()
}

func (s *dataStack) askForTwoTurns(t *testing.T) {
	var granted []string
	for _, node := range []string{"main-1", "main-2"} {
		cli := s.admin()
		cli.Caller = "holder of " + node
		if answer, err := cli.TakeTurn(t.Context(), api.TurnRequest{Nodes: []string{node}}); err == nil && answer.Granted {
			granted = append(granted, node)
		}
	}
	if len(granted) != 1 {
		t.Errorf("of two main nodes, these may go down: %q", granted)
	}

	for _, node := range granted {
		if err := s.admin().EndTurn(t.Context(), node); err != nil {
			t.Error(err)
		}
	}
}

// followConditions waits until all operations have ended. It opens a closed stack, as its condition advises.
func (s *dataStack) followConditions(t *testing.T) {
	cli := s.admin()
	eventuallyStatus(t, cli, func(st api.Status) error {
		at := slices.IndexFunc(st.Backups.Drops, func(d api.Drop) bool { return d.Closes() && !d.Running() })
		if at >= 0 && len(st.Conditions.With(api.CodeStackClosed)) > 0 {
			saved := s.keysIn(t, st.Backups.Drops[at].Backup)
			wantWrites(t, "the last backup", s.acknowledged.Load(), slices.Collect(maps.Keys(saved)))
			_, _ = cli.CancelBackup(t.Context()) // or the next round does
		}
		if len(st.Operations) > 0 || st.Backups.Restore.Running() || len(st.Backups.Missing()) > 0 { // a restore outlasts its drop
			return fmt.Errorf("these are left: %+v, and the backup lacks %+v", st.Operations, st.Backups.Missing())
		}
		return nil
	})
}

// checkData fails if a write is lost, or if the latest backups have half-replaced data.
func (s *dataStack) checkData(t *testing.T) {
	acknowledged := s.acknowledged.Load()
	wantWrites(t, "Redis", acknowledged, s.data.Keys(t.Context(), "key-*").Val())

	all, err := s.filledBackups()
	if err != nil {
		t.Fatal(err)
	}
	for _, info := range all[max(0, len(all)-3):] {
		if saved := s.keysIn(t, info.Name); saved[firstKey] != saved[lastKey] || len(saved) < fillers {
			t.Errorf("backup %s has %d keys, with %q and %q", info.Name, len(saved), saved[firstKey], saved[lastKey])
		}
	}
}

func wantWrites(t *testing.T, place string, acknowledged int64, keys []string) {
	slices.Sort(keys)
	for number := range acknowledged {
		if _, found := slices.BinarySearch(keys, clientKey(number)); !found {
			t.Fatalf("%s lacks %s", place, clientKey(number))
		}
	}
}

// keysIn returns the values in a backup, as Redis stores them.
func (s *dataStack) keysIn(t *testing.T, name string) map[string]string {
	t.Helper()
	key, _ := fetch[string](t, s.admin(), api.PathBackupKey)
	open, err := backup.CheckStored(t.Context(), s.store, name, backup.Cluster, backup.KeysIn(key))
	if err != nil {
		t.Fatal(err)
	}
	file, err := open(0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	values := map[string]string{}
	for reader := rdb.NewReader(file); ; {
		entry, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return values
		} else if err != nil {
			t.Fatal(err)
		}
		values[string(entry.Key)] = string(entry.Payload)
	}
}

// fill imports the first keys, and takes the backup that restores read.
func (s *dataStack) fill(t *testing.T) {
	cli := s.admin()
	if err := errors.Join(s.importKeys(t.Context(), cli), s.backUp(t.Context(), cli)); err != nil {
		t.Fatal(err)
	}
	s.followConditions(t)
}

func (s *dataStack) backUp(ctx context.Context, cli *api.Client) error {
	_, err := cli.Backup(ctx)
	return err
}

func (s *dataStack) closeAll(ctx context.Context, cli *api.Client) error {
	_, err := cli.Drop(ctx, api.DropRequest{DropSubject: api.WholeStack})
	return err
}

func (s *dataStack) restoreFirst(ctx context.Context, cli *api.Client) error {
	all, err := s.filledBackups()
	if err != nil {
		return err
	}
	_, err = cli.Restore(ctx, api.RestoreRequest{Backup: all[0].Name, Replace: true})
	return err
}

// filledBackups returns the backups since the first import, the oldest first.
func (s *dataStack) filledBackups() ([]backup.Info, error) {
	all, err := s.store.List()
	slices.SortFunc(all, func(a, b backup.Info) int { return a.Time.Compare(b.Time) })
	return all[slices.IndexFunc(all, func(info backup.Info) bool { return info.Keys() >= fillers }):], err
}

func (s *dataStack) importKeys(ctx context.Context, cli *api.Client) error {
	var file bytes.Buffer
	w := rdb.NewWriter(&file)
	err := w.Write(rdb.Entry{Key: []byte(firstKey), Payload: rdb.String("imported")})
	noise := rand.NewChaCha8([32]byte{})
	for i := range fillers {
		value := make([]byte, fillerSize) // it does not compress
		_, _ = noise.Read(value)
		err = errors.Join(err, w.Write(rdb.Entry{Key: fmt.Appendf(nil, "filler-%d", i), Payload: rdb.String(string(value))}))
	}
	if err := errors.Join(err, w.Write(rdb.Entry{Key: []byte(lastKey), Payload: rdb.String("imported")}), w.Close()); err != nil {
		return err
	}

	return cli.ImportRedis(ctx, "", func() (io.ReadCloser, error) {
		body, send := io.Pipe()
		go func() {
			for range backoff.Ticks(ctx, 100*time.Millisecond) { // the connection's buffers would take the whole file before its pause
				if drops, _ := cli.Drops(ctx); s.pause.Load() == nil || slices.ContainsFunc(drops, func(d api.Drop) bool { return d.Partial }) {
					break
				}
			}
			_, err := io.Copy(send, &pausingFile{ReadCloser: io.NopCloser(bytes.NewReader(file.Bytes())), stack: s})
			send.CloseWithError(err)
		}()
		return body, nil
	})
}
