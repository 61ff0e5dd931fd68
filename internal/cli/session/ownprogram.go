package session

import (
	"strings"

	"devctl/internal/base/shellwords"
	"devctl/stacks"
)

// HasOwnProgram reports whether the project's own Pulumi program creates the selected stack. It only creates those on clouds.
func (s *Session) HasOwnProgram() bool {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil || !project.OwnProgram { // the code that needs a project or a spec reports its error
		return false
	}
	spec, err := project.Load(s.Global.Stack)
	return err == nil && spec.Facts().Rented
}

// Command returns a devctl command to paste, for the same stack and project. Only Pulumi changes the resources of an
// own program, so the commands that do the same there take the place of those that would.
func (s *Session) Command(rest string) string {
	verb, flags, _ := strings.Cut(rest, " ")
	switch {
	case verb == "up" && strings.HasPrefix(flags, "--remove-app") && s.HasOwnProgram():
		return s.devctl("deploy " + flags)
	case verb == "up" && s.HasOwnProgram():
		return s.Pulumi(verb) + " && " + s.devctl("deploy")
	case verb == "destroy" && s.HasOwnProgram():
		return s.devctl(strings.TrimSpace("destroy --unprotect "+flags)) + " && " + s.Pulumi(verb)
	case (verb == "preview" || verb == "refresh") && s.HasOwnProgram():
		return s.Pulumi(verb)
	}
	return s.devctl(rest)
}

// Pulumi returns a command of Pulumi's CLI to paste, for the same stack and project.
func (s *Session) Pulumi(verb string) string {
	command := "pulumi " + verb + " -s " + shellwords.Readable(s.Global.Stack)
	if s.Global.Dir != "" && s.Global.Dir != "." {
		command += " -C " + shellwords.Readable(s.Global.Dir)
	}
	return command
}
