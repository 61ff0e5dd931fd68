package session

import (
	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/prompt"
)

// MayAsk fails if the command has to ask and there is no terminal. Commands call it before they do anything.
func MayAsk(cmd *cobra.Command, d *Session) error {
	if d.Global.Yes || d.Streams.InTerminal && d.Streams.ErrTerminal {
		return nil
	}
	return cmdutil.Usagef(cmd, "%s needs confirmation, and there is no terminal: use --yes or set DEVCTL_YES=true", cmd.CommandPath())
}

// Asking calls MayAsk before a command that always asks.
func (d *Session) Asking(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := MayAsk(cmd, d); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// Prompt returns what asks the user questions.
func (d *Session) Prompt() prompt.Prompter {
	return prompt.Prompter{In: d.Streams.In, Err: d.Streams.Err, Hidden: d.Streams.Hidden, Yes: d.Global.Yes}
}
