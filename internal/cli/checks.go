package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/clouds/facts"
	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/host"
	"devctl/internal/localcloud"
	"devctl/internal/ops"
	"devctl/stacks"
)

// allChecks returns doctor's checks of the project, this machine and the state, in the order of the output.
func allChecks(d *deps) []host.Check {
	spec, _ := d.spec() // the first check says why there is none
	checks := []host.Check{{Name: "spec", Run: func(context.Context) host.Finding { return checkSpec(d) }}}
	if spec != nil && spec.Provider == stacks.ProviderLocal {
		checks = append(checks, host.Check{Name: "docker", Run: func(ctx context.Context) host.Finding { return checkDocker(ctx, d, spec) }})
	}
	if spec != nil && spec.Provider != stacks.ProviderLocal {
		checks = append(checks, host.Check{Name: "credentials", Run: func(ctx context.Context) host.Finding { return checkCredentials(ctx, d, spec) }})
	}
	home, err := host.DataDir(d.getenv)
	if err != nil {
		return append(checks, host.Check{Name: "data folder", Run: func(context.Context) host.Finding { return host.Fail(err.Error(), "set DEVCTL_HOME to a folder") }})
	}
	provider := stacks.ProviderLocal
	if spec != nil {
		provider = spec.Provider
	}
	checks = append(checks, host.Checks(home, host.BinDir(d.getenv), provider)...)
	if spec != nil && spec.Provider == stacks.ProviderLocal {
		checks = append(checks, host.NodeChecks(spec.Size())...)
	}
	checks = append(checks, host.Check{Name: "state", Run: func(ctx context.Context) host.Finding { return checkState(ctx, d) }})
	if spec != nil {
		checks = append(checks, host.Check{Name: "self-healing", Run: func(ctx context.Context) host.Finding { return checkSupervised(ctx, d, spec) }})
	}
	return append(checks, host.Check{Name: "leftovers", Run: func(ctx context.Context) host.Finding { return checkLeftovers(ctx, d) }})
}

func checkSpec(d *deps) host.Finding {
	spec, err := d.checkedSpec()
	if err == nil {
		err = compose.Check(spec, d.environ())
	}
	var wrong *stacks.SpecError
	switch {
	case errors.As(err, &wrong):
		return host.Fail(fmt.Sprintf("%s in the spec of stack %s", ops.Count(len(wrong.Problems), "problem", "problems"), d.global.stack), d.command("config check")+" lists what is wrong")
	case err != nil:
		return host.Fail(err.Error(), "choose an existing stack with -s, or a project with -C")
	}
	return host.OK(fmt.Sprintf("stack %s: provider %s, %d nodes, %s", spec.Stack, spec.Provider, spec.Size(), spec.Network.CIDR))
}

func checkDocker(ctx context.Context, d *deps, spec *stacks.Spec) host.Finding {
	problems := d.preflight(ctx, localcloud.PreflightArgs{Stack: spec.Stack, CIDR: spec.Network.CIDR, Nodes: spec.Size()})
	if len(problems) == 0 {
		return host.OK("Docker responds, and no other network uses " + spec.Network.CIDR)
	}
	// Each problem already says what to do, after its first semicolon or colon.
	var all []string
	for _, problem := range problems {
		all = append(all, problem.Error())
	}
	return host.Fail(strings.Join(all, "; "), "solve these problems, then run "+d.command("doctor")+" again")
}

// checkCredentials checks for the credentials that the cloud requires.
func checkCredentials(ctx context.Context, d *deps, spec *stacks.Spec) host.Finding {
	if err := errors.Join(missingSecrets(ctx, d, spec), d.credentials(ctx, spec)); err != nil {
		return host.Fail(strings.ReplaceAll(err.Error(), "\n", " "), "solve these problems, then run "+d.command("doctor")+" again")
	}
	return host.OK("all credentials for " + facts.Of(spec.Provider).Title + " are set")
}

// checkState looks for runs that were killed or are still in progress.
func checkState(ctx context.Context, d *deps) host.Finding {
	infos, err := d.list(ctx)
	if err != nil {
		return host.Fail(err.Error(), "if the data folder is from another devctl, set DEVCTL_HOME to another folder")
	}
	created := 0
	for _, info := range infos {
		switch stackState(info) {
		case "changing":
			return host.Warn(fmt.Sprintf("a command is changing stack %s, or was killed", info.Name),
				fmt.Sprintf("if no command is running, `devctl up -s %[1]s` or `devctl destroy -s %[1]s` repairs it", info.Name))
		case "created":
			created++
		}
	}
	return host.OK(ops.Count(created, "stack", "stacks") + " created, none locked")
}

// checkSupervised checks whether lost machines are replaced automatically.
func checkSupervised(ctx context.Context, d *deps, spec *stacks.Spec) host.Finding {
	if spec.Provider != stacks.ProviderLocal {
		return host.OK("the cloud replaces lost machines")
	}
	err := d.supervised(ctx, spec.Stack)
	switch {
	case errors.Is(err, localcloud.ErrNoSocket):
		return host.Warn(err.Error(), "to replace lost machines automatically, set DOCKER_HOST to the unix socket of a Docker engine on this machine")
	case !d.exists(spec.Stack):
		return host.OK("stack " + spec.Stack + " is not up")
	case err != nil:
		return host.Warn(err.Error()+": lost nodes are not replaced", d.command("up")+" starts it")
	}
	return host.OK("lost nodes of stack " + spec.Stack + " are replaced")
}

// checkLeftovers looks for resources of stacks that are not in the state.
func checkLeftovers(ctx context.Context, d *deps) host.Finding {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return host.Fail(err.Error(), "choose a project with -C")
	}
	names, err := project.Stacks()
	if err != nil {
		return host.Fail(err.Error(), "choose a project with -C")
	}
	infos, err := d.list(ctx)
	if err != nil {
		return host.Warn("unknown, because the state cannot be read", "")
	}
	for _, name := range names {
		if slices.ContainsFunc(infos, func(info engine.StackInfo) bool { return info.Name == name }) {
			continue
		}
		left, err := d.leftovers(ctx, name)
		if err != nil {
			return host.Warn("unknown: "+err.Error(), "")
		}
		if len(left) > 0 {
			return host.Warn(fmt.Sprintf("stack %s has %s, but no state", name, ops.CountLeftovers(left)), fmt.Sprintf("`devctl destroy -s %s` removes them, unless another user or DEVCTL_HOME owns them", name))
		}
	}
	return host.OK("removed stacks left nothing behind")
}
