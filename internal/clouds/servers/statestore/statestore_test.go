package statestore_test

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"devctl/internal/clouds/servers/shell"
	"devctl/internal/clouds/servers/statestore"
	"devctl/test/poll"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func runHere(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.WaitDelay = stdin, stdout, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd.Run()
}

// here returns a folder on this machine as a server of the stack prod.
func here(t *testing.T) statestore.Server {
	s := statestore.Server{Name: "main", Run: runHere, Dir: t.TempDir(), LockFile: filepath.Join(t.TempDir(), "lock")}
	must(t, os.WriteFile(filepath.Join(s.Dir, "owner"), []byte("STACK=prod\nSTACK_ID=id\n"), 0o600))
	return s
}

var away = statestore.Server{
	Name: "away", Run: func(context.Context, io.Reader, io.Writer, ...string) error { return shell.ErrUnreachable },
}

func read(t *testing.T, s statestore.Server) *statestore.Found {
	t.Helper()
	found := statestore.Read(t.Context(), []statestore.Server{s})[0]
	must(t, found.Err)
	return &found
}

func TestReplace(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), here(t)
	mine, late, cut := read(t, s), read(t, s), s
	if written, err := mine.Replace(ctx, "other", []byte("foreign")); written || err != nil {
		t.Errorf("on the server of another stack: %v, %v", written, err)
	}
	for _, text := range []string{"first", "second\nline"} {
		if written, err := mine.Replace(ctx, "id", []byte(text)); !written || err != nil {
			t.Fatalf("write %q: %v, %v", text, written, err)
		}
	}
	if _, err := late.Replace(ctx, "id", []byte("older")); !errors.Is(err, statestore.ErrChanged) {
		t.Errorf("over a file that it has not seen: %v", err)
	}
	cut.Run = func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
		return runHere(ctx, io.LimitReader(stdin, 3), stdout, argv...)
	}
	if _, err := read(t, cut).Replace(ctx, "id", []byte("partial")); err == nil {
		t.Error("it accepts a part of a file")
	}
	if found := read(t, s); found.Stack != "prod" || string(found.Data) != "second\nline" {
		t.Errorf("stack %q has %q", found.Stack, found.Data)
	}
	info, err := os.Stat(filepath.Join(s.Dir, "state"))
	must(t, err)
	if files, _ := os.ReadDir(s.Dir); len(files) != 2 || info.Mode().Perm() != 0o600 {
		t.Errorf("the folder has %v, and the file has mode %v", files, info.Mode())
	}

	s.Dir = filepath.Join(s.Dir, "missing")
	if found := read(t, s); found.Stack != "" || len(found.Data) > 0 {
		t.Errorf("a new server has %+v", found)
	}
}

func locker(who string) statestore.Locker {
	holder := statestore.Holder{Who: who, Home: who}
	return statestore.Locker{Holder: holder, Lease: statestore.Lease, Lost: func(*statestore.BusyError) {}}
}

func wantBusy(t *testing.T, servers []statestore.Server, by string) {
	t.Helper()
	lock, err := locker("other").Lock(t.Context(), servers)
	if err == nil {
		lock.Release()
	}
	if busy, is := errors.AsType[*statestore.BusyError](err); !is || busy.Who != by {
		t.Fatalf("got %v, want the lock of %s", err, by)
	}
}

func TestLockWhileAServerIsAway(t *testing.T) {
	t.Parallel()
	a, b, c := here(t), here(t), here(t)
	lock, err := locker("ann").Lock(t.Context(), []statestore.Server{away, b, c})
	must(t, err)
	if len(lock.Servers) != 2 || !errors.Is(lock.Away, shell.ErrUnreachable) {
		t.Errorf("it has %d servers, without %v", len(lock.Servers), lock.Away)
	}
	wantBusy(t, []statestore.Server{away, b, c}, "ann")
	back := locker("bob")
	back.Lease = time.Second // it has the first server, so it waits for the others
	if _, err := back.Lock(t.Context(), []statestore.Server{a, b, away}); !errors.As(err, new(*statestore.BusyError)) {
		t.Fatalf("with other servers: got %v", err)
	}
	lock.Release()

	lock, err = locker("bob").Lock(t.Context(), []statestore.Server{a, b, c})
	must(t, err)
	lock.Release()
	if _, err := os.Stat(b.LockFile); err == nil {
		t.Error("the lock's file stays")
	}
}

func TestOneWinsARace(t *testing.T) {
	t.Parallel()
	servers := []statestore.Server{here(t), here(t), here(t)}
	for range 5 {
		var racing sync.WaitGroup
		won := make(chan *statestore.Lock, 2)
		for _, who := range []string{"ann", "bob"} {
			racing.Go(func() {
				if lock, err := locker(who).Lock(t.Context(), servers); err == nil {
					won <- lock
				}
			})
		}
		racing.Wait()
		close(won)
		if len(won) != 1 {
			t.Errorf("%d have the lock", len(won))
		}
		for lock := range won {
			lock.Release()
		}
	}
}

// A machine that dies or sleeps closes no connection.
func TestLockOfASilentMachineEnds(t *testing.T) {
	t.Parallel()
	s := here(t)
	silent, keptOpen, err := os.Pipe()
	must(t, err)
	defer silent.Close()
	defer keptOpen.Close()
	var connections atomic.Int32
	awake := make(chan struct{})
	asleep := s
	asleep.Run = func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
		if connections.Add(1) > 1 {
			return runHere(ctx, stdin, stdout, argv...)
		}
		defer func() { <-awake }()
		return runHere(ctx, silent, stdout, argv...)
	}
	ann, lost := locker("ann"), make(chan *statestore.BusyError, 1)
	ann.Lease, ann.Lost = time.Second, func(by *statestore.BusyError) { lost <- by }
	first, err := ann.Lock(t.Context(), []statestore.Server{asleep})
	must(t, err)
	defer first.Release()

	var second *statestore.Lock
	poll.Until(t, "the lease has ended", func() (err error) {
		second, err = locker("bob").Lock(t.Context(), []statestore.Server{s})
		return err
	})
	defer second.Release()
	close(awake)
	if by := <-lost; by.Who != "bob" {
		t.Errorf("ann has lost the lock to %v", by)
	}
}

func TestLockOutlivesItsConnection(t *testing.T) {
	t.Parallel()
	s := here(t)
	cuts := make(chan context.CancelFunc, 10)
	fragile := s
	fragile.Run = func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
		ctx, cut := context.WithCancel(ctx)
		defer cut()
		cuts <- cut
		return runHere(ctx, stdin, stdout, argv...)
	}
	lock, err := locker("ann").Lock(t.Context(), []statestore.Server{fragile})
	must(t, err)
	defer lock.Release()
	must(t, os.Truncate(s.LockFile, 0))
	(<-cuts)()
	poll.Until(t, "it has the lock again", func() error {
		if holder, _ := os.ReadFile(s.LockFile); len(holder) == 0 {
			return errors.New("there is no holder")
		}
		return nil
	})
	wantBusy(t, []statestore.Server{s}, "ann")
}
