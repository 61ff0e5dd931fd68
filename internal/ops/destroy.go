package ops

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"devctl/internal/backup"
)

// Destroy removes a stack.
type Destroy struct {
	Stack string
	// Resources destroys the resources in the stack's state, and Forget removes the state. Both are nil without a state.
	Resources, Forget func(context.Context) error
	// Local is set if the stack is or may be on this machine. Only then is the rest used.
	Local     bool
	Leftovers func(ctx context.Context, stack string) ([]string, error)
	Sweep     func(ctx context.Context, stack string) error // removes the leftovers
	Backups   Backups
	Say       func(format string, args ...any)
}

// Backups are a stack's backups on this machine. The stack may be deleted.
type Backups interface {
	// List returns them, the latest first.
	List(ctx context.Context, stack string) ([]backup.Info, error)
	// Remove deletes the place where they are stored.
	Remove(ctx context.Context, stack string) error
	// Where describes this place.
	Where(stack string) string
}

// Check returns an error if this machine's resources are out of reach. Destroy would then only remove the state.
func (x Destroy) Check(ctx context.Context) error {
	if !x.Local {
		return nil
	}
	if _, err := x.Leftovers(ctx, x.Stack); err != nil {
		return WithNext(fmt.Errorf("nothing was changed: %w", err), "%s", "doctor")
	}
	return nil
}

// Run returns whether there was anything to remove, and the backups, which it keeps. It can be repeated after an error.
func (x Destroy) Run(ctx context.Context) (found bool, kept []backup.Info, err error) {
	if x.Resources != nil {
		found = true
		err := x.Resources(ctx)
		if x.Local && errors.Is(err, syscall.ENOSPC) { // the engine needs some space, and the stack may have all of it
			if _, err = x.sweep(ctx); err == nil {
				err = x.Resources(ctx)
			}
		}
		if err != nil {
			return found, nil, err
		}
	}
	if x.Local {
		swept, err := x.sweep(ctx)
		if err != nil {
			return found, nil, WithNext(fmt.Errorf("remove what is left of stack %q: %w", x.Stack, err), "%s tries again", "destroy")
		}
		found = found || swept
	}
	if x.Forget != nil { // not earlier: without a state, nobody would look for the rest
		if err := x.Forget(ctx); err != nil {
			return found, nil, WithNext(err, "%s tries again", "destroy")
		}
	}
	if !x.Local {
		return found, nil, nil
	}
	kept, err = x.Backups.List(ctx, x.Stack)
	switch {
	case err != nil:
		err = WithNext(fmt.Errorf("the stack is destroyed, but backups may be in %s: %w", x.Backups.Where(x.Stack), err), "%s shows them", "backup list")
	case len(kept) == 0:
		err = x.Backups.Remove(ctx, x.Stack)
	}
	return found, kept, err
}

// sweep removes what is left of a stack after its state is empty. A killed run may have created resources that it could
// not save in the state. It reports whether there were any.
func (x Destroy) sweep(ctx context.Context) (found bool, err error) {
	left, err := x.Leftovers(ctx, x.Stack)
	if err != nil || len(left) == 0 {
		return false, err
	}
	x.Say("Removing resources of stack %s that are not in its state: %s.", x.Stack, strings.Join(named(left), ", "))
	if err := x.Sweep(ctx, x.Stack); err != nil {
		return true, err
	}
	if left, err = x.Leftovers(ctx, x.Stack); err == nil && len(left) > 0 {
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
