// Package session has what all commands share: streams, global flags, prompts, errors, and the way to a stack.
package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/components"
	"devctl/images"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/access"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/host"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/reach"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// Session is what commands work with: the streams, the global flags and functions for everything outside the process.
// Tests replace these functions. The real ones are in package cli.
type Session struct {
	Streams Streams
	Global  GlobalOptions
	Access  access.File              // of --access, set by bind
	Pull    bool                     // of --pull
	Verbose bool                     // of --verbose, in commands that deploy
	From    *serviceimages.Promotion // of --images-from
	Only    []string                 // the services that deploy names
	shown   *progress.Display        // the last one, or nil
	Program string                   // how devctl was called, for commands to paste
	Running string                   // the command, for example "devctl redis create"
	Hard    context.Context          // ends when devctl must stop at once, see interruptible

	Variables Variables // set by Bind

	Getenv  func(string) string
	Environ func() []string // all variables, as NAME=VALUE
	Now     func() time.Time
	After   func(time.Duration) <-chan time.Time

	// Cloud is program.Cloud. Only package cli names it, because it links the providers' SDKs.
	Cloud  func(spec *stacks.Spec, set *images.Set, bin string, keep func(node string) bool) components.Cloud
	Images func() (*images.Set, error)
	// DeployImages is Images for a deployment, which sends no programs to nodes. It has no etcd, daemon or store.
	DeployImages func() (*images.Set, error)
	// Driver returns the driver for the provider of a spec.
	Driver func(provider string) driver.Driver
	// Host is this machine, for commands that work without a spec.
	Host *driver.Host
	// Hold locks a stack until release is called. Commands lock the stack before they read it, so it cannot change
	// before they act.
	Hold func(stack, command string) (release func(), err error)
	// Open prepares a stack for changes. Without a spec, the stack can only be destroyed. allowed are the names given
	// with --allow-replace. Machines that would otherwise be replaced all at once stay as they are.
	Open func(ctx context.Context, stack string, spec *stacks.Spec, allowed []string) (Environment, error)
	// Renew is Open for an update that replaces the machine of this node, outdated or not. With "", it replaces none.
	Renew func(ctx context.Context, spec *stacks.Spec, node string) (Environment, error)
	// Revive prepares a stack for replacing all of its main nodes, and nothing else. data returns the compressed
	// archive of a node's etcd folder.
	Revive func(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (Environment, error)
	// Rotate prepares a stack for changes to the resources of one type, and nothing else.
	Rotate func(ctx context.Context, spec *stacks.Spec, resourceType string) (Environment, error)
	// Read returns the outputs of a stack: engine.ErrNoStack when there is none, empty when it has no resources.
	Read   func(ctx context.Context, stack string) (map[string]engine.Output, error)
	Exists func(stack string) bool // in the state
	// State opens the stored state of a stack. If moved is set, the state may be in another backend than the spec says.
	State      func(ctx context.Context, stack string, moved bool) (StateStore, error)
	List       func(ctx context.Context) ([]engine.StackInfo, error)
	Dial       func(*stacks.Outputs) (Cluster, error)
	Slots      func(ctx context.Context, spec *stacks.Spec) (driver.Slots, error)
	SSH        func(ctx context.Context, s remote.Session, argv []string) (exit int, err error) // on cloud machines
	ImageStore func(provider string) (serviceimages.Store, error)                               // of this machine, with images for the provider's nodes
	Newest     outdated.Releases                                                                // of what machines run
	// Buckets returns the client for the buckets in a region of a cloud.
	Buckets func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error)
	// BucketsWith returns Buckets for a stack with other access keys.
	BucketsWith func(driver.Keys) serviceimages.Buckets
	// Sweeper returns the driver.Sweeper of a cloud that has one.
	Sweeper func(cloud, token string) driver.Sweeper
	// Account opens the account of the stack's cloud.
	Account func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	// Credentials checks this machine's credentials for the stack's cloud.
	Credentials func(ctx context.Context, spec *stacks.Spec) error
	Checks      func() []host.Check
	Trust       host.Trust
	// Network leads to the hosts of a stack. If it is nil, commands do not visit them.
	Network reach.Network
	// Gateway lets this process reach a local stack. It returns nil for other stacks, and may itself be nil.
	Gateway func(context.Context, *stacks.Outputs) (Gateway, error)
	// ForgetLost lets destroy skip servers that do not answer.
	ForgetLost bool
	// PublishLater is set by commands that call PublishAll at their end, so that the gateway restarts only once.
	PublishLater bool
}

