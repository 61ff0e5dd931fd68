package session

import (
	"strings"

	"devctl/internal/base/shellwords"
	"devctl/stacks"
)

// HasOwnProgram reports whether the project's own Pulumi program creates the selected stack. It only creates those on clouds.
func (d *Session) HasOwnProgram() bool {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil || !project.OwnProgram { // the code that needs a project or a spec reports its error
		return false
	}
	spec, err := project.Load(d.Global.Stack)
	return err == nil && spec.Facts().Rented
}

// Command returns a devctl command to paste, for the same stack and project. Only Pulumi changes the resources of an
// own program, so the commands that do the same there take the place of those that would.
func (d *Session) Command(rest string) string {
	verb, flags, _ := strings.Cut(rest, " ")
	switch {
	case verb == "up" && strings.HasPrefix(flags, "--remove-app") && d.HasOwnProgram():
		return d.devctl("deploy " + flags)
	case verb == "up" && d.HasOwnProgram():
		return d.Pulumi(verb) + " && " + d.devctl("deploy")
	case verb == "destroy" && d.HasOwnProgram():
		return d.devctl(strings.TrimSpace("destroy --unprotect "+flags)) + " && " + d.Pulumi(verb)
	case (verb == "preview" || verb == "refresh") && d.HasOwnProgram():
		return d.Pulumi(verb)
	}
	return d.devctl(rest)
}

// Pulumi returns a command of Pulumi's CLI to paste, for the same stack and project.
func (d *Session) Pulumi(verb string) string {
	command := "pulumi " + verb + " -s " + shellwords.Readable(d.Global.Stack)
	if d.Global.Dir != "" && d.Global.Dir != "." {
		command += " -C " + shellwords.Readable(d.Global.Dir)
	}
	return command
}
