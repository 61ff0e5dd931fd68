package rediscmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
)

func addSetFlag(cmd *cobra.Command, set *[]string) {
	usage := "`SETTING=VALUE` for " + api.RedisEviction + " or " + api.RedisEvents + "; can be repeated"
	cmd.Flags().StringArrayVar(set, "set", nil, usage)
}

// parseSettings reads the values of --set and --reset.
func parseSettings(cmd *cobra.Command, set, reset []string) (settings api.RedisSettings, _ error) {
	var problems []error
	for _, name := range reset {
		problems = append(problems, settings.Set(name, ""))
	}
	for _, text := range set {
		name, value, found := strings.Cut(text, "=")
		if !found {
			problems = append(problems, fmt.Errorf("--set is %q, must be SETTING=VALUE", text))
			continue
		}
		problems = append(problems, settings.Set(name, value))
	}
	if err := errors.Join(problems...); err != nil {
		return settings, cmdutil.Usagef(cmd, "%s", err)
	}
	return settings, nil
}
