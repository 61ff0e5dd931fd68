package session

import (
	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/prompt"
)

// MayAsk fails if the command has to ask and there is no terminal. Commands call it before they do anything.
func MayAsk(cmd *cobra.Command, s *Session) error {
	if s.Global.Yes || s.Streams.InTerminal && s.Streams.ErrTerminal {
		return nil
	}
	return cmdutil.Usagef(cmd, "%s needs confirmation, and there is no terminal: use --yes or set DEVCTL_YES=true", cmd.CommandPath())
}

// Asking calls MayAsk before a command that always asks.
func (s *Session) Asking(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := MayAsk(cmd, s); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// Prompt returns what asks the user questions.
func (s *Session) Prompt() prompt.Prompter {
	return prompt.Prompter{In: s.Streams.In, Err: s.Streams.Err, Hidden: s.Streams.Hidden, Yes: s.Global.Yes}
}
