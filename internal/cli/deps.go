package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

// deps is what commands work with: the streams, the global flags and functions for everything outside the process.
// Tests replace these functions. The real ones are in wire.go.
type deps struct {
	streams Streams
	global  globalOptions
	access  ops.AccessFile    // of --access, set by bind
	pull    bool              // of --pull
	shown   *progress.Display // the last one, or nil
	program string            // how devctl was called, for commands to paste
	running string            // the command, for example "devctl redis create"
	hard    context.Context   // ends when devctl must stop at once, see interruptible

	getenv  func(string) string
	environ func() []string // all variables, as NAME=VALUE
	now     func() time.Time
	after   func(time.Duration) <-chan time.Time

	images func() (*images.Set, error)
	// artifacts builds what local nodes need from a set of images, unless it exists.
	artifacts func(ctx context.Context, set *images.Set, log func(string)) error
	// hold locks a stack until release is called. Commands lock the stack before they read it, so it cannot change
	// before they act.
	hold func(stack, command string) (release func(), err error)
	// open prepares a stack for changes. Without a spec, the stack can only be destroyed. allowed are the names given
	// with --allow-replace. Machines that would otherwise be replaced all at once stay as they are.
	open func(ctx context.Context, stack string, spec *stacks.Spec, allowed []string) (environment, error)
	// revive prepares a stack for replacing all of its main nodes, and nothing else. data returns the compressed
	// archive of a node's etcd folder.
	revive func(ctx context.Context, spec *stacks.Spec, data ops.EtcdData) (environment, error)
	// rotate prepares a stack for changes to the resources of one type, and nothing else.
	rotate    func(ctx context.Context, spec *stacks.Spec, resourceType string) (environment, error)
	snapshots ops.LocalSnapshots
	backups   ops.Backups
	// read returns the outputs of a stack: engine.ErrNoStack when there is none, empty when it has no resources.
	read   func(ctx context.Context, stack string) (map[string]engine.Output, error)
	exists func(stack string) bool // in the state
	// state opens the stored state of a stack. If moved is set, the state may be in another backend than the spec says.
	state      func(ctx context.Context, stack string, moved bool) (stateStore, error)
	list       func(ctx context.Context) ([]engine.StackInfo, error)
	dial       func(*stacks.Outputs) (cluster, error)
	slots      func(ctx context.Context, spec *stacks.Spec) (driver.Slots, error)
	exec       func(ctx context.Context, stack, node string, o localcloud.ExecOptions) (exit int, err error)
	ssh        func(ctx context.Context, s remote.Session, argv []string) (exit int, err error) // on cloud machines
	preflight  func(ctx context.Context, args localcloud.PreflightArgs) []error
	imageStore func(provider string) (ops.ImageStore, error) // of this machine, with images for the provider's nodes
	newest     ops.Releases                                  // of what machines run
	// buckets returns the client for the buckets in a region of a cloud.
	buckets func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error)
	// sweeper returns the driver.Sweeper of a cloud that has one.
	sweeper func(cloud, token string) driver.Sweeper
	// account opens the account of the stack's cloud.
	account func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	// credentials checks this machine's credentials for the stack's cloud.
	credentials func(ctx context.Context, spec *stacks.Spec) error
	leftovers   func(ctx context.Context, stack string) ([]string, error) // on this machine
	sweep       func(ctx context.Context, stack string) error             // removes the leftovers
	withData    func(ctx context.Context, stack string) ([]string, error) // see ops.Up.WorkersWithData
	purge       func(ctx context.Context) error
	// supervised returns nil if the stack's groups keep their size automatically.
	supervised func(ctx context.Context, stack string) error
	checks     func() []host.Check
}

// environment is one stack as the engine sees it.
type environment interface {
	ops.Previewable
	ops.Updatable
	ops.Destroyable
	Refresh(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	Close()
}

// cluster is the part of the controllers' API that the commands use.
type cluster interface {
	ops.Controllers
	Mark(ctx context.Context, req api.MarkRequest) error
	Logs(ctx context.Context, req api.LogsRequest, w io.Writer) error
	Access(ctx context.Context) ([]api.Access, error)
	Revoke(ctx context.Context, name string, renew bool) error
	Health(ctx context.Context) (api.Health, error)
}

// spec loads the spec of the selected stack.
func (d *deps) spec() (*stacks.Spec, error) {
	_, spec, err := d.project()
	return spec, err
}

// project loads the spec of the selected stack and its project.
func (d *deps) project() (*stacks.Project, *stacks.Spec, error) {
	if d.global.access != "" {
		return nil, nil, fmt.Errorf("this needs the state of stack %q, and --access only gives access to its controllers", d.global.stack)
	}
	return d.files()
}

// checkedSpec returns the spec of a stack that is about to be created. Other stacks must leave room for its addresses. If they
// do not, it returns the spec and an error.
func (d *deps) checkedSpec() (*stacks.Spec, error) {
	project, spec, err := d.project()
	if err != nil {
		return nil, err
	}
	if overlaps := project.Overlaps(spec); len(overlaps) > 0 {
		return spec, &stacks.SpecError{Problems: overlaps, Next: "change one of the ranges; " + d.command("config check") + " checks the stack again"}
	}
	return spec, nil
}

// files is project for commands that do not need the stack's state.
func (d *deps) files() (*stacks.Project, *stacks.Spec, error) {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return nil, nil, err
	}
	spec, err := project.Load(d.global.stack)
	var missing *stacks.NotFoundError
	if errors.As(err, &missing) && d.global.selected != defaultStack && d.global.stack == d.global.selected {
		err = ops.WithNext(err, "the stack was selected with `devctl stack select`; `devctl stack select NAME` selects another one")
	}
	return project, spec, err
}

