// Package alarmcmd has the commands for alarms.
package alarmcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
)

// NewAlarmsCommand returns the command that lists alarms, with its subcommands.
func NewAlarmsCommand(sess *session.Session) *cobra.Command {
	list := newListCommand(sess)
	cmd := &cobra.Command{
		Use:   "alarms",
		Short: "List, silence and test alarms (Prometheus alerts)",
		Long: `Lists, silences and tests alarms. You can leave out the word "list".

The key devctl:alarms in the spec turns alarms on, and says where they go.`,
		Example: `  devctl alarms list
  devctl alarms test
  devctl alarms silence DiskNearlyFull node=data-1 --for 4h`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cobra.ArbitraryArgs, // RunE has a better error
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cmdutil.UnknownCommand(cmd, args[0])
			}
			return list.RunE(cmd, args)
		},
	}
	cmd.Flags().AddFlagSet(list.Flags())
	cmd.AddCommand(list, newSilenceCommand(sess), newUnsilenceCommand(sess), newTestCommand(sess), newShrinkCommand(sess))
	return cmd
}

func newListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:         "list",
		Short:       "List the firing and the recent alarms",
		Long:        "Lists the firing alarms, those of the last week, the silences, and the services that alarms have scaled up.",
		Example:     "  devctl alarms list",
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withAlarms(cmd.Context(), sess, func(_ session.AlarmAPI, now api.Alarms) error {
				if err := checkKnown(sess, now); err != nil {
					return err
				}
				return sess.Write(format, now, lines(sess, now)...)
			})
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

// withAlarms connects to a stack that has alarms.
func withAlarms(ctx context.Context, sess *session.Session, use func(c session.AlarmAPI, now api.Alarms) error) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := c.Alarms(ctx)
	switch {
	case err != nil:
		return err
	case !now.Enabled:
		return ops.WithNext(fmt.Errorf("alarms are off in stack %q", sess.Global.Stack),
			"add a receiver to the spec, such as `devctl:alarms: {chat: {}}`, and run %s", "up")
	}
	return use(c, now)
}

// checkKnown fails if the lists are unknown. Empty ones would look like good news.
func checkKnown(sess *session.Session, now api.Alarms) error {
	if now.Problem == "" {
		return nil
	}
	return ops.WithNext(fmt.Errorf("get the alarms of stack %q: %s", sess.Global.Stack, now.Problem), "%s", "status")
}

func lines(sess *session.Session, now api.Alarms) []string {
	out := []string{"No alarm is firing."}
	if len(now.Firing) > 0 {
		g := output.NewGrid("ALARM", "SEVERITY", "FOR", "SUMMARY", "LABELS")
		for _, a := range now.Firing {
			g.Row(a.Name, severity(a, sess.OutStyle()), view.Age(sess.Now().Sub(a.Since)), a.Summary, a.Labels.String())
		}
		out = g.Lines()
	}
	if len(now.Recent) > 0 {
		g := output.NewGrid("RESOLVED", "AGO", "AFTER", "SUMMARY")
		for _, a := range now.Recent {
			g.Row(a.Name, view.Age(sess.Now().Sub(a.Until)), view.Age(a.Until.Sub(a.Since)), a.Summary)
		}
		out = append(append(out, ""), g.Lines()...)
	}
	if len(now.Silences) > 0 {
		g := output.NewGrid("SILENCE", "LEFT", "COMMENT")
		for _, s := range now.Silences {
			g.Row(s.Selector(), view.Age(s.Until.Sub(sess.Now())), s.Comment)
		}
		out = append(append(out, ""), g.Lines()...)
	}
	out = append(out, "")
	for _, name := range session.SortedKeys(now.Grown) {
		out = append(out, fmt.Sprintf("%s has grown to %d instances; %s undoes this.", name, now.Grown[name], sess.Command("alarms shrink "+name)))
	}
	return append(out, destination(now.Receivers))
}

func severity(a api.Alarm, s output.Style) string {
	switch {
	case a.Silenced:
		return s.Faint("silenced")
	case a.Severity == api.SeverityCritical:
		return s.Bad(a.Severity)
	}
	return s.Warn(a.Severity)
}

func destination(receivers []string) string {
	if len(receivers) == 0 {
		return "Alarms have no receiver: add mail, webhook or chat to devctl:alarms in the spec."
	}
	return "Alarms go to: " + strings.Join(receivers, ", ") + "."
}

func newShrinkCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "shrink SERVICE",
		Short:             "Remove the instances that alarms have added",
		Long:              "Scales a service back down to the replicas in its Compose file. It scales up again if the alarm still fires.",
		Example:           "  devctl alarms shrink web",
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("SERVICE"),
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withAlarms(cmd.Context(), sess, func(c session.AlarmAPI, _ api.Alarms) error {
				if err := c.Shrink(cmd.Context(), args[0]); err != nil {
					return err
				}
				sess.Say("%s returns to the replicas in its Compose file.", args[0])
				return nil
			})
		},
	}
}
