package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/price"
	"devctl/internal/engine"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Previewer compares a stack with its spec.
type Previewer struct {
	Spec   *stacks.Spec
	Engine Previewable
	// Deployment compares what the nodes run. It never fails.
	Deployment func(context.Context) deploy.Redeployment
	// Step runs the comparison as a step that users see.
	Step func(func() (engine.Summary, error)) error
	// Account opens the stack's cloud account, with the imported token if there is one. It is nil offline.
	Account func(ctx context.Context, token string) (driver.Account, error)
	Say     func(format string, args ...any)
	// BackupDays is how long a new bucket keeps backups.
	BackupDays int

	// Saved plans also depend on these.
	Project  string // its name
	Images   *images.Set
	Services deploy.Services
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
	Deployment deploy.Redeployment
	Secrets    []string // must not be shown

	// Only stacks on clouds have these.
	Price    *price.Estimate
	Refusals []string // why the account cannot take the update
	// ForeignRules are firewall rules that are not in the state.
	ForeignRules []string
	cloud        cloudaccount.Update

	Offline      bool
	Placeholders []string // they replace values that are not known offline
}

// Run returns the changes of the resources and of the deployment.
func (p Previewer) Run(ctx context.Context) (preview Preview, err error) {
	err = p.Step(func() (summary engine.Summary, err error) {
		// While the engine works, read the secrets from the state and ask the controllers.
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() (err error) {
			preview.Secrets, err = p.Engine.SecretValues(ctx)
			return err
		})
		group.Go(func() error {
			preview.Deployment = p.Deployment(ctx)
			return nil
		})
		group.Go(func() (err error) {
			summary, err = p.resources(ctx, &preview)
			return err
		})
		err = group.Wait()
		return summary, err
	})
	if err != nil {
		return preview, err
	}

	if err := p.inspect(ctx, &preview); err != nil {
		return preview, err
	}
	if p.onCloud() {
		preview.Price = preview.cloud.Price(ctx)
		preview.ForeignRules = preview.cloud.ForeignRules(ctx)
	}
	return preview, nil
}

// resources adds the changes of the resources to a preview.
func (p Previewer) resources(ctx context.Context, preview *Preview) (engine.Summary, error) {
	summary, err := p.Engine.Preview(ctx, func(e engine.Event) { preview.Events = append(preview.Events, e) })
	preview.Idle = !summary.Changed()
	return summary, err
}

func (p Previewer) onCloud() bool { return clouds.Driver(p.Spec.Provider).Account != nil }

// inspect adds what a cloud's account says about the planned resources.
func (p Previewer) inspect(ctx context.Context, preview *Preview) error {
	if !p.onCloud() {
		return nil
	}

	basis, err := p.Engine.Basis(ctx, stackstate.KeyOutput)
	if err != nil {
		return err
	}

	state := stackstate.CloudIn(basis)
	preview.cloud = cloudaccount.Update{
		Project: p.Project,
		New:     basis.Key == "",
		Say:     p.Say,

		FleetToken: basis.Secrets[stacks.SecretNamespace+":"+facts.FleetToken],
		Change: driver.Change{
			Spec:    p.Spec,
			ID:      state.Id,
			Saved:   state.Resources,
			Planned: plannedResources(preview.Events),
			Workers: workersBefore(preview.Deployment, p.Spec.Nodes.Worker.Min),
		},
	}

	if p.Account != nil {
		if preview.cloud.Account, err = p.Account(ctx, state.Token(p.Spec.Provider)); err != nil {
			return err
		}
	}
	unusable := preview.cloud.PlanBuckets(ctx, p.BackupDays)
	if err := errors.Join(unusable, preview.cloud.Check(ctx)); err != nil {
		preview.Refusals = strings.Split(err.Error(), "\n")
	}
	return ctx.Err()
}

// Buckets returns the changes to the buckets that outlive the stack.
func (preview Preview) Buckets() []driver.Step { return preview.cloud.Buckets }

// CheckAccount returns the Refusals as an error.
func (preview Preview) CheckAccount() error {
	if len(preview.Refusals) == 0 {
		return nil
	}
	return fmt.Errorf("the cloud account cannot take this update, nothing was changed:\n  %s", strings.Join(preview.Refusals, "\n  "))
}

// plannedResources returns all resources that a stack has after an update.
func plannedResources(events []engine.Event) (all []driver.Resource) {
	staying := []engine.Op{engine.OpSame, engine.OpCreate, engine.OpUpdate, engine.OpReplace}
	for _, e := range events {
		if e.Kind == engine.KindPlanned && slices.Contains(staying, e.Op) && !driver.Has(all, e.Type, e.Name) {
			all = append(all, driver.Resource{Type: e.Type, Name: e.Name, Properties: e.New})
		}
	}
	return all
}

// workersBefore returns the least number of workers before the deployment, if it is known.
func workersBefore(r deploy.Redeployment, otherwise int) int {
	if n, err := strconv.Atoi(r.ValuesBefore["nodes.worker.min"]); err == nil {
		return n
	}
	if r.Running != nil && r.Running.Deployment != nil && r.Running.Deployment.Workers != nil {
		return r.Running.Deployment.Workers.Min
	}
	return otherwise
}
