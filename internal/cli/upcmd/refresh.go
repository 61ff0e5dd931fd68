package upcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
)

func NewRefreshCommand(d *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "refresh",
		Short: "Detect drift, and update the state from the real resources",
		Long: `Checks every resource of the stack, and records in the state what was changed or deleted outside devctl. It
changes no machines. "up" also checks the resources, and repairs them.`,
		Example: `  devctl refresh
  devctl refresh --yes && devctl preview`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: d.Asking(func(cmd *cobra.Command, _ []string) error {
			return runRefresh(cmd.Context(), d)
		}),
	}
}

func runRefresh(ctx context.Context, d *session.Session) error {
	spec, release, err := d.Begin(ctx, "refresh")
	if err != nil {
		return err
	}
	defer release()
	if err := d.CheckUpgradable(ctx); err != nil {
		return err
	}

	env, err := d.Open(ctx, spec.Stack, spec, nil)
	if err != nil {
		return err
	}
	defer env.Close()
	if !env.Exists() {
		return d.NotUp(ctx, spec.Stack)
	}

	if err := d.Prompt().Confirm(ctx, fmt.Sprintf("Update the state of stack %s from its real resources?", spec.Stack)); err != nil {
		return err
	}
	account := d.LeftoversOf(spec.Stack, spec, env)
	adopted, err := account.AdoptSuccessors(ctx)
	if err != nil {
		return err
	}

	show := d.Display()
	defer show.Close()

	var drift []engine.Event
	refresh := func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		return env.Refresh(ctx, func(e engine.Event) {
			if e.Kind == engine.KindFinished && (e.Op == engine.OpUpdate || e.Op == engine.OpDelete) {
				drift = append(drift, e)
				return
			}
			each(e)
		})
	}
	if _, err := session.RunOperation(ctx, d, show, refresh, "Refreshing stack "+spec.Stack, "Refreshed stack "+spec.Stack); err != nil {
		return err
	}
	show.Close()

	rules, err := account.ForeignRules(ctx)
	if err != nil {
		return err
	}
	for _, rule := range rules {
		d.Say("drift: %s.", rule)
	}

	drift = slices.DeleteFunc(drift, func(e engine.Event) bool { return resources.OnlyGotTags(spec.Provider, e) })
	for _, e := range drift {
		found := map[engine.Op]string{engine.OpUpdate: "changed", engine.OpDelete: "deleted"}[e.Op]
		d.Say("%s: %s", resources.Noun(e.Type, e.Name), found)
	}
	switch {
	case len(drift) == 0 && adopted:
		d.Say("%s updates the addresses in the outputs.", d.Command("up"))
	case len(drift) == 0:
		d.Say("No changes: the state of stack %s is up to date.", spec.Stack)
	default:
		d.Say("%s repairs it.", d.Command("up"))
	}
	return nil
}
