package session

import (
	"context"
	"time"

	"devctl/components"
	"devctl/images"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/host"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// System is the machine that devctl runs on.
type System interface {
	Getenv(name string) string
	// Environ returns all variables, as NAME=VALUE.
	Environ() []string
	Now() time.Time
	After(time.Duration) <-chan time.Time
	// Checks returns the checks of `devctl doctor`.
	Checks() []host.Check
}

// States reads and locks the stored states of stacks.
type States interface {
	// Hold locks a stack until release is called. Commands lock the stack before they read it, so it cannot change
	// before they act.
	Hold(stack, command string) (release func(), err error)
	// Read returns the outputs of a stack: engine.ErrNoStack when there is none, empty when it has no resources.
	Read(ctx context.Context, stack string) (map[string]engine.Output, error)
	Exists(stack string) bool
	// State opens the state of a stack. If moved is set, the state may be in another backend than the spec says.
	State(ctx context.Context, stack string, moved bool) (StateStore, error)
	List(ctx context.Context) ([]engine.StackInfo, error)
}

// Opener prepares stacks for a run of the engine.
type Opener interface {
	// Open prepares a stack for changes. Without a spec, the stack can only be destroyed. allowed are the names given
	// with --allow-replace. Machines that would otherwise be replaced all at once stay as they are.
	Open(ctx context.Context, stack string, spec *stacks.Spec, allowed []string) (Environment, error)
	// OpenToDestroy is Open without a spec. With forgetLost, the user's own servers that do not answer are skipped.
	OpenToDestroy(ctx context.Context, stack string, forgetLost bool) (Environment, error)
	// Renew is Open for an update that replaces the machine of this node, outdated or not. With "", it replaces none.
	Renew(ctx context.Context, spec *stacks.Spec, node string) (Environment, error)
	// Revive prepares a stack for replacing all of its main nodes, and nothing else. data returns the compressed
	// archive of a node's etcd folder.
	Revive(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (Environment, error)
	// Rotate prepares a stack for changes to the resources of one type, and nothing else.
	Rotate(ctx context.Context, spec *stacks.Spec, resourceType string) (Environment, error)
}

// Environment is one stack as the engine sees it.
type Environment interface {
	provision.Previewable
	provision.Updatable
	provision.Destroyable
	Refresh(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	Close()
}

// Clouds reaches the providers of stacks.
type Clouds interface {
	// Cloud is program.Cloud. Only package cli names it, because it links the providers' SDKs.
	Cloud(spec *stacks.Spec, set *images.Set, bin string, keep func(node string) bool) components.Cloud
	Driver(provider string) driver.Driver
	// Credentials checks this machine's credentials for the stack's cloud.
	Credentials(ctx context.Context, spec *stacks.Spec) error
	// CheckAccount refuses credentials of another account than the one that has the stack. Opener does so too.
	CheckAccount(ctx context.Context, spec *stacks.Spec) error
	// Account opens the account of the stack's cloud.
	Account(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	Slots(ctx context.Context, spec *stacks.Spec) (driver.Slots, error)
	// Sweeper returns the driver.Sweeper of a cloud that has one.
	Sweeper(cloud, token string) driver.Sweeper
	// BucketsWith opens buckets with these access keys.
	BucketsWith(driver.Keys) serviceimages.Buckets
}

// ImageSource finds the images and programs for nodes.
type ImageSource interface {
	// Images returns devctl's own images for the selected stack.
	Images() (*images.Set, error)
	// DeployImages is Images for a deployment, which sends no programs to nodes. It has no etcd, daemon or store.
	DeployImages() (*images.Set, error)
	// ImageDates returns when the images for the stack's machines were built. It lacks those that do not exist yet, and
	// all of a local stack.
	ImageDates(context.Context) map[string]time.Time
	// ImageStore opens this machine's store, with images for nodes of an architecture.
	ImageStore(architecture string) (serviceimages.Store, error)
}

// Connector reaches the nodes of a running stack.
type Connector interface {
	// Dial connects to the controllers.
	Dial(*stacks.Outputs) (Cluster, error)
	// Gateway lets this process reach a local stack. It returns nil for other stacks.
	Gateway(context.Context, *stacks.Outputs) (Gateway, error)
	// SSH runs a command on a cloud's machine.
	SSH(ctx context.Context, s remote.Session, argv []string) (exit int, err error)
	// AskProcessor returns what `uname -m` prints on one of the user's own servers.
	AskProcessor(ctx context.Context, target string) (string, error)
}
