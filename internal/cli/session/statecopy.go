package session

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/statecopy"
	"devctl/stacks"
)

// copiedSpec returns the spec of a stack whose servers keep a copy of its state, or nil. A bucket needs no copy.
func (s *Session) copiedSpec(stack string) *stacks.Spec {
	if s.StateServers == nil || s.Global.Access != "" {
		return nil
	}
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return nil // the code that needs a spec reports the error
	}
	spec, err := project.Load(stack)
	if err != nil || len(spec.Servers) == 0 || len(spec.ExampleValues()) > 0 {
		return nil
	}
	if backend := spec.State.Backend; backend != "" && !strings.HasPrefix(backend, "file://") {
		return nil
	}
	return spec
}

// StateCopies returns the copies of a stack's state on its servers, or nil if they keep none.
func (s *Session) StateCopies(ctx context.Context, stack string) (*statecopy.Copies, error) {
	spec := s.copiedSpec(stack)
	if spec == nil {
		return nil, nil
	}

	o, err := s.EngineOptions(engine.Options{Stack: stack})
	if err != nil {
		return nil, err
	}
	state, err := s.Engine(ctx, o)
	if err != nil {
		return nil, err
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return nil, err
	}

	return &statecopy.Copies{
		Project: o.Project, Stack: stack, Servers: s.StateServers(spec), State: state, Cipher: keys.Ciphers[0],
		BackupKeys:  backups.KeysOf(o.Home, stack),
		HistoryFile: filepath.Join(o.Home, "copies", o.Project, stack+".json"),
		Who:         s.caller(), Now: s.Now,
	}, nil
}

// Locker returns how this command locks servers. It stops the command if the lock is lost.
func (s *Session) Locker(copies *statecopy.Copies) statestore.Locker {
	machine, _ := os.Hostname() // a wrong guess only makes a command wait before it refuses
	holder := statestore.Holder{
		Who: copies.Who, Since: s.Now().UTC().Truncate(time.Second), Home: api.HashOf(machine + " " + copies.HistoryFile),
	}
	return statestore.Locker{Holder: holder, Lease: statestore.Lease, Lost: func(by *statestore.BusyError) {
		s.Warnf("the connection broke, and stack %s is now being changed by %s. Stopping.", copies.Stack, by)
		s.Interrupt()
	}}
}

