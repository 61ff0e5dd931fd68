package session

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/api/directory"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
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

// bindStack finds the command's stack, and the access file for it. A file in the checkout only takes the place of a
// state that this machine lacks: an admin's checkout also has the files that were granted to others.
func (s *Session) bindStack(cmd *cobra.Command) error {
	if err := s.ignoreAccessFiles(); err != nil {
		return err
	}

	if s.Global.Access != "" {
		return s.bindAccess(cmd)
	}
	if err := s.bindSelectedStack(cmd); err != nil {
		return err
	}
	s.bindOnlyStack(cmd)

	file := s.accessFiles()[s.Global.Stack]
	if file == "" || s.projectFolder() == "" || !cmdutil.Controllers.In(cmd) || s.isAdmin(file) {
		return nil
	}
	s.Global.Access = file
	return s.bindAccess(cmd)
}

// isAdmin reports whether this machine seems to have the stack's state, without asking a bucket: it has used the state,
// has its passphrase, or has granted the access file.
func (s *Session) isAdmin(accessFile string) bool {
	o, err := s.EngineOptions(engine.Options{Stack: s.Global.Stack})
	if err != nil { // the command reports it
		return true
	}
	path, _ := physicalPath(accessFile) // it was just read
	return o.IsKnown() || o.Passphrase != "" || slices.Contains(s.exports(), path)
}