// Environment is one stack as the engine sees it.
type Environment interface {
	provision.Previewable
	provision.Updatable
	provision.Destroyable
	Refresh(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	Close()
}

// Spec loads the spec of the selected stack.
func (d *Session) Spec() (*stacks.Spec, error) {
	_, spec, err := d.Project()
	return spec, err
}

// Project loads the spec of the selected stack and its project.
func (d *Session) Project() (*stacks.Project, *stacks.Spec, error) {
	if d.Global.Access != "" {
		return nil, nil, fmt.Errorf("this needs the state of stack %q, and --access only gives access to its controllers", d.Global.Stack)
	}
	return d.Files()
}

// CheckedSpec returns the spec of a stack that is about to be created. Other stacks must leave room for its addresses. If they
// do not, it returns the spec and an error.
func (d *Session) CheckedSpec() (*stacks.Spec, error) {
	project, spec, err := d.Project()
	if err != nil {
		return nil, err
	}
	if overlaps := project.Overlaps(spec); len(overlaps) > 0 {
		return spec, &stacks.SpecError{Problems: overlaps, Next: "change one of the ranges; " + d.Command("config check") + " checks the stack again"}
	}
	return spec, nil
}

// Files is project for commands that do not need the stack's state.
func (d *Session) Files() (*stacks.Project, *stacks.Spec, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return nil, nil, err
	}
	spec, err := project.Load(d.Global.Stack)
	d.Unlock(spec)
	var missing *stacks.NotFoundError
	if errors.As(err, &missing) && d.Global.Selected != DefaultStack && d.Global.Stack == d.Global.Selected {
		err = ops.WithNext(err, "the stack was selected with `devctl stack select`; `devctl stack select NAME` selects another one")
	}
	return project, spec, err
}

// Outputs reads the outputs of a stack that is up.
func (d *Session) Outputs(ctx context.Context, stack string) (*stacks.Outputs, error) {
	values, err := d.Read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, ops.WithNext(fmt.Errorf("stack %q is not up", stack), d.Command("up"))
	}
	if err != nil {
		return nil, err
	}
	out, err := DecodeOutputs(values)
	return out, ops.WithNext(err, d.Command("up")+" continues where it stopped")
}

// ReadOutputs returns nil for a stack that is not up.
func ReadOutputs(ctx context.Context, d *Session, stack string) (*stacks.Outputs, error) {
	values, err := d.Read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return DecodeOutputs(values)
}

func DecodeOutputs(values map[string]engine.Output) (*stacks.Outputs, error) {
	plain := map[string]any{}
	for name, output := range values {
		plain[name] = output.Value
	}
	return stacks.DecodeOutputs(plain)
}

// Standing returns the spec and the outputs of the selected stack, which must be up.
func (d *Session) Standing(ctx context.Context) (*stacks.Spec, *stacks.Outputs, error) {
	spec, err := d.Spec()
	if err != nil {
		return nil, nil, err
	}
	out, err := d.Outputs(ctx, spec.Stack)
	return spec, out, err
}

// Services returns the stack's own services, for operations on them.
func (d *Session) Services() deploy.Services {
	return deploy.Services{
		Environ: d.Environ, Images: d.ImageStore, Bundles: d.Bundles, Project: d.projectFolder, Record: d.Record,
		Buckets: d.Buckets, Pull: d.Pull, From: d.From, Only: d.Only,
		Snapshots: func(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
			return d.Driver(spec.Provider).Snapshots(d.InSession(ctx), spec)
		},
	}
}

// projectFolder returns the absolute folder of the project. It is empty for the built-in one, and after an error.
func (d *Session) projectFolder() (folder string) {
	if project, err := stacks.FindProject(d.Global.Dir); err == nil {
		folder, _ = projectKey(project)
	}
	return folder
}

// WarnOfOtherProject warns if two folders use one state. That is right for two checkouts, and wrong for two projects.
func (d *Session) WarnOfOtherProject(stack string) {
	if other := d.Services().OtherProject(stack); other != "" {
		d.Warnf("stack %s was last deployed from %s, and this changes the same stack. For another one, use another stack name.", stack, other)
	}
}

// Command returns a devctl command to paste, for the same stack and project.
func (d *Session) Command(rest string) string {
	words := []string{d.Program}
	if d.Global.Access != "" {
		words = append(words, "--access", Quoted(d.Global.Access))
	} else if usual := cmp.Or(d.Global.Selected, DefaultStack); d.Global.Stack != "" && (d.Global.Stack != usual || cmp.Or(d.Getenv("DEVCTL_STACK"), usual) != usual) {
		words = append(words, "-s", Quoted(d.Global.Stack))
	}
	if d.Global.Dir != "" && d.Global.Dir != "." {
		words = append(words, "-C", Quoted(d.Global.Dir))
	}
	return strings.Join(append(words, rest), " ")
}

// Arguments returns the running command without the program, to run it again.
func (d *Session) Arguments() string {
	_, rest, _ := strings.Cut(d.Running, " ")
	return rest
}

// Quoted quotes a word for a shell, if needed.
func Quoted(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+=:@", r)
	}
	if strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Say prints a message to stderr, unless --quiet is set. If progress is shown, the message becomes part of it.
func (d *Session) Say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if d.Global.Quiet || d.shown != nil && d.shown.Print(progress.Info, text) {
		return
	}
	fmt.Fprintln(d.Streams.Err, text)
}

func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
