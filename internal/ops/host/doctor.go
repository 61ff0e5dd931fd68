package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"devctl/api/facts"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Doctor checks whether the project, this machine and the state are ready for a stack. It changes nothing.
type Doctor struct {
	Stack    string
	Project  string       // a folder in it
	Spec     *stacks.Spec // nil if it cannot be loaded
	Mistakes error        // of the spec; not nil if Spec is nil

	Getenv  func(string) string
	Environ func() []string
	Command func(args string) string // returns a devctl command for this stack

	Programs    func() error                              // reads the programs for machines
	Services    func(*stacks.Spec) error                  // loads the Compose files with their secrets
	Secrets     func(context.Context, *stacks.Spec) error // names the missing ones
	Credentials func(context.Context, *stacks.Spec) error
	Host        *driver.Host // nil unless the stack's nodes run on this machine
	Images      func(architecture string) (serviceimages.Store, error)
	Leftovers   func(ctx context.Context, stack string) ([]string, error)
	List        func(context.Context) ([]engine.StackInfo, error)
	Exists      func(stack string) bool
	Newest      func(context.Context) error // refuses a state that is missing, or older than the copy on the servers
}

// NotReadyError lists why this machine cannot change a stack.
type NotReadyError struct {
	Stack    string
	Problems []error
}

func (e *NotReadyError) Error() string {
	var b strings.Builder
	for _, problem := range e.Problems {
		b.WriteString("\n  " + strings.ReplaceAll(problem.Error(), "\n", "\n    "))
	}
	return fmt.Sprintf("this machine is not ready for stack %q, nothing was changed:%s", e.Stack, b.String())
}

func (e *NotReadyError) Unwrap() []error { return e.Problems }

// Preflight checks what a change of the stack needs. It reports all problems at once.
func (d Doctor) Preflight(ctx context.Context) error {
	if d.Mistakes != nil {
		return d.Mistakes
	}
	var unreadable error
	var reading sync.WaitGroup // about 100 MB
	reading.Go(func() { unreadable = d.Programs() })
	problems := append([]error{d.Services(d.Spec), d.Secrets(ctx, d.Spec), d.Credentials(ctx, d.Spec)}, d.dockerProblems(ctx)...)
	reading.Wait()
	problems = slices.DeleteFunc(append([]error{unreadable}, problems...), func(err error) bool { return err == nil })
	if ctx.Err() != nil || len(problems) == 0 {
		return ctx.Err()
	}
	return ops.WithNext(&NotReadyError{d.Stack, problems}, "%s runs all checks", "doctor")
}

// Checks returns all checks, in the order in which users read them.
func (d Doctor) Checks() []Check {
	checks := []Check{{"spec", d.checkSpec}}
	switch {
	case d.Host != nil:
		checks = append(checks, Check{"docker", d.checkDocker})
	case d.Spec != nil && len(d.Spec.Servers) > 0:
		checks = append(checks, d.serverChecks()...)
	case d.Spec != nil:
		checks = append(checks, Check{"credentials", d.checkCredentials})
	}
	checks = append(checks, d.buildChecks()...)
	home, err := DataDir(d.Getenv)
	if err != nil {
		return append(checks, Check{"data folder", func(context.Context) Finding { return Fail(err.Error(), "set DEVCTL_HOME to a folder") }})
	}
	spec := cmp.Or(d.Spec, &stacks.Spec{Provider: stacks.ProviderLocal})
	checks = append(checks, machineChecks(home, BinDir(d.Getenv), spec)...)
	if d.Host != nil {
		checks = append(checks, nodeChecks(d.Spec.Size())...)
	}
	checks = append(checks, Check{"state", d.checkState})
	if d.Spec != nil && len(d.Spec.Servers) == 0 {
		checks = append(checks, Check{"self-healing", d.checkSupervised})
	}
	return append(checks, Check{"leftovers", d.checkLeftovers})
}

// serverChecks log in to each of the user's own servers.
func (d Doctor) serverChecks() []Check {
	checks := []Check{{"credentials", d.checkCredentials}}
	if len(d.Spec.ExampleValues()) > 0 {
		return checks
	}
	for _, name := range d.Spec.Servers.Names() {
		server := shell.Host{Target: d.Spec.Servers[name].SSH}
		checks = append(checks, Check{name, func(ctx context.Context) Finding {
			if err := server.Run(ctx, nil, nil, "true"); err != nil {
				return Fail(err.Error(), "repair that, or put another server into devctl:servers")
			}
			return OK(server.Target + " runs commands as root; " + d.Command("preview") + " checks the rest")
		}})
	}
	return checks
}

func (d Doctor) dockerProblems(ctx context.Context) []error {
	if d.Host == nil {
		return nil
	}
	return d.Host.Preflight(ctx, d.Spec)
}

