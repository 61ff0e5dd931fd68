package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/localcloud"
	"devctl/stacks"
)

// allChecks returns doctor's checks of the project, this machine and the state, in the order of the output.
func allChecks(d *deps) []check {
	spec, _ := d.spec() // the first check says why there is none
	checks := []check{{"spec", func(context.Context) finding { return checkSpec(d) }}}
	if spec != nil && spec.Provider == stacks.ProviderLocal {
		checks = append(checks, check{"docker", func(ctx context.Context) finding { return checkDocker(ctx, d, spec) }})
	}
	if spec != nil && spec.Provider != stacks.ProviderLocal {
		checks = append(checks, check{"credentials", func(ctx context.Context) finding { return checkCredentials(ctx, d, spec) }})
	}
	home, err := dataDir(d.getenv)
	if err != nil {
		return append(checks, check{"data folder", func(context.Context) finding { return fail(err.Error(), "set DEVCTL_HOME to a folder") }})
	}
	provider := stacks.ProviderLocal
	if spec != nil {
		provider = spec.Provider
	}
	checks = append(checks, machineChecks(home, binDir(d.getenv), provider)...)
	if spec != nil && spec.Provider == stacks.ProviderLocal {
		checks = append(checks, nodeChecks(spec.Size())...)
	}
	checks = append(checks, check{"state", func(ctx context.Context) finding { return checkState(ctx, d) }})
	if spec != nil {
		checks = append(checks, check{"self-healing", func(ctx context.Context) finding { return checkSupervised(ctx, d, spec) }})
	}
	return append(checks, check{"leftovers", func(ctx context.Context) finding { return checkLeftovers(ctx, d) }})
}

func checkSpec(d *deps) finding {
	spec, err := d.checkedSpec()
	if err == nil {
		err = compose.Check(spec, d.environ())
	}
	var wrong *stacks.SpecError
	switch {
	case errors.As(err, &wrong):
		return fail(fmt.Sprintf("%s in the spec of stack %s", count(len(wrong.Problems), "problem", "problems"), d.global.stack), d.command("config check")+" lists what is wrong")
	case err != nil:
		return fail(err.Error(), "choose an existing stack with -s, or a project with -C")
	}
	return ok(fmt.Sprintf("stack %s: provider %s, %d nodes, %s", spec.Stack, spec.Provider, spec.Size(), spec.Network.CIDR))
}

func checkDocker(ctx context.Context, d *deps, spec *stacks.Spec) finding {
	problems := d.preflight(ctx, localcloud.PreflightArgs{Stack: spec.Stack, CIDR: spec.Network.CIDR, Nodes: spec.Size()})
	if len(problems) == 0 {
		return ok("Docker responds, and no other network uses " + spec.Network.CIDR)
	}
	// Each problem already says what to do, after its first semicolon or colon.
	var all []string
	for _, problem := range problems {
		all = append(all, problem.Error())
	}
	return fail(strings.Join(all, "; "), "solve these problems, then run "+d.command("doctor")+" again")
}

// checkCredentials checks for the credentials that the cloud requires.
func checkCredentials(ctx context.Context, d *deps, spec *stacks.Spec) finding {
	if err := errors.Join(missingSecrets(ctx, d, spec), d.credentials(ctx, spec)); err != nil {
		return fail(strings.ReplaceAll(err.Error(), "\n", " "), "solve these problems, then run "+d.command("doctor")+" again")
	}
	return ok("all credentials for " + providerTitle(spec.Provider) + " are set")
}

// checkState looks for runs that were killed or are still in progress.
func checkState(ctx context.Context, d *deps) finding {
	infos, err := d.list(ctx)
	if err != nil {
		return fail(err.Error(), "if the data folder is from another devctl, set DEVCTL_HOME to another folder")
	}
	created := 0
	for _, info := range infos {
		switch stackState(info) {
		case "changing":
			return warn(fmt.Sprintf("a command is changing stack %s, or was killed", info.Name),
				fmt.Sprintf("if no command is running, `devctl up -s %[1]s` or `devctl destroy -s %[1]s` repairs it", info.Name))
		case "created":
			created++
		}
	}
	return ok(count(created, "stack", "stacks") + " created, none locked")
}

// checkSupervised checks whether lost machines are replaced automatically.
func checkSupervised(ctx context.Context, d *deps, spec *stacks.Spec) finding {
	if spec.Provider != stacks.ProviderLocal {
		return ok("the cloud replaces lost machines")
	}
	err := d.supervised(ctx, spec.Stack)
	switch {
	case errors.Is(err, localcloud.ErrNoSocket):
		return warn(err.Error(), "to replace lost machines automatically, set DOCKER_HOST to the unix socket of a Docker engine on this machine")
	case !d.exists(spec.Stack):
		return ok("stack " + spec.Stack + " is not up")
	case err != nil:
		return warn(err.Error()+": lost nodes are not replaced", d.command("up")+" starts it")
	}
	return ok("lost nodes of stack " + spec.Stack + " are replaced")
}

// checkLeftovers looks for resources of stacks that are not in the state.
func checkLeftovers(ctx context.Context, d *deps) finding {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return fail(err.Error(), "choose a project with -C")
	}
	names, err := project.Stacks()
	if err != nil {
		return fail(err.Error(), "choose a project with -C")
	}
	infos, err := d.list(ctx)
	if err != nil {
		return warn("unknown, because the state cannot be read", "")
	}
	for _, name := range names {
		if slices.ContainsFunc(infos, func(info engine.StackInfo) bool { return info.Name == name }) {
			continue
		}
		left, err := d.leftovers(ctx, name)
		if err != nil {
			return warn("unknown: "+err.Error(), "")
		}
		if len(left) > 0 {
			return warn(fmt.Sprintf("stack %s has %s, but no state", name, countLeftovers(left)), fmt.Sprintf("`devctl destroy -s %s` removes them, unless another user or DEVCTL_HOME owns them", name))
		}
	}
	return ok("removed stacks left nothing behind")
}

// countLeftovers counts leftovers, each a kind and a name: "8 containers, 1 network".
func countLeftovers(leftovers []string) string {
	number := map[string]int{}
	for _, left := range leftovers {
		kind, _, _ := strings.Cut(left, " ")
		number[kind]++
	}
	var parts []string
	for _, kind := range sortedKeys(number) {
		parts = append(parts, count(number[kind], kind, kind+"s"))
	}
	return strings.Join(parts, ", ")
}
