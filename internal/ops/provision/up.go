// Package provision previews, updates and destroys the resources of a stack with the engine. An update ends with a
// deployment.
package provision

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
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
	current, err := u.up.Previewer.Engine.Basis(ctx, stackstate.KeyOutput)
	if err != nil || reflect.DeepEqual(current.Resources, u.basis.Resources) {
		return err
	}
	err = fmt.Errorf("somebody else has changed stack %q since the preview, so no machine was changed", u.up.Previewer.Spec.Stack)
	return ops.WithNext(err, "get their changes of the spec; then %s shows what is left to do", "preview")
}

// Running is a stack after an update.
type Running struct {
	Outputs      *stacks.Outputs
	Status       api.Status
	Changed      bool
	Unsupervised error // why lost machines are not replaced
}

// Run updates the stack and waits until it is settled. The deployment needs no Stack and no Outputs.
func (u Update) Run(ctx context.Context, operate stackstate.Operate, d deploy.Deploy) (running Running, err error) {
	if err := u.cloud.Prepare(ctx); err != nil {
		return running, ops.WithNext(err, "check the permissions of your credentials; %s tries again", retryCommand(u.losses))
	}
	if err := u.evacuate(ctx, d); err != nil {
		return running, err
	}

	if u.idle {
		running.Outputs = u.upToDate(ctx)
	}
	if running.Outputs == nil {
		if err := u.checkState(ctx); err != nil {
			return running, err
		}
		if err := u.awaitTurn(ctx); err != nil {
			return running, err
		}
		if err := u.up.Leftovers.Prepare(ctx, u.events); err != nil {
			return running, ops.WithNext(err, "%s tries again", retryCommand(u.losses))
		}
		running.Changed, running.Outputs, err = u.provision(ctx, operate, d)
		if err != nil {
			return running, err
		}
	}

	// Do not start the supervisor earlier, because it would take processor time from the deployment. It only takes a
	// moment, and machines must heal even after an interrupt.
	supervisorErr := make(chan error, 1)
	startSupervisor := sync.OnceFunc(func() {
		go func() { supervisorErr <- u.up.Engine.Supervise(u.up.Hard) }()
	})

	deployed, err := u.deploy(ctx, d, &running, startSupervisor)
	running.Changed = running.Changed || deployed

	startSupervisor() // machines must heal even if services do not start
	running.Unsupervised = <-supervisorErr
	return running, err
}

// evacuate moves data off the nodes that the update removes.
func (u Update) evacuate(ctx context.Context, d deploy.Deploy) error {
	if err := u.removeShards(ctx, d); err != nil {
		return err
	}
	return u.makeWay(ctx, func(stack ops.Stack, _ *stacks.Outputs) error {
		if err := u.checkState(ctx); err != nil {
			return err
		}
		return drainData(ctx, stack, u.losses)
	})
}

// deploy runs the deployment on the updated machines, replaces a cloud's outdated workers, and waits for the databases.
// It sets running.Status.
func (u Update) deploy(ctx context.Context, d deploy.Deploy, running *Running, started func()) (changed bool, err error) {
	d.Stack, err = u.up.Last.Connect(running.Outputs)
	if err != nil {
		return false, err
	}
	defer d.Stack.API.Close()

	d.Outputs = running.Outputs
	d.Started = started
	d.Previewed = u.ran
	d.Shown = u.shown
	d.Whole = u.changesMachines() && len(d.Spec.Away) == 0

	workers, err := u.up.Leftovers.Workers(ctx)
	if err != nil {
		return false, err
	}
	run := d.Run
	if workers != nil {
		run = func(ctx context.Context) (api.Status, bool, error) { return u.deployAndRoll(ctx, d, workers) }
	}

	running.Status, changed, err = run(ctx)
	if ops.Refused(err, http.StatusConflict) && isLeftClosed(ctx, d, running.Changed) {
		d.Stack.Say("An interrupted destroy has stopped the services, so they start again.")
		if err := d.Stack.Reopen(ctx); err != nil {
			return false, fmt.Errorf("open stack %q again: %w", d.Spec.Stack, err)
		}
		running.Status, changed, err = run(ctx)
	}
	if err != nil {
		return changed, err
	}

	running.Status, err = u.awaitDatabases(ctx, d, running.Status)
	return changed, err
}

// isLeftClosed reports whether a destroy has closed the stack for its last backup, and no longer runs. On a cloud, only
// the engine's lock stops the destroy of another machine. So that is only certain after the engine has changed something.
func isLeftClosed(ctx context.Context, d deploy.Deploy, provisioned bool) bool {
	if d.Spec.Facts().Rented && !provisioned {
		return false
	}
	st, err := d.Stack.Status(ctx)
	return err == nil && len(st.Conditions.With(api.CodeStackClosed)) > 0
}

