// Package provision previews, updates and destroys the resources of a stack with the engine. An update ends with a
// deployment.
package provision

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/kinds/maintenance/chaos"
	"devctl/internal/ops"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Up creates a stack, or updates it: first its machines, then what runs on them. The caller has locked the stack.
type Up struct {
	Engine    Updatable
	Previewer Previewer
	Leftovers orphans.Finder
	Last      ops.Last
	Hard      context.Context // ends what continues after an interrupt
	// WorkerTimeout limits the replacement of each worker on a cloud, and the wait for replicas on working main nodes.
	WorkerTimeout time.Duration
	// WorkersWithData returns the workers of a local stack whose disks have files in volumes. It needs no controller.
	WorkersWithData func(ctx context.Context, stack string) ([]string, error)
}

// Updatable is a stack whose resources can be updated, see engine.Stack.
type Updatable interface {
	Exists() bool
	Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	// Made sends the outputs of an update as soon as they are known, while the update still runs.
	Made() <-chan *stacks.Outputs
	// Supervise lets the stack replace lost machines by itself. Only local stacks need devctl for this.
	Supervise(ctx context.Context) error
}

// Update is an update that is approved and safe. Only Approve returns one.
type Update struct {
	up     Up
	op     stackstate.Operation
	events []engine.Event // of the preview
	losses []guard.Loss
	cloud  cloudaccount.Update // zero for a local stack
	basis  engine.Basis        // the state that the approval is for
	ran    *api.Assigned       // the deployment that the approval is for, if it is known
	shown  *deploy.Shown       // nil without a preview
	isNew  bool                // the stack has no machines
	idle   bool                // the machines are as the spec says
}

// makeWay calls a step that protects the other nodes from the losses.
func (u Update) makeWay(ctx context.Context, step func(ops.Stack, *stacks.Outputs) error) error {
	if len(u.losses) == 0 {
		return nil // without reading the outputs
	}
	return u.up.Last.With(ctx, step)
}

// checkState refuses an update whose state has changed since its preview. The caller's lock does not stop other machines.
func (u Update) checkState(ctx context.Context) error {
	now, err := u.up.Previewer.Engine.Basis(ctx, stackstate.KeyOutput)
	if err != nil || reflect.DeepEqual(now.Resources, u.basis.Resources) {
		return err
	}
	return ops.WithNext(fmt.Errorf("somebody else has changed stack %q since the preview, so no machine was changed", u.up.Previewer.Spec.Stack),
		"get their changes of the spec; then %s shows what is left to do", "preview")
}

// Running is a stack after an update.
type Running struct {
	Outputs      *stacks.Outputs
	Status       api.Status
	Changed      bool
	Unsupervised error // why lost machines are not replaced
}

// Run updates the stack and waits until it is settled. The deployment needs no Stack and no Outputs.
func (u Update) Run(ctx context.Context, operate stackstate.Operate, d deploy.Deploy) (now Running, err error) {
	if err := u.cloud.Prepare(ctx); err != nil {
		return now, ops.WithNext(err, "check the permissions of your credentials; %s tries again", again(u.losses))
	}
	u.takeOver(ctx)
	if err := u.removeShards(ctx, d); err != nil {
		return now, err
	}
	if err := u.makeWay(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		if err := u.checkState(ctx); err != nil {
			return err
		}
		return drainData(ctx, s, u.losses)
	}); err != nil {
		return now, err
	}
	if u.idle {
		now.Outputs = u.upToDate(ctx)
	}
	if now.Outputs == nil {
		if err := u.checkState(ctx); err != nil {
			return now, err
		}
		if err := u.up.Leftovers.Prepare(ctx, u.events); err != nil {
			return now, ops.WithNext(err, "%s tries again", again(u.losses))
		}
		if now.Changed, now.Outputs, err = u.provision(ctx, operate, d); err != nil {
			return now, err
		}
	}
	// Do not start the supervisor earlier, because it would take processor time from the deployment. It only takes a
	// moment, and machines must heal even after an interrupt.
	supervising := make(chan error, 1)
	supervise := sync.OnceFunc(func() { go func() { supervising <- u.up.Engine.Supervise(u.up.Hard) }() })
	deployed, err := u.deploy(ctx, d, &now, supervise)
	now.Changed = now.Changed || deployed
	supervise() // machines must heal even if services do not start
	now.Unsupervised = <-supervising
	return now, err
}

func (u Update) deploy(ctx context.Context, d deploy.Deploy, now *Running, started func()) (changed bool, err error) {
	if d.Stack, err = u.up.Last.Connect(now.Outputs); err != nil {
		return false, err
	}
	defer d.Stack.API.Close()
	d.Outputs, d.Started, d.Previewed = now.Outputs, started, u.ran
	d.Shown = u.shown
	d.Whole = u.changesMachines() && len(d.Spec.Away) == 0
	workers, err := u.up.Leftovers.Workers(ctx)
	if err != nil {
		return false, err
	}
	if workers == nil {
		now.Status, changed, err = d.Run(ctx)
		if err == nil {
			now.Status, err = u.awaitDatabases(ctx, d, now.Status)
		}
		return changed, err
	}
	// Deploy first: a roll needs a healthy stack, and the deployment may be the repair.
	roll := machines.WorkerRoll{Stack: d.Stack, Spec: d.Spec, Workers: workers, Config: now.Outputs.Configs[api.RoleWorker], Timeout: u.up.WorkerTimeout}
	if err := roll.Prepare(ctx); err != nil {
		return false, err
	}
	_, deployed, err := d.Run(ctx)
	if err == nil {
		now.Status, changed, err = roll.Run(ctx)
	}
	if err == nil {
		now.Status, err = u.awaitDatabases(ctx, d, now.Status)
	}
	return deployed || changed, err
}

