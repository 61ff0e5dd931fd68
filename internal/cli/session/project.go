package session

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

// checkVersion refuses a command that needs the pinned version, if the project pins another one.
func (s *Session) checkVersion(cmd *cobra.Command) error {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil || !cmdutil.PinnedVersion.In(cmd) || s.InApp() {
		return nil // the code that needs a project reports the error
	}
	return project.CheckVersion()
}

// CheckBuild refuses to replace the machines of a pinned project because devctl was compiled differently.
func (s *Session) CheckBuild(ctx context.Context, stack string) error {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil || project.Version == "" {
		return err
	}
	if err := project.CheckVersion(); err != nil {
		return err
	}
	set, err := s.Images()
	if err != nil {
		return err
	}
	last, _ := ReadOutputs(ctx, s, stack) // an update continues without complete outputs, and reports other errors
	return provision.CheckBuild(stack, last, set)
}

// CheckFeasible refuses a valid spec that an update could not carry out.
func (s *Session) CheckFeasible(spec *stacks.Spec) error {
	problems := spec.UnfitMachines()
	if project, err := stacks.FindProject(s.Global.Dir); err != nil || !project.OwnProgram { // that passes them on
		problems = append(problems, spec.IgnoredKeys()...)
	}
	if len(problems) == 0 {
		return nil
	}
	return &stacks.SpecError{Problems: problems,
		Next: "change the spec; " + s.Command("config check") + " checks the stack again"}
}

// risks returns what a valid spec may get wrong about its environment.
func (s *Session) risks(spec *stacks.Spec) []stacks.Problem {
	if !spec.Private() { // only the volumes of other stacks need backups
		spec = compose.WithServices(*spec, s.Environ())
	}
	all := spec.Risks()
	if project, err := stacks.FindProject(s.Global.Dir); err == nil {
		all = append(all, project.SharingWarnings(spec)...)
	}
	return all
}

// usualStack returns the stack of a project in which none is selected. In a new clone, it is the one that `init` has
// created.
func usualStack(project *stacks.Project) string {
	names, _ := project.Stacks() // the code that needs a stack reports the error
	if slices.Contains(names, DefaultStack) {
		return DefaultStack
	}
	private := slices.DeleteFunc(names, func(name string) bool {
		spec, err := project.Load(name)
		return err == nil && !spec.Private()
	})
	if len(private) != 1 {
		return DefaultStack
	}
	if _, err := project.Load(private[0]); err != nil { // it may be production
		return DefaultStack
	}
	return private[0]
}

// CheckNameFree refuses a local stack whose name another project uses on this machine. Containers and volumes only have
// the name of their stack, so a command would take them for its own.
func (s *Session) CheckNameFree(ctx context.Context, stack string) error {
	if _, spec, err := s.Files(); err == nil && spec.Stack == stack && s.Driver(spec.Provider).Host == nil {
		return nil
	}
	name, folder := s.Services().Namesake(stack)
	if name == "" {
		return nil
	}
	if left, err := s.Host.Leftovers(ctx, stack); err != nil || len(left) == 0 {
		return err
	}
	if folder != "" {
		name += " in " + folder
	}
	return ops.WithNext(fmt.Errorf("the project %s has a stack %q on this machine, nothing was changed", name, stack),
		"give this stack another name, or destroy that one in its project")
}

// Stacks returns the project, and the names of its stacks.
func (s *Session) Stacks() (*stacks.Project, []string, error) {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return nil, nil, err
	}
	names, err := project.Stacks()
	return project, names, err
}
