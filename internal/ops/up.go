package ops

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/resources"
	"devctl/stacks"
)

// Up creates a stack, or updates it: first its machines, then what runs on them. The caller has locked the stack.
type Up struct {
	Engine    Updatable
	Previewer Previewer
	Leftovers Leftovers
	Last      Last
	Hard      context.Context // ends what continues after an interrupt
	// WorkerTimeout limits the replacement of each worker on a cloud.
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

// Operate runs an operation as a step that users see. title and done name the step while it runs and afterwards.
type Operate func(ctx context.Context, op Operation, title, done string) (engine.Summary, error)

// Last is a stack as its last update has left it.
type Last struct {
	Outputs func(context.Context) (*stacks.Outputs, error) // nil if it was never complete
	Connect func(*stacks.Outputs) (Stack, error)
}

// With calls use with the running stack. If the stack was never complete, it has nothing to protect, and use is not called.
func (l Last) With(ctx context.Context, use func(Stack, *stacks.Outputs) error) error {
	out, err := l.Outputs(ctx)
	if err != nil || out == nil {
		return err
	}
	s, err := l.Connect(out)
	if err != nil {
		return err
	}
	defer s.API.Close()
	return use(s, out)
}

// Update is an update that is approved and safe. Only Approve returns one.
type Update struct {
	up     Up
	op     Operation
	events []engine.Event // of the preview
	losses []Loss
	cloud  cloudaccount.Update // zero for a local stack
	basis  engine.Basis        // the state that the approval is for
	ran    *api.Assigned       // the deployment that the approval is for, if it is known
	isNew  bool                // the stack has no machines
	idle   bool                // the machines are as the spec says
}

// Approve checks that the changes are approved, and that the stack can do without what they remove. It changes no machine.
func (u Up) Approve(ctx context.Context, approval Approval) (update Update, err error) {
	update = Update{up: u, isNew: !u.Engine.Exists()} // a preview creates an empty stack
	if err := checkLoginProvider(ctx, u.Previewer.Spec); err != nil {
		return Update{}, err
	}
	if _, err := u.Leftovers.AdoptSuccessors(ctx); err != nil {
		return Update{}, err
	}
	if _, err := u.Leftovers.Adopt(ctx, false); err != nil {
		return Update{}, err
	}
	if update.basis, err = u.Previewer.Engine.Basis(ctx, KeyOutput); err != nil {
		return Update{}, err
	}
	found, err := approval.check(ctx, u.Previewer, update.isNew)
	if err != nil {
		return Update{}, err
	}
	if !update.isNew {
		if err := u.checkReach(ctx, found); err != nil {
			return Update{}, err
		}
	}
	op, strays, err := u.Leftovers.Sweeping(ctx, u.Engine.Up, func(strays []driver.Stray) error {
		return u.Last.With(ctx, func(s Stack, last *stacks.Outputs) error {
			node, _, _ := strings.Cut(strays[0].Title, " ")
			if len(strays) == 1 && s.SilentOnlyMain(ctx, last, node) {
				return nil
			}
			return s.CheckUnused(ctx, strays)
		})
	})
	if err != nil {
		return Update{}, err
	}
	update.op, update.losses, update.idle = op, Losses(found.Events), found.Idle && !strays
	update.events, update.ran, update.cloud = found.Events, found.Deployment.Running, found.cloud
	return update, update.makeWay(ctx, func(s Stack, last *stacks.Outputs) error {
		if len(update.losses) == 1 && s.SilentOnlyMain(ctx, last, update.losses[0].Name) {
			return nil
		}
		err := s.Spare(ctx, u.Previewer.Spec, last.Configs, update.losses)
		if errors.Is(err, errVolumesUnknown) {
			return u.checkNoData(ctx, err)
		}
		return err
	})
}

// checkNoData lets a local stack get a new network without its controllers, if its disks are empty. An interrupted update may have
// deleted the main nodes already. unknown is the error of the controllers.
func (u Up) checkNoData(ctx context.Context, unknown error) error {
	workers, err := u.WorkersWithData(ctx, u.Previewer.Spec.Stack)
	if err != nil {
		return WithNext(errors.Join(unknown, err), "%s checks this machine", "doctor")
	}
	if len(workers) == 0 {
		return nil
	}
	return WithNext(fmt.Errorf("%w\n  services or servers on request have data on %s", unknown, strings.Join(workers, ", ")),
		"change the spec back and repair the stack with %s, or delete it with its data: %s", "up", "destroy")
}

// makeWay calls a step that protects the other nodes from the losses.
func (u Update) makeWay(ctx context.Context, step func(Stack, *stacks.Outputs) error) error {
	if len(u.losses) == 0 {
		return nil // without reading the outputs
	}
	return u.up.Last.With(ctx, step)
}

// checkState refuses an update whose state has changed since its preview. The caller's lock does not stop other machines.
func (u Update) checkState(ctx context.Context) error {
	now, err := u.up.Previewer.Engine.Basis(ctx, KeyOutput)
	if err != nil || reflect.DeepEqual(now.Resources, u.basis.Resources) {
		return err
	}
	return WithNext(fmt.Errorf("somebody else has changed stack %q since the preview, so no machine was changed", u.up.Previewer.Spec.Stack),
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
func (u Update) Run(ctx context.Context, operate Operate, d Deploy) (now Running, err error) {
	if err := u.cloud.Prepare(ctx); err != nil {
		return now, WithNext(err, "check the permissions of your credentials; %s tries again", again(u.losses))
	}
	u.takeOver(ctx)
	if err := u.removeShards(ctx, d); err != nil {
		return now, err
	}
	if err := u.makeWay(ctx, func(s Stack, _ *stacks.Outputs) error {
		if err := u.checkState(ctx); err != nil {
			return err
		}
		return s.Drain(ctx, u.losses)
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
			return now, WithNext(err, "%s tries again", again(u.losses))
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

func (u Update) deploy(ctx context.Context, d Deploy, now *Running, started func()) (changed bool, err error) {
	if d.Stack, err = u.up.Last.Connect(now.Outputs); err != nil {
		return false, err
	}
	defer d.Stack.API.Close()
	d.Outputs, d.Started, d.previewed = now.Outputs, started, u.ran
	d.whole = u.changesMachines()
	workers, err := u.up.Leftovers.Workers(ctx)
	if err != nil {
		return false, err
	}
	if workers == nil {
		now.Status, changed, err = d.Run(ctx)
		return changed, err
	}
	// Deploy first: a roll needs a healthy stack, and the deployment may be the repair.
	roll := WorkerRoll{Stack: d.Stack, Spec: d.Spec, Workers: workers, Config: now.Outputs.Configs[api.RoleWorker], Timeout: u.up.WorkerTimeout}
	if err := roll.Prepare(ctx); err != nil {
		return false, err
	}
	_, deployed, err := d.Run(ctx)
	if err == nil {
		now.Status, changed, err = roll.Run(ctx)
	}
	return deployed || changed, err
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
func (u Update) provision(ctx context.Context, operate Operate, d Deploy) (changed bool, out *stacks.Outputs, err error) {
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
		summary, err := u.op(ctx, func(e engine.Event) {
			if u.isNew && resources.BeginsMachine(e, api.RoleMain) {
				begin()
			}
			each(e)
		})
		summary.Op = again(u.losses)
		return summary, err
	}, "Bringing up stack "+d.Spec.Stack, "Brought up stack "+d.Spec.Stack)
	stop()
	<-done
	if err == nil {
		err = WithNext(ctx.Err(), "%s continues where it stopped", again(u.losses))
	}
	if err == nil && out == nil {
		if out, err = u.up.Last.Outputs(ctx); err == nil && out == nil {
			err = errors.New("the update has left no outputs")
		}
		err = WithNext(err, "%s continues where it stopped", "up")
	}
	return summary.Changed(), out, err
}

// again returns the command that continues an update. It must allow the same replacements again. What the update was to
// delete may be gone, and then its name is unknown.
func again(losses []Loss) string {
	var names []string
	for _, l := range losses {
		if l.Action == engine.OpReplace {
			names = append(names, l.Name)
		}
	}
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
func (u Update) handOver(ctx context.Context, d Deploy, out *stacks.Outputs) {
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
