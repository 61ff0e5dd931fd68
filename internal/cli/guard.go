package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/api"
	"devctl/internal/ops"
	"devctl/stacks"

	"github.com/spf13/cobra"
)

func addAllowReplace(d *deps, cmd *cobra.Command, allowed *[]string) {
	cmd.Flags().StringSliceVar(allowed, "allow-replace", nil, "allow deleting or replacing `NAME`: a main or data node, a disk or the network; repeatable")
	mustRegister(cmd, "allow-replace", completeLosses(d))
}

// completeLosses completes what --allow-replace takes.
func completeLosses(d *deps) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		spec, err := d.spec()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return ops.Losable(spec, nil), cobra.ShellCompDirectiveNoFileComp
	}
}

// guard refuses losses that --allow-replace does not name.
func guard(spec *stacks.Spec, losses []ops.Loss, allowed []string) error {
	if err := checkAllowed("devctl up", spec, losses, allowed); err != nil {
		return err
	}
	return ops.Guard(spec, losses, allowed)
}

// checkAllowed refuses unknown names in --allow-replace.
func checkAllowed(command string, spec *stacks.Spec, losses []ops.Loss, allowed []string) error {
	known := ops.Losable(spec, losses)
	for _, name := range allowed {
		switch {
		case slices.Contains(known, name):
		case strings.HasPrefix(name, string(api.RoleWorker)):
			return &usageError{command: command, err: fmt.Errorf("--allow-replace does not take %q: workers hold no data, and need no permission", name)}
		default:
			return &usageError{command: command, err: fmt.Errorf("--allow-replace does not take %q: stack %q has no such node%s (use %s)", name, spec.Stack, didYouMean(name, known), strings.Join(known, ", "))}
		}
	}
	return nil
}

// makeWay calls a step that protects the other nodes from the losses. A stack that was never complete has no others.
func makeWay(ctx context.Context, d *deps, stack string, losses []ops.Loss, step func(ops.Stack, *stacks.Outputs) error) error {
	if len(losses) == 0 {
		return nil // without reading the outputs
	}
	return onStack(d, func() (*stacks.Outputs, error) { return readOutputs(ctx, d, stack) }, step)
}
