package orphans

import (
	"cmp"
	"context"

	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/stackstate"
)

// KeepTags notes in the spec which tags others have added to the stack's resources, so that an update leaves them.
// If the cloud does not answer, it only warns: the update may be a repair, and its plan shows the tags that would go.
func (l Finder) KeepTags(ctx context.Context) error {
	cloud, state, err := l.openAccount(ctx)
	keeper, keeps := cloud.(driver.TagKeeper)
	if err != nil || !keeps {
		return err
	}

	if err := keeper.KeepTags(ctx, l.Spec, state.Resources); err != nil {
		l.Say("warning: cannot look for tags that others have added: %v.", err)
	}
	return ctx.Err()
}

// ForeignRules describes the firewall rules that are not in the state.
func (l Finder) ForeignRules(ctx context.Context) ([]string, error) {
	cloud, state, err := l.openAccount(ctx)
	if err != nil {
		return nil, err
	}
	change := driver.Change{ID: state.Id, Saved: state.Resources}
	return cloudaccount.Update{Change: change, Account: cloud, Say: l.Say}.ForeignRules(ctx), nil
}

// RetainUndeletable makes destroy leave what the cloud would refuse to delete, and returns it.
func (l Finder) RetainUndeletable(ctx context.Context) (left []driver.Remnant, _ error) {
	cloud, state, err := l.openAccount(ctx)
	keeper, keeps := cloud.(driver.Keeper)
	if err != nil || !keeps {
		return nil, err
	}
	found, err := keeper.Undeletable(ctx, state.Resources)
	if err != nil || len(found) == 0 {
		return nil, err
	}

	var kept []engine.Existing
	for _, r := range found {
		kept = append(kept, engine.Existing{Type: r.Type, ID: r.ID})
		left = append(left, r.Remnant)
	}
	return left, l.State.Retain(ctx, kept)
}

// openAccount returns no account if the stack has no resources on a cloud.
func (l Finder) openAccount(ctx context.Context) (driver.Account, stackstate.Cloud, error) {
	if !l.inAccount() {
		return nil, stackstate.Cloud{}, nil
	}
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil || state.Id == "" {
		return nil, state, err
	}

	cloud, err := l.Account(ctx, l.Spec, cmp.Or(state.Token(l.Spec.Provider), l.Token))
	return cloud, state, err
}
