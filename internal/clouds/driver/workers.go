package driver

import (
	"context"

	"devctl/stacks"
)

// WorkerAccount is an Account in which commands replace the workers.
type WorkerAccount interface {
	// Workers returns the workers of a stack. saved are the resources in its state.
	Workers(spec *stacks.Spec, saved []Resource) (Workers, error)
}

// Workers are the machines of a stack's workers. The cloud does not replace outdated ones, because it cannot tell whether the new
// ones work.
type Workers interface {
	// List returns the machines that are not terminating.
	List(ctx context.Context) ([]Worker, error)
	// Grow asks for at least count machines. The new ones have the current template.
	Grow(ctx context.Context, count int) error
	// End deletes a machine.
	End(ctx context.Context, id string) error
	// Pooled reports whether the cloud keeps exactly the minimum number of current machines. Grow then does nothing, and all Old
	// machines are surplus.
	Pooled() bool
}

// Worker is the machine of a worker.
type Worker struct {
	ID  string
	Old bool // it was created from an earlier template
}

// FleetAccount is an Account with machines that the engine cannot look after. saved are the resources in the stack's state.
type FleetAccount interface {
	// Successors returns the machines that the controllers have created for lost ones, unless the state has them.
	Successors(ctx context.Context, saved []Resource) ([]Resource, error)
	// ReleaseWorkers deletes the pool of the workers, but not its machines. The next update creates another one.
	ReleaseWorkers(ctx context.Context, saved []Resource) error
	// RemoveWorkers stops the controllers from creating machines, deletes all workers, and waits until they are gone. It returns the
	// saved resources that the provider cannot delete if they no longer exist.
	RemoveWorkers(ctx context.Context, spec *stacks.Spec, saved []Resource) (stale []Resource, err error)
}
