package alarmcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

// selector is the arguments NAME [LABEL=VALUE...].
type selector struct {
	name   string
	labels api.Labels
}

func (s *selector) parse(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmdutil.Exactly("NAME")(cmd, args)
	}
	s.name, s.labels = args[0], api.Labels{}
	for _, arg := range args[1:] {
		name, value, _ := strings.Cut(arg, "=")
		if name == "" || value == "" {
			return cmdutil.Usagef(cmd, "invalid label %.80q, must be like node=worker-1", arg)
		}
		if s.labels[name] != "" {
			return cmdutil.Usagef(cmd, "the label %.80q is given twice: run the command once for each value", name)
		}
		s.labels[name] = value
	}
	return nil
}

func newSilenceCommand(sess *session.Session) *cobra.Command {
	var (
		alarms  selector
		length  time.Duration
		comment string
	)
	cmd := &cobra.Command{
		Use:   "silence NAME [LABEL=VALUE...]",
		Short: "Mute the notifications and actions of an alarm for a while",
		Long:  "Silences the alarms with this name and these labels, also those that start later. Run it again to change the time.",
		Example: `  devctl alarms silence NodeDown
  devctl alarms silence DiskNearlyFull node=data-1 --for 48h --comment "larger disk on Monday"`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              alarms.parse,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if length < time.Second {
				return cmdutil.Usagef(cmd, "--for is %s, must be 1s or more", length)
			}
			return withAlarms(cmd.Context(), sess, func(c session.AlarmAPI, _ api.Alarms) error {
				req := api.SilenceRequest{Name: alarms.name, Labels: alarms.labels, Seconds: int(length.Seconds()), Comment: comment}
				s, err := c.Silence(cmd.Context(), req)
				if err != nil {
					return err
				}
				sess.Say("%s is silenced until %s UTC.", s.Selector(), s.Until.UTC().Format(time.DateTime))
				return nil
			})
		},
	}
	cmd.Flags().DurationVar(&length, "for", 2*time.Hour, "length of the silence")
	cmd.Flags().StringVar(&comment, "comment", "", "reason, for your team")
	return cmd
}

func newUnsilenceCommand(sess *session.Session) *cobra.Command {
	var alarms selector
	return &cobra.Command{
		Use:               "unsilence NAME [LABEL=VALUE...]",
		Short:             "Expire a silence early",
		Long:              "Expires the silence with this name and these labels. Without labels, it expires all silences of the alarm.",
		Example:           "  devctl alarms unsilence NodeDown",
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              alarms.parse,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withAlarms(cmd.Context(), sess, func(c session.AlarmAPI, now api.Alarms) error {
				if err := checkKnown(sess, now); err != nil {
					return err
				}
				meant := slices.DeleteFunc(slices.Clone(now.Silences), func(s api.Silence) bool {
					return s.Name != alarms.name || len(alarms.labels) > 0 && !maps.Equal(s.Labels, alarms.labels)
				})
				if len(meant) == 0 {
					return ops.WithNext(fmt.Errorf("%.200q is not silenced", strings.Join(args, " ")), "%s lists the silences", "alarms")
				}
				for _, s := range meant {
					if err := c.EndSilence(cmd.Context(), s.ID); err != nil {
						return err
					}
					sess.Say("%s is no longer silenced.", s.Selector())
				}
				return nil
			})
		},
	}
}
