package ops

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/price"
	"devctl/internal/engine"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/planfile"
	"devctl/stacks"
)

// Previewer compares a stack with its spec.
type Previewer struct {
	Spec   *stacks.Spec
	Engine Previewable
	// Deployment compares what the nodes run. It never fails.
	Deployment func(context.Context) Redeployment
	// Step runs the comparison as a step that users see.
	Step func(func() (engine.Summary, error)) error
	// Account opens the stack's cloud account, with the imported token if there is one. It is nil offline.
	Account func(ctx context.Context, token string) (driver.Account, error)
	Say     func(format string, args ...any)

	// Saved plans also depend on these.
	Project  string // its name
	Images   *images.Set
	Services Services
	Now      func() time.Time
}

// Previewable is a stack whose resources can be previewed, see engine.Stack.
type Previewable interface {
	Preview(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	// SecretValues returns all secrets of the stack.
	SecretValues(ctx context.Context) ([]string, error)
	// Basis reads the state for comparing it. keyOutput names the output that is the key for digests of secrets.
	Basis(ctx context.Context, keyOutput string) (engine.Basis, error)
}

// Preview is what an update would change.
type Preview struct {
	Events     []engine.Event
	Idle       bool // no resource changes
	Deployment Redeployment
	Secrets    []string // must not be shown

	// Only stacks on clouds have these.
	Price    *price.Estimate
	Refusals []string // why the account cannot take the update
	cloud    cloudaccount.Update

	Offline      bool
	Placeholders []string // they replace values that are not known offline
}

// Run returns the changes of the resources and of the deployment.
func (p Previewer) Run(ctx context.Context) (found Preview, err error) {
	err = p.Step(func() (summary engine.Summary, err error) {
		// While the engine works, read the secrets from the state and ask the controllers.
		all, ctx := errgroup.WithContext(ctx)
		all.Go(func() (err error) {
			found.Secrets, err = p.Engine.SecretValues(ctx)
			return err
		})
		all.Go(func() error {
			found.Deployment = p.Deployment(ctx)
			return nil
		})
		all.Go(func() (err error) {
			summary, err = p.resources(ctx, &found)
			return err
		})
		err = all.Wait()
		return summary, err
	})
	if err == nil {
		err = p.inspect(ctx, &found)
	}
	if err == nil && p.onCloud() {
		found.Price = found.cloud.Price(ctx)
	}
	return found, err
}

// resources adds the changes of the resources to a preview.
func (p Previewer) resources(ctx context.Context, found *Preview) (engine.Summary, error) {
	summary, err := p.Engine.Preview(ctx, func(e engine.Event) { found.Events = append(found.Events, e) })
	found.Idle = !summary.Changed()
	return summary, err
}

// Approval is how a user approves an update: with a saved plan, in advance, or with an answer. Changes that lose data must also be
// allowed by name.
type Approval struct {
	Saved     *planfile.File // or nil
	Confirmed bool           // in advance
	Allowed   []string       // see Losable
	// Shrinks allows the data nodes that the spec no longer has, and their disks. An update still refuses to delete a disk with volumes.
	Shrinks bool
	// Show shows the changes, and reports whether there may be any. Ask returns an error unless the user wants them.
	Show func(Preview) (changes bool, err error)
	Ask  func(context.Context) error
}

// Allows returns the allowed names, also those in the saved plan.
func (a Approval) Allows() []string {
	if a.Saved == nil {
		return a.Allowed
	}
	return slices.Concat(a.Allowed, a.Saved.AllowReplace)
}

// guard refuses losses that are not allowed.
func (a Approval) guard(spec *stacks.Spec, losses []Loss) error {
	allowed, staying := slices.Clip(a.Allows()), Losable(spec, nil)
	for _, l := range losses {
		node := strings.TrimPrefix(l.Name, api.DiskPrefix)
		if a.Shrinks && strings.HasPrefix(node, string(api.RoleData)) && !slices.Contains(staying, node) && !engine.IsExtra(node) {
			allowed = append(allowed, l.Name)
		}
	}
	return Guard(spec, losses, allowed)
}

// check returns the changes of the resources if they are approved.
func (a Approval) check(ctx context.Context, p Previewer, isNew bool) (found Preview, err error) {
	if a.Saved == nil && a.Confirmed {
		return a.checkConfirmed(ctx, p, isNew)
	}
	if found, err = p.Run(ctx); err != nil {
		return found, err
	}
	ask := false
	if a.Saved != nil {
		err = p.checkSaved(ctx, found, *a.Saved)
	} else {
		ask, err = a.Show(found)
	}
	if err = cmp.Or(err, a.guard(p.Spec, Losses(found.Events)), found.Deployment.Check(), found.CheckAccount()); err != nil || !ask {
		return found, err
	}
	return found, a.Ask(ctx)
}

// checkConfirmed is check for an update whose changes nobody sees. It only compares what it has to.
func (a Approval) checkConfirmed(ctx context.Context, p Previewer, isNew bool) (found Preview, err error) {
	if isNew && !p.onCloud() { // it cannot lose anything, and no account can refuse it
		return found, a.guard(p.Spec, nil)
	}
	if err := p.Step(func() (engine.Summary, error) { return p.resources(ctx, &found) }); err != nil {
		return found, err
	}
	if err := p.inspect(ctx, &found); err != nil {
		return found, err
	}
	losses := Losses(found.Events)
	if err := cmp.Or(a.guard(p.Spec, losses), found.CheckAccount()); err != nil || found.Idle || isNew {
		return found, err
	}
	found.Deployment = p.Deployment(ctx)
	return found, found.Deployment.checkConfirmed(p.Spec, losses)
}
