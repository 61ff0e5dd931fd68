package statestore

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/clouds/servers/shell"
)

// Lease is how long a server keeps a lock without a sign of life from its holder.
const Lease = time.Minute

// Holder says who has a lock.
type Holder struct {
	Who   string    `json:"who"` // user, machine and command
	Since time.Time `json:"since"`
	// Home identifies the holder's data folder. Its commands already exclude each other, so a lock with the same Home is
	// left from a connection that broke.
	Home string `json:"home"`
}

// BusyError means that another command has the lock.
type BusyError struct{ Holder }

func (e *BusyError) Error() string {
	if e.Who == "" { // it has not written its name yet
		return "another command"
	}
	return fmt.Sprintf("%s, since %s", e.Who, e.Since.Format(time.RFC3339))
}

// Locker takes the lock on servers. A process on each holds it, and ends with its connection or after the lease.
type Locker struct {
	Holder Holder
	Lease  time.Duration
	// Lost is called if another command has got the lock of a server after a connection broke.
	Lost func(*BusyError)
}

// Lock is held until Release.
type Lock struct {
	Servers []Server // that are locked
	Away    error    // why the others are not

	release context.CancelFunc
	keeping sync.WaitGroup
}

// Release returns when the servers that respond are free.
func (l *Lock) Release() {
	l.release()
	l.keeping.Wait()
}

// loserTimeout is how long the loser of a race may need to release its servers. It may wait for a dead one first.
const loserTimeout = 15 * time.Second

// Lock locks all servers that respond. Two commands exclude each other if each gets most of them.
// If another command has one of the locks, the error is a *BusyError.
func (l Locker) Lock(ctx context.Context, servers []Server) (*Lock, error) {
	sessions, failures := make([]*session, len(servers)), make([]error, len(servers))
	var asking sync.WaitGroup
	for n, s := range servers {
		asking.Go(func() { sessions[n], failures[n] = l.take(ctx, s) })
	}
	asking.Wait()

	holding, release := context.WithCancel(context.WithoutCancel(ctx))
	lock := &Lock{release: release}
	var refused error
	for n, s := range servers {
		held, err := sessions[n], failures[n]
		if isBusy(err) && refused == nil && len(lock.Servers) > 0 { // in a race, the holder of the first server wins
			held, err = l.open(ctx, s, min(loserTimeout, l.Lease))
		}
		switch {
		case err == nil:
			lock.Servers = append(lock.Servers, s)
			lock.keeping.Go(func() { l.keep(holding, s, held) })
		case isBusy(err):
			refused = cmp.Or(refused, err)
		default:
			lock.Away = errors.Join(lock.Away, fmt.Errorf("%s: %w", s.Name, err))
		}
	}
	if err := cmp.Or(ctx.Err(), refused); err != nil {
		lock.Release()
		return nil, err
	}
	return lock, nil
}

func isBusy(err error) bool { return errors.As(err, new(*BusyError)) }

// take waits only for a lock that this machine has left behind.
func (l Locker) take(ctx context.Context, s Server) (*session, error) {
	held, err := l.open(ctx, s, 0)
	if busy, is := errors.AsType[*BusyError](err); is && busy.Home == l.Holder.Home {
		return l.open(ctx, s, l.Lease+l.Lease/4)
	}
	return held, err
}

// keep takes the lock again whenever its connection breaks, and releases it when ctx ends.
func (l Locker) keep(ctx context.Context, s Server, held *session) {
	retry := backoff.Backoff{Min: time.Second, Max: 10 * time.Second}
	for {
		if held != nil {
			select {
			case <-ctx.Done():
			case <-held.ended:
				retry.Reset()
			}
			held.close()
		}
		if retry.Wait(ctx) != nil {
			return
		}
		var err error
		if held, err = l.take(ctx, s); isBusy(err) { // a command that is about to be refused has it for a moment
			held, err = l.open(ctx, s, min(loserTimeout, l.Lease))
		}
		if busy, is := errors.AsType[*BusyError](err); is {
			l.Lost(busy)
			return
		}
	}
}

// lockScript gets the file, the seconds to wait for it, those of the lease, and the holder. The last holder may have
// deleted the file that it has opened.
const lockScript = `umask 077
until
	exec 9>>"$1"
	if ! flock --wait "$2" 9; then echo "busy $(cat "$1" 2>/dev/null)"; exit; fi
	[ "$1" -ef /dev/fd/9 ]
do :; done
trap 'rm -f "$1"' EXIT
printf %s "$4" >"$1" || true
echo locked
while timeout "$3" sh -c 'read -r beat' 9<&-; do :; done`

// session is a connection that runs lockScript.
type session struct {
	beats *os.File // its input, which the kernel closes if this process is killed
	abort context.CancelFunc
	ended chan struct{}
}

// open starts a session, and returns it if it has the lock.
func (l Locker) open(ctx context.Context, s Server, wait time.Duration) (*session, error) {
	holder, err := json.Marshal(l.Holder)
	if err != nil {
		return nil, err
	}
	stdin, beats, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	running, abort := context.WithCancel(context.WithoutCancel(ctx))
	held := &session{beats: beats, abort: abort, ended: make(chan struct{})}
	answers, stdout := io.Pipe()
	defer answers.Close()
	go func() {
		defer close(held.ended)
		defer stdin.Close()
		argv := []string{"/bin/sh", "-euc", lockScript, "devctl", s.LockFile, seconds(wait), seconds(l.Lease), string(holder)}
		stdout.CloseWithError(s.Run(running, stdin, stdout, argv...))
	}()
	go held.beat(l.Lease / 12)

	asking, cancel := context.WithTimeoutCause(ctx, wait+requestTimeout, shell.ErrUnreachable)
	defer cancel()
	defer context.AfterFunc(asking, func() { stdout.CloseWithError(context.Cause(asking)) })()
	if err := readAnswer(answers); err != nil {
		abort()
		held.close()
		return nil, err
	}
	return held, nil
}

func readAnswer(r io.Reader) error {
	line, err := bufio.NewReader(r).ReadString('\n')
	if err != nil {
		return err
	}
	switch word, holder, _ := strings.Cut(strings.TrimSpace(line), " "); word {
	case "locked":
		return nil
	case "busy":
		busy := new(BusyError)
		_ = json.Unmarshal([]byte(holder), &busy.Holder) // see BusyError.Error
		return busy
	}
	return fmt.Errorf("lock the server: unknown answer %.100q", line)
}

func seconds(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) }

func (s *session) beat(every time.Duration) {
	for tick := time.Tick(every); ; <-tick {
		if _, err := s.beats.WriteString("\n"); err != nil {
			return
		}
	}
}

// closeTimeout is how long a server has to confirm a release. Otherwise the lease ends it.
const closeTimeout = 5 * time.Second

func (s *session) close() {
	_ = s.beats.Close()
	defer time.AfterFunc(closeTimeout, s.abort).Stop()
	<-s.ended
	s.abort()
}
