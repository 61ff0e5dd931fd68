package provision

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/stackstate"
)

// Destroy removes a stack.
type Destroy struct {
	Stack  string
	Forget func(stack string) error // deletes this machine's record of the last deployment
	Host   *driver.Host             // nil unless the stack is or may be on this machine
	Say    func(format string, args ...any)
}

// Destroyable is a stack whose resources can be destroyed, see engine.Stack.
type Destroyable interface {
	stackstate.State
	Destroy(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	// Remove removes the state.
	Remove(ctx context.Context) error
}

// Destroyed says what is left of a stack.
type Destroyed struct {
	Found   bool          // there was something to remove
	Backups []backup.Info // on this machine
	// Archives is set if this machine has archives of its PostgreSQL servers.
	Archives bool
	// UsedTags are tags that other resources have. UncheckedTags may be such tags; users can delete them in Console.
	UsedTags, UncheckedTags []string
	Console                 string
	Unmarked                []string         // resources whose owner is not known
	Undeletable             []driver.Remnant // the cloud does not delete them
	// Unsearched is set if an interrupted update may have left resources on a cloud, and devctl could not look for them.
	Unsearched bool
}

// Check returns an error if this machine's resources are out of reach. Destroy would then only remove the state.
func (x Destroy) Check(ctx context.Context) error {
	if x.Host == nil {
		return nil
	}
	if _, err := x.Host.Leftovers(ctx, x.Stack); err != nil {
		return ops.WithNext(fmt.Errorf("nothing was changed: %w", err), "%s", "doctor")
	}
	return nil
}

// Run removes a stack that the caller has locked. It keeps the backups, and can be repeated after an error.
func (x Destroy) Run(ctx context.Context, state Destroyable, leftovers orphans.Finder,
	operate stackstate.Operate) (done Destroyed, err error) {
	exists := state.Exists()
	if exists {
		if done, err = x.resources(ctx, state, leftovers, operate); err != nil {
			return done, err
		}
	}
	if x.Host != nil {
		swept, err := x.sweep(ctx)
		if err != nil {
			return done, ops.WithNext(fmt.Errorf("remove what is left of stack %q: %w", x.Stack, err), "%s tries again", "destroy")
		}
		done.Found = done.Found || swept
	}

	if exists { // not earlier: without a state, nobody would look for the rest
		if err := state.Remove(ctx); err != nil {
			return done, ops.WithNext(err, "%s tries again", "destroy")
		}
	}
	if err := x.Forget(x.Stack); err != nil {
		return done, fmt.Errorf("delete the record of the last deployment of stack %q: %w", x.Stack, err)
	}
	if x.Host == nil {
		return done, nil
	}

	done.Backups, err = x.Host.Backups.List(ctx, x.Stack)
	if err == nil {
		done.Archives, err = x.hasArchives(ctx)
	}
	switch {
	case err != nil:
		err = fmt.Errorf("the stack is destroyed, but backups may be in %s: %w", x.Host.Backups.Where(x.Stack), err)
		err = ops.WithNext(err, "%s shows them", "backup list")
	case len(done.Backups) == 0 && !done.Archives:
		err = x.Host.Backups.Remove(ctx, x.Stack)
	}
	return done, err
}

// resources destroys the resources in the stack's state, and those on a cloud that are missing there.
func (x Destroy) resources(ctx context.Context, state Destroyable, leftovers orphans.Finder,
	operate stackstate.Operate) (done Destroyed, err error) {
	done.Found = true
	done.Unsearched = leftovers.Unsearchable(ctx)

	if err := leftovers.MarkBackups(ctx); err != nil {
		return done, err
	}
	if _, err := leftovers.AdoptSuccessors(ctx); err != nil {
		return done, err
	}
	if done.Unmarked, err = leftovers.Adopt(ctx, true); err != nil {
		return done, err
	}

	if err := leftovers.RemoveWorkers(ctx); err != nil {
		return done, ops.WithNext(err, "%s tries again", "destroy")
	}
	op, _, err := leftovers.Sweeping(ctx, state.Destroy, nil)
	if err != nil {
		return done, err
	}
	if done.Undeletable, err = leftovers.RetainUndeletable(ctx); err != nil {
		return done, ops.WithNext(err, "%s tries again", "destroy")
	}

	tags := leftovers.Tags(ctx)
	destroy := func() error {
		_, err := operate(ctx, op, "Destroying stack "+x.Stack, "Destroyed stack "+x.Stack)
		return err
	}
	err = destroy()
	if x.Host != nil && errors.Is(err, syscall.ENOSPC) { // the engine needs some space, and the stack may have all of it
		if _, err = x.sweep(ctx); err == nil {
			err = destroy()
		}
	}
	if err != nil {
		return done, err
	}

	done.Console = tags.Console
	done.UsedTags, done.UncheckedTags, err = tags.Remove(ctx)
	return done, err
}

// sweep removes what is left of a stack after its state is empty. A killed run may have created resources that it could
// not save in the state. It reports whether there were any.
func (x Destroy) sweep(ctx context.Context) (found bool, err error) {
	left, err := x.Host.Leftovers(ctx, x.Stack)
	if err != nil || len(left) == 0 {
		return false, err
	}
	x.Say("Removing resources of stack %s that are not in its state: %s.", x.Stack, strings.Join(named(left), ", "))
	if err := x.Host.Sweep(ctx, x.Stack); err != nil {
		return true, err
	}
	if left, err = x.Host.Leftovers(ctx, x.Stack); err == nil && len(left) > 0 {
		err = fmt.Errorf("these resources remain:\n  %s", strings.Join(left, "\n  "))
	}
	return true, err
}

// unnamedVolume matches a volume with a name from Docker.
var unnamedVolume = regexp.MustCompile(`^volume [0-9a-f]{64}$`)

// named counts the volumes that have no name, and returns the other leftovers as they are.
func named(left []string) []string {
	out := slices.DeleteFunc(slices.Clone(left), unnamedVolume.MatchString)
	if unnamed := len(left) - len(out); unnamed > 0 {
		out = append(out, fmt.Sprintf("unnamed volumes (%d)", unnamed))
	}
	return out
}

// hasArchives reports whether this machine has archives of a stack's PostgreSQL servers. They may be older than its first backup.
func (x Destroy) hasArchives(ctx context.Context) (bool, error) {
	if x.Host.ReadBackups == nil {
		return false, nil
	}
	all, err := x.Host.ReadBackups(x.Stack).Entries(ctx, "")
	return len(all) > 0, err
}
