// Package guard finds the data that an update would lose, and refuses what is not allowed or would stop the stack.
package guard

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Losable returns the names that can be allowed: those in the spec, and those of the losses.
func Losable(spec *stacks.Spec, losses []Loss) []string {
	names := []string{LossNetwork}
	for _, id := range slices.Concat(spec.Group(api.RoleMain), spec.Slots(api.RoleData)) {
		names = append(names, id.Name)
		if id.Role == api.RoleData && spec.Nodes.Data.Disk > 0 {
			names = append(names, api.DiskPrefix+id.Name)
		}
	}
	for _, l := range losses {
		if !slices.Contains(names, l.Name) {
			names = append(names, l.Name)
		}
	}
	return names
}

// CheckAllowed refuses allowed names that are not Losable.
func CheckAllowed(spec *stacks.Spec, losses []Loss, allowed []string) error {
	known := Losable(spec, losses)
	for _, name := range allowed {
		switch {
		case slices.Contains(known, name):
		case strings.HasPrefix(name, string(api.RoleWorker)):
			return ops.Inputf("--allow-replace does not take %q: workers hold no data, and need no permission", name)
		default:
			return ops.Inputf("--allow-replace does not take %q: stack %q has no such node%s (use %s)", name, spec.Stack, suggest.Hint(name, known), strings.Join(known, ", "))
		}
	}
	return nil
}

// Check refuses an update with a loss that is not allowed. It also refuses allowed ones that would stop the stack.
func Check(spec *stacks.Spec, losses []Loss, allowed []string) error {
	if err := CheckAllowed(spec, losses, allowed); err != nil {
		return err
	}

	forbidden := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return slices.Contains(allowed, l.Name) })
	switch {
	case MovesBucket(losses):
		return ops.WithNext(errors.New("a stack cannot get another region or bucket, nothing was changed"),
			"change the spec back, or create another stack: %s and %s move the data", "backup save", "backup restore")
	case len(spec.Mains()) == 1 && losesEtcdDisk(losses):
		return errOnlyEtcd
	case len(forbidden) > 0:
		return notAllowed(forbidden, allowed)
	case NetworkGoes(losses):
		return nil
	}

	mainsLeft := len(spec.Mains())
	mainsDeleted := len(Deleted(losses, api.RoleMain))
	if mainsLeft == 1 && mainsDeleted > 0 {
		err := errors.New("a stack cannot go back to one main node, nothing was changed")
		return ops.WithNext(err, "set nodes.main.count to 3 or more")
	}
	if before := mainsLeft + mainsDeleted; mainsLeft <= before/2 {
		err := fmt.Errorf("removing %d of %d main nodes would break the etcd quorum, nothing was changed", mainsDeleted, before)
		return ops.WithNext(err, fmt.Sprintf("set nodes.main.count to %d first, and continue when the stack is healthy", (before/2+1)|1)) // the next odd number
	}

	together := Names(losses, func(l Loss) bool { return l.Together })
	if len(together) > 1 {
		err := fmt.Errorf("%s would be replaced at the same time, nothing was changed", strings.Join(together, ", "))
		return ops.WithNext(err, "%s replaces one, and the others are not changed yet", "up --allow-replace "+together[0])
	}
	return nil
}

var errOnlyEtcd = ops.WithNext(errors.New("main-1 has the only copy of etcd, so it cannot get another disk or zone; nothing was changed"),
	"set nodes.main.count to 3 and run %s first", "up")

func losesEtcdDisk(losses []Loss) bool {
	return !NetworkGoes(losses) && slices.ContainsFunc(losses, func(l Loss) bool { return l.Name == stacks.EtcdDisk })
}

// MovesBucket reports whether the stack would get another bucket or region. Such an update would fail halfway: many names can exist
// only once in an account, and the keys of machines only fit the old bucket.
func MovesBucket(losses []Loss) bool {
	return slices.ContainsFunc(losses, func(l Loss) bool { return l.Name == LossBucket && l.Action == engine.OpReplace })
}

// notAllowed says what would be lost and how to allow it.
func notAllowed(missing []Loss, allowed []string) error {
	text := "this would delete resources that cannot be restored, nothing was changed:"
	names := slices.Clone(allowed)
	for _, l := range missing {
		text += "\n  " + l.String()
		names = append(names, l.Name)
	}
	i := slices.IndexFunc(missing, func(l Loss) bool { return l.Together })
	if i >= 0 && !slices.Contains(names, LossNetwork) {
		return ops.WithNext(errors.New(text), "to allow this for one machine at a time: %s; the others are not changed yet", "up --allow-replace "+missing[i].Name)
	}
	return ops.WithNext(errors.New(text), "to allow this: %s", "up --allow-replace "+strings.Join(names, ","))
}