// Hold locks a stack until release is called: on this machine, and on the servers that keep a copy of its state.
// It refuses a state that is older than their copy, and release updates that.
func (s *Session) Hold(stack, command string) (release func(), err error) {
	held, release, err := s.beginHold(stack, command, func(error) {})
	if err != nil {
		return nil, err
	}
	if err := held(); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// WhileHeld is Hold for work that can begin while the servers are being locked, which takes two logins. work calls held
// before it changes the stack. If the lock is refused, the context of work ends, and the result is that refusal.
func (s *Session) WhileHeld(ctx context.Context, stack, command string, work func(ctx context.Context, held func() error) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	held, release, err := s.beginHold(stack, command, cancel)
	if err != nil {
		return err
	}
	defer release()

	err = work(ctx, held)
	return cmp.Or(held(), err)
}

// beginHold locks a stack on this machine, and starts to lock its servers. held waits for that. refused is called as soon
// as it fails.
func (s *Session) beginHold(stack, command string, refused func(error)) (held func() error, release func(), err error) {
	releaseHere, err := s.States.Hold(stack, command)
	if err != nil {
		return nil, nil, err
	}

	copies, err := s.StateCopies(s.Hard, stack)
	if err != nil {
		releaseHere()
		return nil, nil, err
	}
	if copies == nil {
		return func() error { return nil }, releaseHere, nil
	}

	var servers *statecopy.Held
	var locking errgroup.Group
	locker := s.Locker(copies)
	locking.Go(func() (err error) {
		if servers, err = copies.Hold(s.Hard, locker); err != nil {
			refused(err)
		}
		return err
	})

	held = sync.OnceValue(func() error {
		if err := locking.Wait(); err != nil {
			return err
		}
		s.held = servers
		if servers.Unsure != nil && servers.HasState {
			s.Warnf("too few servers answer to lock stack %s, and to compare and copy its state: %s.", stack, oneLine(servers.Unsure))
		}
		return nil
	})
	return held, func() {
		s.releaseServers(stack)
		releaseHere()
	}, nil
}

// HoldSecrets is Hold for a change of imported secrets. These need no lock, unless the servers have a copy of them.
func (s *Session) HoldSecrets(stack string) (release func(), err error) {
	if s.copiedSpec(stack) == nil {
		return func() {}, nil
	}
	return s.Hold(stack, "secrets")
}

func (s *Session) releaseServers(stack string) {
	held := s.held
	if held == nil {
		return
	}
	s.held = nil
	defer held.Release()

	if err := held.Save(s.Hard); err != nil {
		s.Warnf("not all servers have the newest copy of the state: %s. %s copies it again.", oneLine(err), s.Command("up"))
	}
	if spec := s.copiedSpec(stack); held.WroteFirst() && spec != nil && UsesPassphrase(spec) {
		s.Say("The servers now keep an encrypted copy of the state. Another machine needs its passphrase: "+
			"store the output of `%s` in a password manager.", s.Command("stack passphrase"))
	}
}

// UsesPassphrase reports whether a passphrase encrypts the secrets of a stack.
func UsesPassphrase(spec *stacks.Spec) bool {
	return spec.State.Secrets == "" || spec.State.Secrets == "passphrase"
}

// saveCopy updates the servers' copy during a command, which may still run for long.
func (s *Session) saveCopy() {
	if s.held != nil {
		_ = s.held.Save(s.Hard) // the release tries again, and reports the error
	}
}

// CheckHeld refuses to change servers that did not answer when the command began, and so are not locked.
// spec is nil, or has the result of a survey.
func (s *Session) CheckHeld(spec *stacks.Spec) error {
	if spec == nil || s.held == nil || s.held.Unsure == nil || 2*len(spec.Away) >= len(spec.Servers) {
		return nil
	}
	return ops.WithNext(fmt.Errorf("lock stack %q, nothing was changed: %s", spec.Stack, oneLine(s.held.Unsure)),
		"the servers answer now: run the command again")
}

// CheckNewest refuses a state that is missing, or older than the servers' copy.
func (s *Session) CheckNewest(ctx context.Context, stack string) error {
	copies, err := s.StateCopies(ctx, stack)
	if copies == nil {
		return err
	}
	return copies.Check(ctx)
}

// CheckHasState refuses a stack that runs on its servers, if this machine does not have its state.
func (s *Session) CheckHasState(ctx context.Context, stack string) error {
	_, err := s.findRunning(ctx, stack)
	return err
}

func (s *Session) findRunning(ctx context.Context, stack string) (away, err error) {
	copies, _ := s.StateCopies(ctx, stack) // the command reports a state that it cannot open
	if copies == nil {
		return nil, nil
	}
	return copies.CheckPresent(ctx)
}

// NotUp returns the error for a stack without outputs. It asks the stack's servers whether it runs anyway.
func (s *Session) NotUp(ctx context.Context, stack string) error {
	away, err := s.findRunning(ctx, stack)
	switch {
	case err != nil:
		return err
	case away != nil:
		err = fmt.Errorf("this machine has no state of stack %q, and cannot ask its servers: %s", stack, oneLine(away))
		return ops.WithNext(err, "%s fetches the state of a running stack, %s creates a new one", statecopy.ImportCommand, "up")
	}

	next := s.Command("up")
	if s.HasOwnProgram() {
		next += "; if that has run, set devctl:state to Pulumi's backend and secrets provider"
	}
	return ops.WithNext(s.AdviseApp(fmt.Errorf("stack %q is not up", stack)), next)
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
