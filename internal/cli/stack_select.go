package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"devctl/internal/base/atomicfile"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// defaultStack is the stack that commands use if no other is given or selected.
const defaultStack = "local"

func newStackSelectCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:   "select NAME",
		Short: "Select the stack that commands use",
		Long: `Selects the stack for this project, on this machine. Every command uses it, unless --stack or DEVCTL_STACK names
another one. "devctl stack select local" selects the default stack again.`,
		Example: `  devctl stack select staging
  devctl status                  # shows staging
  devctl status -s prod          # shows prod`,
		Args:              exactly("NAME"),
		ValidArgsFunction: firstStack(d),
		RunE:              func(_ *cobra.Command, args []string) error { return runStackSelect(d, args[0]) },
	}
}

func runStackSelect(d *deps, stack string) error {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return err
	}
	names, err := project.Stacks()
	if err != nil {
		return err
	}
	if !slices.Contains(names, stack) {
		return ops.WithNext(&stacks.NotFoundError{Stack: stack, Project: project, Existing: names}, d.command("stack ls")+" lists the stacks")
	}
	if err := d.remember(project, stack); err != nil {
		return err
	}
	d.say("Commands in this project now use stack %s, unless --stack or DEVCTL_STACK names another one.", stack)
	return nil
}

// selections are the selected stacks by absolute path of the project. "" is the built-in project.
type selections map[string]string

// loadSelections reads the file of selections. It returns no selections if the file is missing.
func loadSelections(home string) (selections, error) {
	s := selections{}
	data, err := os.ReadFile(selectionsFile(home))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return s, nil // if the data folder is a file, the code that needs the folder reports it
	}
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("read which stack is selected: %w; remove %s to select none", err, selectionsFile(home))
	}
	for path, stack := range maps.Clone(s) { // an older devctl did not follow links, and a project may have moved behind one
		if physical, err := filepath.EvalSymlinks(path); err == nil && path != "" && physical != path {
			delete(s, path)
			s[physical] = stack
		}
	}
	return s, nil
}

func selectionsFile(home string) string { return filepath.Join(home, "selected.json") }

// projectKey returns the key for a project in selections.
func projectKey(p *stacks.Project) (string, error) {
	if p.Root == "" {
		return "", nil
	}
	root, err := filepath.Abs(p.Root)
	if err != nil {
		return "", fmt.Errorf("select a stack: %w", err)
	}
	return root, nil
}

// remember selects a stack for a project. It does not store the default stack.
func (d *deps) remember(p *stacks.Project, stack string) error {
	home, err := host.DataDir(d.getenv)
	if err != nil {
		return err
	}
	key, err := projectKey(p)
	if err != nil {
		return err
	}
	selected, err := loadSelections(home)
	if err != nil {
		return err
	}
	selected[key] = stack
	if stack == defaultStack {
		delete(selected, key)
	}
	data, err := json.MarshalIndent(selected, "", "  ")
	if err != nil {
		return fmt.Errorf("select a stack: %w", err)
	}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return fmt.Errorf("select a stack: %w", err)
	}
	return atomicfile.Write(selectionsFile(home), append(data, '\n'), 0o600)
}

// bind completes the global flags from the environment and sets the selected stack.
func (d *deps) bind(cmd *cobra.Command) error {
	d.global.selected, d.running = defaultStack, cmd.CommandPath()
	if err := refuseEmptyFlags(cmd); err != nil {
		return err
	}
	if err := bindEnvironment(cmd, d.getenv); err != nil {
		return err
	}
	// Otherwise, the search for a project would find the one of a parent folder, or the built-in one.
	if _, err := os.Stat(d.global.dir); err != nil {
		if around, _ := stacks.FindProject(d.global.dir); d.running != "devctl stack init" || around != nil && around.Root != "" {
			return usagef(cmd, "--project-dir needs a folder that exists: %w", err)
		}
	}
	if d.global.access != "" {
		return d.bindAccess(cmd)
	}
	home, err := host.DataDir(d.getenv)
	if err != nil {
		return nil // the code that needs the folder reports the error
	}
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return nil // the code that needs a project reports the error
	}
	key, err := projectKey(project)
	if err != nil {
		return err
	}
	selected, err := loadSelections(home)
	if err != nil {
		return err
	}
	if selected[key] == "" {
		return nil
	}
	d.global.selected = selected[key]
	if !cmd.Root().PersistentFlags().Changed("stack") && d.getenv("DEVCTL_STACK") == "" {
		d.global.stack = d.global.selected
	}
	return nil
}

// firstStack offers the stacks of the project as the only argument.
func firstStack(d *deps) cobra.CompletionFunc {
	all := completeStacks(d)
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return all(cmd, args, toComplete)
	}
}