// awaitDatabases waits for their primaries, and for the replicas and restarts that follow a change of machines.
func (u Update) awaitDatabases(ctx context.Context, d deploy.Deploy, st api.Status) (api.Status, error) {
	st, err := d.AwaitPrimaries(ctx, st)
	if err != nil || !d.Whole {
		return st, err
	}
	st, err = machines.AwaitReplicas(ctx, d.Stack, st, u.up.WorkerTimeout)
	if err != nil || u.isNew {
		return st, err
	}
	return d.AwaitServers(ctx, st)
}

// upToDate returns the outputs if they are the same as after the last update. Otherwise it returns nil.
func (u Update) upToDate(ctx context.Context) *stacks.Outputs {
	select {
	case now := <-u.up.Engine.Made():
		if last, err := u.up.Last.Outputs(ctx); err == nil && reflect.DeepEqual(now, last) {
			return last
		}
	default:
	}
	return nil
}

// provision creates or updates the machines, and returns the outputs.
func (u Update) provision(ctx context.Context, operate stackstate.Operate, d deploy.Deploy) (changed bool, out *stacks.Outputs, err error) {
	early, stop := context.WithCancel(ctx)
	begun, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		select {
		case out = <-u.up.Engine.Made():
		case <-early.Done():
			return
		}
		select {
		case <-begun:
			u.handOver(early, d, out)
		case <-early.Done():
		}
	}()
	begin := sync.OnceFunc(func() { close(begun) })
	summary, err := operate(ctx, func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		return u.op.ContinuedBy(again(u.losses))(ctx, func(e engine.Event) {
			if u.isNew && resources.BeginsMachine(e, api.RoleMain) {
				begin()
			}
			each(e)
		})
	}, "Bringing up stack "+d.Spec.Stack, "Brought up stack "+d.Spec.Stack)
	stop()
	<-done
	if err == nil {
		err = ops.WithNext(ctx.Err(), "%s continues where it stopped", again(u.losses))
	}
	if err == nil && out == nil {
		if out, err = u.up.Last.Outputs(ctx); err == nil && out == nil {
			err = errors.New("the update has left no outputs")
		}
		err = ops.WithNext(err, "%s continues where it stopped", "up")
	}
	return summary.Changed(), out, err
}

// again returns the command that continues an update. It must allow the same replacements again. What the update was to
// delete may be gone, and then its name is unknown.
func again(losses []guard.Loss) string {
	names := guard.Names(losses, func(l guard.Loss) bool { return l.Action == engine.OpReplace })
	if len(names) == 0 {
		return "up"
	}
	return "up --allow-replace " + strings.Join(names, ",")
}

// handOver sends a new stack's deployment to the first controller that answers. Services then start on each machine as
// it joins, while others still boot. The deploy stage repeats this and reports the errors. Do not start earlier: before
// the first main node exists, another machine may have its address.
//
// An existing stack is provisioned first, because some machines may need to be replaced before they can run the new
// deployment.
func (u Update) handOver(ctx context.Context, d deploy.Deploy, out *stacks.Outputs) {
	s, err := u.up.Last.Connect(out)
	if err != nil {
		return
	}
	defer s.API.Close()
	ctx, cancel := context.WithTimeout(ctx, d.Timeout) // a machine may need minutes to boot
	defer cancel()
	req := api.DeployRequest{Deployment: d.Spec.Deployment(d.Images.Deployed(), out), Secrets: out.Secrets}
	if d.Recovery != nil {
		req = d.Recovery.Waiting(req)
	}
	_, _ = s.API.Deploy(ctx, req)
}

// changesMachines reports whether the update creates, changes or deletes machines.
func (u Update) changesMachines() bool {
	machines := []driver.Part{driver.PartLocalNodes, driver.PartMachine, driver.PartScalingGroup, driver.PartPool}
	return u.isNew || slices.ContainsFunc(u.events, func(e engine.Event) bool {
		return e.Op != "" && e.Op != engine.OpSame && slices.Contains(machines, resources.TypeOf(e.Type).Part)
	})
}

// takeOver keeps the controllers from creating the machines that this update creates, and from raising alarms for those that it
// deletes. It only warns if they do not answer, because the update may be their repair.
func (u Update) takeOver(ctx context.Context) {
	spec := u.up.Previewer.Spec
	watched := spec.Settings[api.SettingMonitoring] != nil || spec.Settings[chaos.Setting] != nil
	var nodes []string
	for _, e := range u.events {
		changes := e.Op == engine.OpCreate || e.Op == engine.OpReplace || e.Op == engine.OpDelete && watched
		if changes && resources.TypeOf(e.Type).Part == driver.PartMachine {
			nodes = append(nodes, e.Name)
		}
	}
	if u.isNew || len(nodes) == 0 || !spec.ManagesMachines() && !watched {
		return
	}
	if err := u.up.Last.With(ctx, func(s ops.Stack, _ *stacks.Outputs) error { return machines.TakeOver(ctx, s, nodes) }); err != nil && ctx.Err() == nil {
		u.up.Leftovers.Say("Cannot tell the controllers to leave %s to this update: %v", strings.Join(nodes, ", "), err)
	}
}