// outputs reads the outputs of a stack that is up.
func (d *deps) outputs(ctx context.Context, stack string) (*stacks.Outputs, error) {
	values, err := d.read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, ops.WithNext(fmt.Errorf("stack %q is not up", stack), d.command("up"))
	}
	if err != nil {
		return nil, err
	}
	out, err := decodeOutputs(values)
	return out, ops.WithNext(err, d.command("up")+" continues where it stopped")
}

// readOutputs returns nil for a stack that is not up.
func readOutputs(ctx context.Context, d *deps, stack string) (*stacks.Outputs, error) {
	values, err := d.read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return decodeOutputs(values)
}

func decodeOutputs(values map[string]engine.Output) (*stacks.Outputs, error) {
	plain := map[string]any{}
	for name, output := range values {
		plain[name] = output.Value
	}
	return stacks.DecodeOutputs(plain)
}

// standing returns the spec and the outputs of the selected stack, which must be up.
func (d *deps) standing(ctx context.Context) (*stacks.Spec, *stacks.Outputs, error) {
	spec, err := d.spec()
	if err != nil {
		return nil, nil, err
	}
	out, err := d.outputs(ctx, spec.Stack)
	if err != nil {
		return nil, nil, err
	}
	return spec, out, nil
}

// reach connects to the controllers of a stack that is up. It also returns the stack's outputs.
func (d *deps) reach(ctx context.Context, stack string) (cluster, *stacks.Outputs, error) {
	out, err := d.outputs(ctx, stack)
	if err != nil {
		return nil, nil, err
	}
	c, err := d.dial(out)
	return c, out, err
}

// stack returns the stack that the controllers manage, for operations on it. They use the progress that is shown.
func (d *deps) stack(c cluster) ops.Stack {
	return ops.Stack{Name: d.global.stack, API: c, After: d.after, Say: d.say, Show: d.shown}
}

// connected connects to the controllers of a stack that is up, for operations on it.
func (d *deps) connected(out *stacks.Outputs) (ops.Stack, error) {
	c, err := d.dial(out)
	return d.stack(c), err
}

// last returns a stack as its last update has left it.
func (d *deps) last(stack string) ops.Last {
	return ops.Last{Outputs: func(ctx context.Context) (*stacks.Outputs, error) { return readOutputs(ctx, d, stack) }, Connect: d.connected}
}

// services returns the stack's own services, for operations on them.
func (d *deps) services() ops.Services {
	return ops.Services{Environ: d.environ, Images: d.imageStore, Bundles: d.bundles, Project: d.projectFolder, Record: d.record, Buckets: d.buckets, Pull: d.pull}
}

// projectFolder returns the absolute folder of the project. It is empty for the built-in one, and after an error.
func (d *deps) projectFolder() (folder string) {
	if project, err := stacks.FindProject(d.global.dir); err == nil {
		folder, _ = projectKey(project)
	}
	return folder
}

// warnOfOtherProject warns if two folders use one state. That is right for two checkouts, and wrong for two projects.
func (d *deps) warnOfOtherProject(stack string) {
	if other := d.services().OtherProject(stack); other != "" {
		d.say("%sstack %s was last deployed from %s, and this changes the same stack. For another one, use another stack name.",
			d.errStyle().Warn("warning: "), stack, other)
	}
}

// controllers connects to the controllers of the selected stack, or of the stack that the file of --access is for. It also
// returns the stack's outputs, or the few that are in the file.
func (d *deps) controllers(ctx context.Context) (cluster, *stacks.Outputs, error) {
	if d.global.access != "" {
		out := d.access.Outputs()
		c, err := d.dial(out)
		return c, out, err
	}
	spec, err := d.spec()
	if err != nil {
		return nil, nil, err
	}
	return d.reach(ctx, spec.Stack)
}

// connect is controllers for commands that show the status. It marks outdated nodes.
func (d *deps) connect(ctx context.Context) (cluster, error) {
	c, out, err := d.controllers(ctx)
	if err != nil || d.global.access != "" {
		return c, err
	}
	return &configWatch{cluster: c, d: d, stack: d.global.stack, configs: out.Configs, read: d.now()}, nil
}

// command returns a devctl command to paste, for the same stack and project.
func (d *deps) command(rest string) string {
	words := []string{d.program}
	if d.global.access != "" {
		words = append(words, "--access", quoted(d.global.access))
	} else if usual := cmp.Or(d.global.selected, defaultStack); d.global.stack != "" && (d.global.stack != usual || cmp.Or(d.getenv("DEVCTL_STACK"), usual) != usual) {
		words = append(words, "-s", quoted(d.global.stack))
	}
	if d.global.dir != "" && d.global.dir != "." {
		words = append(words, "-C", quoted(d.global.dir))
	}
	return strings.Join(append(words, rest), " ")
}

// arguments returns the running command without the program, to run it again.
func (d *deps) arguments() string {
	_, rest, _ := strings.Cut(d.running, " ")
	return rest
}

// quoted quotes a word for a shell, if needed.
func quoted(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+=:@", r)
	}
	if strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// say prints a message to stderr, unless --quiet is set. If progress is shown, the message becomes part of it.
func (d *deps) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if d.global.quiet || d.shown != nil && d.shown.Print(progress.Info, text) {
		return
	}
	fmt.Fprintln(d.streams.Err, text)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