func (d Doctor) checkSpec(ctx context.Context) Finding {
	err := d.Mistakes
	if err == nil {
		err = ops.Abandonable(ctx.Done(), func() error { return compose.Check(d.Spec, d.Environ()) })
	}
	switch wrong, inSpec := errors.AsType[*stacks.SpecError](err); {
	case inSpec:
		return Fail(fmt.Sprintf("%s in the spec of stack %s", ops.Count(len(wrong.Problems), "problem", "problems"), d.Stack), d.Command("config check")+" lists what is wrong")
	case err != nil:
		return Fail(err.Error(), "choose an existing stack with -s, or a project with -C")
	case len(d.Spec.ExampleValues()) > 0:
		return Warn("stack "+d.Stack+" has the example's SSH key or addresses", d.Command("config check")+" lists them")
	}
	nodes := ops.Count(d.Spec.Size(), "node", "nodes")
	return OK(fmt.Sprintf("stack %s: provider %s, %s, %s", d.Spec.Stack, d.Spec.Provider, nodes, d.Spec.Network.CIDR))
}

func (d Doctor) checkDocker(ctx context.Context) Finding {
	problems := d.dockerProblems(ctx)
	if len(problems) == 0 {
		return OK("Docker responds, and no other network uses " + d.Spec.Network.CIDR)
	}
	// Each problem already says what to do, after its first semicolon or colon.
	all := lists.Map(problems, error.Error)
	return Fail(strings.Join(all, "; "), "solve these problems, then run "+d.Command("doctor")+" again")
}

// checkCredentials checks for the credentials that the cloud requires.
func (d Doctor) checkCredentials(ctx context.Context) Finding {
	if err := errors.Join(d.Secrets(ctx, d.Spec), d.Credentials(ctx, d.Spec)); err != nil {
		return Fail(strings.ReplaceAll(err.Error(), "\n", " "), "solve these problems, then run "+d.Command("doctor")+" again")
	}
	return OK("all credentials for " + cmp.Or(facts.Of(d.Spec.Provider).Title, "the stack") + " are set")
}

// checkState looks for runs that were killed or are still in progress.
func (d Doctor) checkState(ctx context.Context) Finding {
	infos, err := d.List(ctx)
	if errors.As(err, new(*engine.DamagedError)) {
		damage, fix, _ := strings.Cut(err.Error(), "; ")
		return Fail(damage, fix)
	}
	if err != nil {
		return Fail(err.Error(), "if the data folder is from another devctl, set DEVCTL_HOME to another folder")
	}
	if d.Spec != nil && len(d.Spec.Servers) > 0 {
		if err := d.Newest(ctx); err != nil {
			fix := "solve this, then run " + d.Command("doctor") + " again"
			if next, known := errors.AsType[*ops.NextError](err); known {
				fix = next.Text(d.Command)
			}
			return Fail(err.Error(), fix)
		}
	}
	created := 0
	for _, info := range infos {
		switch info.State() {
		case engine.Changing:
			holder, fix, _ := strings.Cut(info.Locks[0].Error(), "; ")
			return Warn(holder, fix)
		case engine.StateUnknown:
			return Warn(fmt.Sprintf("cannot read the state of stack %s: %v", info.Name, info.Unknown), "")
		case engine.Created:
			created++
		}
	}
	return OK(ops.Count(created, "stack", "stacks") + " created, none locked")
}

// checkSupervised checks whether lost machines are replaced automatically.
func (d Doctor) checkSupervised(ctx context.Context) Finding {
	if d.Host == nil {
		return OK("the cloud replaces lost machines")
	}
	err := d.Host.Supervised(ctx, d.Spec.Stack)
	switch {
	case errors.Is(err, d.Host.ErrNoSupervisor):
		return Warn(err.Error(), "to replace lost machines automatically, set DOCKER_HOST to the unix socket of a Docker engine on this machine")
	case !d.Exists(d.Spec.Stack):
		return OK("stack " + d.Spec.Stack + " is not up")
	case err != nil:
		return Warn(err.Error()+": lost nodes are not replaced", d.Command("up")+" starts it")
	}
	return OK("lost nodes of stack " + d.Spec.Stack + " are replaced")
}

// checkLeftovers looks for resources of stacks that are not in the state.
func (d Doctor) checkLeftovers(ctx context.Context) Finding {
	project, err := stacks.FindProject(d.Project)
	if err != nil {
		return Fail(err.Error(), "choose a project with -C")
	}
	names, err := project.Stacks()
	if err != nil {
		return Fail(err.Error(), "choose a project with -C")
	}
	infos, err := d.List(ctx)
	if err != nil {
		return Warn("unknown, because the state cannot be read", "")
	}
	for _, name := range names {
		if slices.ContainsFunc(infos, func(info engine.StackInfo) bool { return info.Name == name }) {
			continue
		}
		left, err := d.Leftovers(ctx, name)
		if err != nil {
			return Warn("unknown: "+err.Error(), "")
		}
		if len(left) > 0 {
			return Warn(fmt.Sprintf("stack %s has %s, but no state", name, stackstate.CountLeftovers(left)), fmt.Sprintf("`devctl destroy -s %s --no-backup` removes them, unless another user or DEVCTL_HOME owns them", name))
		}
	}
	return OK("removed stacks left nothing behind")
}
