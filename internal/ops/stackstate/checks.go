package stackstate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/engine"
	"devctl/internal/ops"
)

// Saved is what the engine has stored about a stack, see engine.Stack.
type Saved interface {
	Exists() bool
	Resources(ctx context.Context) ([]engine.Resource, error)
	// CheckState counts the resources in an exported state.
	CheckState(data []byte) (resources int, err error)
	// IsNewer reports whether the stack has changed since a state was exported.
	IsNewer(ctx context.Context, data []byte) (bool, error)
}

// CheckEmpty refuses to remove a stack that still has resources in its state or on this machine. leftovers finds the latter. It is nil
// for a stack on a cloud. The errors name commands for this stack.
func CheckEmpty(ctx context.Context, stack string, state Saved, leftovers func(context.Context, string) ([]string, error)) error {
	if state.Exists() {
		known, err := state.Resources(ctx)
		if err != nil {
			return err
		}
		if len(known) > 0 {
			return ops.WithNext(fmt.Errorf("stack %q has %s, nothing was removed", stack, ops.Count(len(known), "resource", "resources")), "%s removes them", "destroy")
		}
	}
	if leftovers == nil {
		return nil
	}
	left, err := leftovers(ctx, stack)
	if err != nil {
		return ops.WithNext(fmt.Errorf("look for resources of stack %q on this machine, nothing was removed: %w", stack, err), "%s", "doctor")
	}
	if len(left) > 0 {
		return ops.WithNext(fmt.Errorf("stack %s still has %s, nothing was removed", stack, CountLeftovers(left)), "%s removes them", "destroy")
	}
	return nil
}

// CheckImport refuses an exported state that would make the stack forget resources or changes, unless force is set. It returns the number of
// resources in it. foreign is set if it is the state of another stack.
func CheckImport(ctx context.Context, stack string, state Saved, data []byte, force bool) (count int, foreign *engine.ForeignStateError, err error) {
	count, err = state.CheckState(data)
	foreign, _ = errors.AsType[*engine.ForeignStateError](err)
	switch {
	case foreign != nil && force:
		return count, foreign, nil
	case foreign != nil:
		return 0, nil, ops.WithNext(fmt.Errorf("import into stack %q: %w; nothing was changed", stack, err), "choose the stack with -s, or use --force to import it anyway")
	case err != nil:
		return 0, nil, fmt.Errorf("import into stack %q: %w; nothing was changed", stack, err)
	case force:
		return count, nil, nil
	case count > 0:
		newer, err := state.IsNewer(ctx, data)
		err = ops.WithNext(err, "--force replaces the state without reading it")
		if newer {
			err = ops.WithNext(fmt.Errorf("import into stack %q: its state has changed since this one was exported; nothing was changed", stack),
				"%s saves the newer state; then --force replaces it", "stack export FILE")
		}
		return count, nil, err
	}
	known, err := state.Resources(ctx)
	if err != nil && !errors.Is(err, engine.ErrNoStack) {
		return 0, nil, err
	}
	if len(known) > 0 {
		return 0, nil, ops.WithNext(fmt.Errorf("import into stack %q: the new state has no resources, but the current one has %d; nothing was changed", stack, len(known)),
			"%s removes the resources, --force only removes them from the state", "destroy")
	}
	return 0, nil, nil
}

// CountLeftovers counts leftovers, each a kind and a name: "8 containers, 1 network".
func CountLeftovers(leftovers []string) string {
	number := map[string]int{}
	for _, left := range leftovers {
		kind, _, _ := strings.Cut(left, " ")
		number[kind]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(number)) {
		parts = append(parts, ops.Count(number[kind], kind, kind+"s"))
	}
	return strings.Join(parts, ", ")
}
