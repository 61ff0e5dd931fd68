package session

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/api/directory"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops/access"
)

// accessible are the commands that need nothing but the controllers. "deploy" and "volume import" also need the project.
var accessible = []string{
	"deploy", "status", "console", "top", "logs", "run", "ssh", "forward", "service list", "service show", "service mark",
	"service restart", "service stop", "service start", "history", "rollback", "access link", "access logout", "metrics show", "metrics config",
	"redis", "redis create", "redis list", "redis show", "redis update", "redis switchover", "redis delete", "redis send", "redis bench",
	"redis import", "redis export", "redis connect",
	"postgres create", "postgres list", "postgres show", "postgres update", "postgres switchover", "postgres restore", "postgres delete",
	"postgres import", "postgres export", "postgres connect", "postgres rotate", "backup create",
	"exec", "cp", "volume list", "volume export", "volume import", "volume move", "volume delete",
	"alarms", "alarms list", "alarms silence", "alarms unsilence", "alarms test", "alarms shrink", "env list", "env delete",
	"reboot",
}

// bindAccess selects the stack that the file of --access is for.
func (d *Session) bindAccess(cmd *cobra.Command) error {
	_, command, _ := strings.Cut(cmd.CommandPath(), " ")
	switch {
	case slices.Contains(accessible, command), d.InApp() && slices.Contains(ofApps, command):
	case d.InApp():
		return cmdutil.Usagef(cmd, "this command is about the whole stack, so run it in the repository that owns the stack%s", accessibleSiblings(command))
	default:
		return cmdutil.Usagef(cmd, "--access does not work with this command, which needs the stack's project and state%s",
			accessibleSiblings(command))
	}
	var err error
	d.Access, err = access.Read(d.Global.Access, d.Now())
	d.Global.Stack = d.Access.Stack
	if err == nil {
		directory.Refresh(cmd.Context(), (*api.AccessFile)(&d.Access))
	}
	return err
}

// accessibleSiblings returns the end of a refusal: the commands of the same group that work, if there are any.
func accessibleSiblings(command string) string {
	group, _, _ := strings.Cut(command, " ")
	var siblings []string
	for _, other := range accessible {
		if strings.HasPrefix(other, group+" ") {
			siblings = append(siblings, other)
		}
	}
	if len(siblings) == 0 {
		return ""
	}
	return "; it works with: " + strings.Join(siblings, ", ")
}
