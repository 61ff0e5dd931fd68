package cmdutil

import "github.com/spf13/cobra"

// Need is something that a command cannot work without. It decides whether the command accepts an access file, and
// whether it runs in an app's directory.
type Need string

// Each command declares NoStack, State, or at least one of Controllers and Project.
const (
	// NoStack is for commands that use no stack. An app's directory and an access file change nothing for them.
	NoStack Need = "no stack"
	// Controllers are the stack's API, for which an access file is enough.
	Controllers Need = "controllers"
	// Project stands for the Compose files and secrets in a repository, which may be that of an app.
	Project Need = "project"
	// State stands for the stack's own spec and Pulumi's state. Only the repository that owns the stack has them.
	State Need = "state"

	// PinnedVersion is also needed by commands that decide what machines run. Others work with any compatible devctl,
	// as in an emergency.
	PinnedVersion Need = "pinned version"
)

// Needs returns the Annotations of a command.
func Needs(all ...Need) map[string]string {
	annotations := map[string]string{}
	for _, need := range all {
		annotations[string(need)] = "needed"
	}
	return annotations
}

// In reports whether a command has declared the need.
func (n Need) In(cmd *cobra.Command) bool { return cmd.Annotations[string(n)] != "" }
