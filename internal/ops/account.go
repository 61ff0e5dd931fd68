package ops

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/cloudaccount"
)

func (p Previewer) onCloud() bool { return clouds.Driver(p.Spec.Provider).Account != nil }

// inspect adds what a cloud's account says about the planned resources.
func (p Previewer) inspect(ctx context.Context, found *Preview) error {
	if !p.onCloud() {
		return nil
	}
	basis, err := p.Engine.Basis(ctx, KeyOutput)
	if err != nil {
		return err
	}
	state := savedIn(basis)
	found.cloud = cloudaccount.Update{
		Project: p.Project, New: basis.Key == "", Say: p.Say,
		Change: driver.Change{
			Spec: p.Spec, ID: state.id, Saved: state.resources, Planned: plannedResources(found.Events),
			Workers: found.Deployment.workersBefore(p.Spec.Nodes.Worker.Min),
		},
	}
	if p.Account != nil {
		if found.cloud.Account, err = p.Account(ctx, state.token(p.Spec.Provider)); err != nil {
			return err
		}
	}
	if err := found.cloud.Check(ctx); err != nil {
		found.Refusals = strings.Split(err.Error(), "\n")
	}
	return ctx.Err()
}

// CheckAccount returns the Refusals as an error.
func (found Preview) CheckAccount() error {
	if len(found.Refusals) == 0 {
		return nil
	}
	return fmt.Errorf("the cloud account cannot take this update, nothing was changed:\n  %s", strings.Join(found.Refusals, "\n  "))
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
func (r Redeployment) workersBefore(otherwise int) int {
	if n, err := strconv.Atoi(r.ValuesBefore["nodes.worker.min"]); err == nil {
		return n
	}
	if r.Running != nil && r.Running.Deployment != nil && r.Running.Deployment.Workers != nil {
		return r.Running.Deployment.Workers.Min
	}
	return otherwise
}

// markBackups renews the note of whose backups a folder has, so that it stays as long as the last of them.
func (l Leftovers) markBackups(ctx context.Context) error {
	return withAccount(ctx, l, func(account driver.Account, _ []driver.Resource) error {
		cloudaccount.Update{Change: driver.Change{Spec: l.Spec}, Project: l.Project, Account: account, Say: l.Say}.MarkBackups(ctx)
		return nil
	})
}
