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
	whyNoStack   error           // the mistakes of a spec that may be the usual stack, or nil
	// Interrupt stops the command like the first Ctrl-C.
	Interrupt func()
	// Interrupted is closed after that. It is for work that takes no context, see ops.Abandonable.
	Interrupted <-chan struct{}
	// ForceRestart is as in machines.Restart.
	ForceRestart bool

	publishLater bool // see PublishLater
}

// Spec loads the spec of the selected stack.
func (s *Session) Spec() (*stacks.Spec, error) {
	_, spec, err := s.Project()
	return spec, err
}

// Project loads the spec of the selected stack and its project.
func (s *Session) Project() (*stacks.Project, *stacks.Spec, error) {
	if s.Global.Access != "" {
		return nil, nil, fmt.Errorf("this needs the state of stack %q, and --access only gives access to its controllers",
			s.Global.Stack)
	}
	return s.Files()
}

// Files is Project for commands that do not need the stack's state.
func (s *Session) Files() (*stacks.Project, *stacks.Spec, error) {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return nil, nil, err
	}
	if s.InApp() {
		spec, err := s.appSpec(s.Hard)
		return project, spec, err
	}
	spec, err := project.Load(s.Global.Stack)
	s.Unlock(spec)
	_, missing := errors.AsType[*stacks.NotFoundError](err)
	if missing && s.Global.Selected != DefaultStack && s.Global.Stack == s.Global.Selected {
		err = ops.WithNext(err, "the stack was selected with `devctl stack select`; `devctl stack select NAME` selects another one")
	}
	return project, spec, err
}

// Outputs reads the outputs of a stack that is up.
func (s *Session) Outputs(ctx context.Context, stack string) (*stacks.Outputs, error) {
	values, err := s.Read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, s.NotUp(ctx, stack)
	}
	if err != nil {
		return nil, err
	}
	return DecodeOutputs(values)
}

// ReadOutputs returns nil for a stack that is not up.
func ReadOutputs(ctx context.Context, s *Session, stack string) (*stacks.Outputs, error) {
	values, err := s.Read(ctx, stack)
	if errors.Is(err, engine.ErrNoStack) || err == nil && len(values) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return DecodeOutputs(values)
}

func DecodeOutputs(values map[string]engine.Output) (*stacks.Outputs, error) {
	out, err := stacks.DecodeOutputs(plainValues(values))
	return out, ops.WithNext(err, "%s continues where it stopped", "up")
}

func plainValues(outputs map[string]engine.Output) map[string]any {
	values := map[string]any{}
	for name, output := range outputs {
		values[name] = output.Value
	}
	return values
}

// Standing returns the spec and the outputs of the selected stack, which must be up.
func (s *Session) Standing(ctx context.Context) (*stacks.Spec, *stacks.Outputs, error) {
	spec, err := s.Spec()
	if err != nil {
		return nil, nil, err
	}
	out, err := s.Outputs(ctx, spec.Stack)
	return spec, out, err
}

// Services returns the stack's own services, for operations on them.
func (s *Session) Services() deploy.Services { return s.ServicesWith(deploy.Options{}) }

// ServicesWith is Services for a command that has options for its deployment.
func (s *Session) ServicesWith(opts deploy.Options) deploy.Services {
	return s.withCommits(deploy.Services{
		Options:     opts,
		Exports:     s.exports(),
		HowToSet:    s.howToSetVariable(),
		Environ:     s.Environ,
		Interrupted: s.Interrupted,
		Images:      s.ImageStore,
		Project:     s.projectFolder,
		Record:      s.Record,
		Buckets:     s.Buckets,
		ProjectName: s.projectName(),
		Checkout:    s.checkout(),
		Snapshots: func(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
			return s.Driver(spec.Provider).Snapshots(s.InSession(ctx), spec)
		},
	})
}

// projectFolder returns the absolute folder of the project. It is empty for the built-in one, and after an error.
func (s *Session) projectFolder() (folder string) {
	if project, err := stacks.FindProject(s.Global.Dir); err == nil {
		folder, _ = projectKey(project)
	}
	return folder
}

// projectName returns the name in Pulumi.yaml. It is empty after an error, which the code that needs a spec reports.
func (s *Session) projectName() string {
	if project, err := stacks.FindProject(s.Global.Dir); err == nil {
		return project.Name
	}
	return ""
}

// WarnOfOtherProject warns if two folders use one state. That is right for two checkouts, and wrong for two projects.
func (s *Session) WarnOfOtherProject(stack string) {
	if other := s.Services().OtherProject(stack); other != "" {
		s.Warnf("stack %s was last deployed from %s, and this changes the same stack. For another one, use another stack name.", stack, other)
	}
}

// devctl returns a command with the flags that select the same stack and project.
func (s *Session) devctl(rest string) string {
	words := []string{s.Program}
	if s.Global.App != "" && s.AppFolder.Name == "" {
		words = append(words, "--app", s.Global.App)
	}

	switch {
	case s.hasAccessInFolder():
		words = append(words, "-s", shellwords.Readable(s.Global.Stack))
	case s.Global.Access != "":
		words = append(words, "--access", shellwords.Readable(s.Global.Access))
	case s.needsStackFlag():
		words = append(words, "-s", shellwords.Readable(s.Global.Stack))
	}

	if s.Global.Dir != "" && s.Global.Dir != "." {
		words = append(words, "-C", shellwords.Readable(s.Global.Dir))
	}
	return strings.Join(append(words, rest), " ")
}

// needsStackFlag reports whether a command without --stack could use another stack than the running one.
func (s *Session) needsStackFlag() bool {
	if s.Global.Stack == "" {
		return false
	}
	selected := cmp.Or(s.Global.Selected, DefaultStack)
	return s.Global.Stack != selected || cmp.Or(s.Getenv("DEVCTL_STACK"), selected) != selected
}

// Arguments returns the running command without the program, to run it again.
func (s *Session) Arguments() string {
	_, rest, _ := strings.Cut(s.Running, " ")
	return rest
}

// Say prints a message to stderr, unless --quiet is set. If progress is shown, the message becomes part of it.
func (s *Session) Say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if s.Global.Quiet || s.shown != nil && s.shown.Print(progress.Info, text) {
		return
	}
	fmt.Fprintln(s.Streams.Err, text)
}

func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
