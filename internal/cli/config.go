package cli

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/ops/compose"
	"devctl/stacks"
)

func newConfigCommand(d *deps) *cobra.Command {
	return newGroup(&cobra.Command{
		Use:   "config",
		Short: "Describe, check and compare specs",
		Long: `Describes the keys of a spec (stacks/Pulumi.<stack>.yaml), checks specs and compares them. These commands change
nothing.`,
		Example: `  devctl config check
  devctl config diff staging prod
  devctl config schema`,
	}, newConfigCheckCommand(d), newConfigDiffCommand(d), newConfigSchemaCommand(d))
}

func newConfigSchemaCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of specs",
		Long: `Prints the JSON Schema of specs, which lets editors complete and check them. Write it to a file, and start the
spec with the line "# yaml-language-server: $schema=FILE".`,
		Example: "  devctl config schema > stacks/schema.json",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(d.streams.Out, strings.TrimRight(string(stacks.Schema()), "\n")+"\n")
			return err
		},
	}
}

func newConfigCheckCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:   "check [FILE|-]",
		Short: "Check a spec and report all problems at once",
		Long: `Checks the spec of the stack, a file, or stdin ("-"). It reports all problems at once, each with its line, its
value and what is valid. If there are problems, the exit code is 2.`,
		Example: `  devctl config check
  devctl config check stacks/Pulumi.local.yaml
  sed 's/count: 3/count: 4/' stacks/Pulumi.local.yaml | devctl config check -`,
		Args: atMostOne("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return checkStack(d)
			}
			return checkFile(d, args[0])
		},
	}
}

func checkStack(d *deps) error {
	spec, err := d.checkedSpec()
	if err != nil {
		return err
	}
	if _, err := d.services().Load(spec, &compose.Vault{}); err != nil {
		return err
	}
	return checked(d, "the spec of stack "+spec.Stack, spec)
}

func checkFile(d *deps, file string) error {
	name, data, err := readFile(d, file)
	if err != nil {
		return err
	}
	spec, err := stacks.Parse(name, data, stackOf(file, d.global.stack))
	if err != nil {
		return err
	}
	if len(spec.Services) > 0 {
		d.global.stack = spec.Stack
		d.say("This does not check its Compose files: %s does.", d.command("config check"))
	}
	return checked(d, name, spec)
}

func readFile(d *deps, file string) (name string, data []byte, err error) {
	data, err = readInput(d, file)
	if err != nil {
		return "", nil, &usageError{command: "devctl config check", err: fmt.Errorf("read spec: %w", err)}
	}
	if file == "-" {
		file = "stdin"
	}
	return file, data, nil
}

// stackOf returns the stack named by a spec's file name, or else the selected stack.
func stackOf(file, stack string) string {
	name, isSpec := strings.CutPrefix(filepath.Base(file), "Pulumi.")
	if name, isYAML := strings.CutSuffix(name, ".yaml"); isSpec && isYAML && name != "" {
		return name
	}
	return stack
}

func checked(d *deps, what string, spec *stacks.Spec) error {
	if d.global.quiet {
		return nil
	}
	endpoint := fmt.Sprintf("on port %d", spec.EndpointPort()) // a cloud chooses the address
	if host := cmp.Or(spec.EndpointAddress(), spec.EndpointName()); host != "" {
		endpoint = joinPort(host, spec.EndpointPort())
	}
	_, err := fmt.Fprintf(d.streams.Err, "%s is valid: provider %s, %d nodes, endpoint %s\n", what, spec.Provider, spec.Size(), endpoint)
	return err
}