// deployAndRoll deploys before it replaces the workers: a roll needs a healthy stack, and the deployment may be the repair.
func (u Update) deployAndRoll(ctx context.Context, d deploy.Deploy, workers driver.Workers) (api.Status, bool, error) {
	roll := machines.WorkerRoll{
		Stack:   d.Stack,
		Spec:    d.Spec,
		Workers: workers,
		Config:  d.Outputs.Configs[api.RoleWorker],
		Timeout: u.up.WorkerTimeout,
	}
	if err := roll.Prepare(ctx); err != nil {
		return api.Status{}, false, err
	}

	_, deployed, err := d.Run(ctx)
	if err != nil {
		return api.Status{}, deployed, err
	}

	status, rolled, err := roll.Run(ctx)
	return status, deployed || rolled, err
}

// awaitDatabases waits for their primaries, and for the replicas and restarts that follow a change of machines.
func (u Update) awaitDatabases(ctx context.Context, d deploy.Deploy, status api.Status) (api.Status, error) {
	status, err := d.AwaitPrimaries(ctx, status)
	if err != nil || !d.Whole {
		return status, err
	}
	status, err = machines.AwaitReplicas(ctx, d.Stack, status, u.up.WorkerTimeout)
	if err != nil || u.isNew {
		return status, err
	}
	return d.AwaitServers(ctx, status)
}

// upToDate returns the outputs if they are the same as after the last update. Otherwise it returns nil.
func (u Update) upToDate(ctx context.Context) *stacks.Outputs {
	select {
	case current := <-u.up.Engine.Made():
		if last, err := u.up.Last.Outputs(ctx); err == nil && reflect.DeepEqual(current, last) {
			return last
		}
	default:
	}
	return nil
}

// provision creates or updates the machines, and returns the outputs.
func (u Update) provision(ctx context.Context, operate stackstate.Operate,
	d deploy.Deploy) (changed bool, out *stacks.Outputs, err error) {
	// While the engine runs, receive its outputs, and hand the deployment over as soon as a main node is being created.
	handOverCtx, stopHandOver := context.WithCancel(ctx)
	mainBegun := make(chan struct{})
	handOverDone := make(chan struct{})
	go func() {
		defer close(handOverDone)
		select {
		case out = <-u.up.Engine.Made():
		case <-handOverCtx.Done():
			return
		}
		select {
		case <-mainBegun:
			u.handOver(handOverCtx, d, out)
		case <-handOverCtx.Done():
		}
	}()

	noteMainBegun := sync.OnceFunc(func() { close(mainBegun) })
	update := func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		return u.op.ContinuedBy(retryCommand(u.losses))(ctx, func(e engine.Event) {
			if u.isNew && resources.BeginsMachine(e, api.RoleMain) {
				noteMainBegun()
			}
			each(e)
		})
	}
	summary, err := operate(ctx, update, "Bringing up stack "+d.Spec.Stack, "Brought up stack "+d.Spec.Stack)
	stopHandOver()
	<-handOverDone

	changed = summary.Changed()
	switch {
	case err != nil:
		return changed, out, err
	case ctx.Err() != nil:
		return changed, out, ops.WithNext(ctx.Err(), "%s continues where it stopped", retryCommand(u.losses))
	case out != nil:
		return changed, out, nil
	}

	out, err = u.up.Last.Outputs(ctx)
	if err == nil && out == nil {
		err = errors.New("the update has left no outputs")
	}
	return changed, out, ops.WithNext(err, "%s continues where it stopped", "up")
}

// retryCommand returns the command that continues an update. It must allow the same replacements again. What the update was to
// delete may be gone, and then its name is unknown.
func retryCommand(losses []guard.Loss) string {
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
	stack, err := u.up.Last.Connect(out)
	if err != nil {
		return
	}
	defer stack.API.Close()

	ctx, cancel := context.WithTimeout(ctx, d.Timeout) // a machine may need minutes to boot
	defer cancel()

	req := api.DeployRequest{Deployment: d.Spec.Deployment(d.Images.Deployed(), out), Secrets: out.Secrets}
	if d.Recovery != nil {
		req = d.Recovery.Waiting(req)
	}
	_, _ = stack.API.Deploy(ctx, req)
}

// changesMachines reports whether the update creates, changes or deletes machines.
func (u Update) changesMachines() bool {
	machines := []driver.Part{driver.PartLocalNodes, driver.PartMachine, driver.PartScalingGroup, driver.PartPool}
	return u.isNew || slices.ContainsFunc(u.events, func(e engine.Event) bool {
		return e.Op != "" && e.Op != engine.OpSame && slices.Contains(machines, resources.TypeOf(e.Type).Part)
	})
}
