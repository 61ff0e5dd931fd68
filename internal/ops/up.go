package ops

import (
	"context"
	"reflect"
	"sync"

	"devctl/internal/api"
	"devctl/stacks"
)

// Up creates a stack, or updates it: first its machines, then what runs on them.
type Up struct {
	// New is set for a stack without machines. Idle is set if the machines are as the spec says.
	New, Idle bool
	// Provision creates or updates the machines. It calls begun when it starts to create main nodes.
	Provision func(ctx context.Context, begun func()) (changed bool, err error)
	// Made sends the outputs as soon as they are known, while Provision still runs. Outputs reads those of the last update.
	Made    <-chan *stacks.Outputs
	Outputs func(context.Context) (*stacks.Outputs, error)
	Connect func(*stacks.Outputs) (Stack, error)
	Deploy  Deploy // without Stack and Outputs
	// Supervise lets the stack replace lost machines by itself. Only Hard cancels it.
	Supervise func(context.Context) error
	Hard      context.Context
}

// Running is a stack after an update.
type Running struct {
	Outputs      *stacks.Outputs
	Status       api.Status
	Changed      bool
	Unsupervised error // why lost machines are not replaced
}

// Run updates the stack and waits until it is settled.
func (u Up) Run(ctx context.Context) (now Running, err error) {
	if u.Idle {
		now.Outputs = u.upToDate(ctx)
	}
	if now.Outputs == nil {
		if now.Changed, now.Outputs, err = u.provision(ctx); err != nil {
			return now, err
		}
	}
	// Do not start the supervisor earlier, because it would take processor time from the deployment. It only takes a
	// moment, and machines must heal even after an interrupt.
	supervising := make(chan error, 1)
	supervise := sync.OnceFunc(func() { go func() { supervising <- u.Supervise(u.Hard) }() })
	deployed, err := u.deploy(ctx, &now, supervise)
	now.Changed = now.Changed || deployed
	supervise() // machines must heal even if services do not start
	now.Unsupervised = <-supervising
	return now, err
}

func (u Up) deploy(ctx context.Context, now *Running, started func()) (changed bool, err error) {
	d := u.Deploy
	if d.Stack, err = u.Connect(now.Outputs); err != nil {
		return false, err
	}
	defer d.Stack.API.Close()
	d.Outputs, d.Started = now.Outputs, started
	now.Status, changed, err = d.Run(ctx)
	return changed, err
}

// upToDate returns the outputs if they are the same as after the last update. Otherwise it returns nil.
func (u Up) upToDate(ctx context.Context) *stacks.Outputs {
	select {
	case now := <-u.Made:
		if last, err := u.Outputs(ctx); err == nil && reflect.DeepEqual(now, last) {
			return last
		}
	default:
	}
	return nil
}

// provision creates or updates the machines, and returns the outputs.
func (u Up) provision(ctx context.Context) (changed bool, out *stacks.Outputs, err error) {
	early, stop := context.WithCancel(ctx)
	begun, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		select {
		case out = <-u.Made:
		case <-early.Done():
			return
		}
		select {
		case <-begun:
			u.handOver(early, out)
		case <-early.Done():
		}
	}()
	changed, err = u.Provision(ctx, sync.OnceFunc(func() {
		if u.New {
			close(begun)
		}
	}))
	stop()
	<-done
	if err == nil && out == nil {
		out, err = u.Outputs(ctx)
	}
	return changed, out, err
}

// handOver sends a new stack's deployment to the first controller that answers. Services then start on each machine as
// it joins, while others still boot. The deploy stage repeats this and reports the errors. Do not start earlier: before
// the first main node exists, another machine may have its address.
//
// An existing stack is provisioned first, because some machines may need to be replaced before they can run the new
// deployment.
func (u Up) handOver(ctx context.Context, out *stacks.Outputs) {
	s, err := u.Connect(out)
	if err != nil {
		return
	}
	defer s.API.Close()
	ctx, cancel := context.WithTimeout(ctx, u.Deploy.Timeout) // a machine may need minutes to boot
	defer cancel()
	_, _ = s.API.Deploy(ctx, api.DeployRequest{Deployment: u.Deploy.Spec.Deployment(u.Deploy.Images.Deployed(), out), Secrets: out.Secrets})
}
