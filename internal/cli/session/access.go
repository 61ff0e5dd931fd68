package session

import (
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/api/directory"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops/access"
)

// bindAccess selects the stack that the file of --access is for.
func (s *Session) bindAccess(cmd *cobra.Command) error {
	switch {
	case s.worksWithAccess(cmd):
	case s.InApp():
		const text = "this command is about the whole stack, so run it in the repository that owns the stack%s"
		return cmdutil.Usagef(cmd, text, s.accessibleSiblings(cmd))
	default:
		const text = "--access does not work with this command, which needs the stack's project and state%s"
		return cmdutil.Usagef(cmd, text, s.accessibleSiblings(cmd))
	}

	var err error
	s.Access, err = access.Read(s.Global.Access, s.Now())
	s.Global.Stack = s.Access.Stack
	if err == nil {
		directory.Refresh(cmd.Context(), (*api.AccessFile)(&s.Access))
	}
	return err
}

// worksWithAccess reports whether the access file is enough for a command. An app's files need no state.
func (s *Session) worksWithAccess(cmd *cobra.Command) bool {
	return cmdutil.Controllers.In(cmd) || s.InApp() && cmdutil.Project.In(cmd)
}

// accessibleSiblings returns the end of a refusal: the commands of the same group that work, if there are any.
func (s *Session) accessibleSiblings(cmd *cobra.Command) string {
	group := cmd.Parent()
	if !group.HasParent() {
		return ""
	}

	var siblings []string
	for _, other := range lists.Filter(group.Commands(), s.worksWithAccess) {
		siblings = append(siblings, group.Name()+" "+other.Name())
	}
	if len(siblings) == 0 {
		return ""
	}
	return "; it works with: " + strings.Join(siblings, ", ")
}
