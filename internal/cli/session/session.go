// Package session has what all commands share: streams, global flags, error messages, and the connection to a stack.
package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/shellwords"
	"devctl/internal/cli/manual"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/engine"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/ops"
	"devctl/internal/ops/access"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/host"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/reach"
	"devctl/internal/ops/statecopy"
	"devctl/stacks"
)

// Session is what commands work with: the streams, the global flags, and interfaces to everything outside devctl.
// Package cli has their real implementations, and package clitest has simulated ones.
type Session struct {
	System
	States
	Opener
	Clouds
	ImageSource
	Connector

	Streams Streams
	Global  GlobalOptions
	Access  access.File       // of --access, set by bind
	shown   *progress.Display // the last one, or nil
	Program string            // how devctl was called, for commands to paste
	Running string            // the command, for example "devctl redis create"
	Hard    context.Context   // ends when devctl must stop at once, see interruptible

	Variables Variables        // set by Bind
	AppFolder stacks.AppFolder // likewise

	Manual manual.Source // the pages of `devctl docs`

	Host   *driver.Host      // this machine, for commands that work without a spec
	Newest outdated.Releases // of what machines run
	Trust  host.Trust
	// Network leads to the hosts of a stack. If it is nil, commands do not visit them.
	Network reach.Network
	// StateServers returns the servers that keep a copy of a stack's state. If it is nil, commands do not ask them.
	StateServers func(*stacks.Spec) []statestore.Server
	held         *statecopy.Held // during Hold, or nil
	// Interrupt stops the command like the first Ctrl-C.
	Interrupt func()

	publishLater bool // see PublishLater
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

// Files is Project for commands that do not need the stack's state.
func (d *Session) Files() (*stacks.Project, *stacks.Spec, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return nil, nil, err
	}
	if d.InApp() {
		spec, err := d.appSpec(d.Hard)
		return project, spec, err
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
		return nil, d.NotUp(ctx, stack)
	}
	if err != nil {
		return nil, err
	}
	return DecodeOutputs(values)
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
	out, err := stacks.DecodeOutputs(plain)
	return out, ops.WithNext(err, "%s continues where it stopped", "up")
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
func (d *Session) Services() deploy.Services { return d.ServicesWith(deploy.Options{}) }

// ServicesWith is Services for a command that has options for its deployment.
func (d *Session) ServicesWith(opts deploy.Options) deploy.Services {
	opts.Removal = d.withCommits(opts.Removal)
	return deploy.Services{
		Options:     opts,
		Exports:     d.exports(),
		Environ:     d.Environ,
		Images:      d.ImageStore,
		Bundles:     d.Bundles,
		Project:     d.projectFolder,
		Record:      d.Record,
		Buckets:     d.Buckets,
		ProjectName: d.projectName(),
		Checkout:    d.checkout(),
		Head:        d.head,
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

// projectName returns the name in Pulumi.yaml. It is empty after an error, which the code that needs a spec reports.
func (d *Session) projectName() string {
	if project, err := stacks.FindProject(d.Global.Dir); err == nil {
		return project.Name
	}
	return ""
}

// WarnOfOtherProject warns if two folders use one state. That is right for two checkouts, and wrong for two projects.
func (d *Session) WarnOfOtherProject(stack string) {
	if other := d.Services().OtherProject(stack); other != "" {
		d.Warnf("stack %s was last deployed from %s, and this changes the same stack. For another one, use another stack name.", stack, other)
	}
}

// devctl returns a command with the flags that select the same stack and project.
func (d *Session) devctl(rest string) string {
	words := []string{d.Program}
	if d.Global.App != "" && d.AppFolder.Name == "" {
		words = append(words, "--app", d.Global.App)
	}

	switch {
	case d.hasAccessInFolder():
		words = append(words, "-s", shellwords.Readable(d.Global.Stack))
	case d.Global.Access != "":
		words = append(words, "--access", shellwords.Readable(d.Global.Access))
	case d.needsStackFlag():
		words = append(words, "-s", shellwords.Readable(d.Global.Stack))
	}

	if d.Global.Dir != "" && d.Global.Dir != "." {
		words = append(words, "-C", shellwords.Readable(d.Global.Dir))
	}
	return strings.Join(append(words, rest), " ")
}

// needsStackFlag reports whether a command without --stack could use another stack than the running one.
func (d *Session) needsStackFlag() bool {
	if d.Global.Stack == "" {
		return false
	}
	selected := cmp.Or(d.Global.Selected, DefaultStack)
	return d.Global.Stack != selected || cmp.Or(d.Getenv("DEVCTL_STACK"), selected) != selected
}

// Arguments returns the running command without the program, to run it again.
func (d *Session) Arguments() string {
	_, rest, _ := strings.Cut(d.Running, " ")
	return rest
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
