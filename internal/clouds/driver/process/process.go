// Package process describes a command on a node. It is apart from package driver, because supervisors must not link the spec.
package process

import "io"

// Size is the size of a terminal in characters.
type Size struct{ Width, Height uint }

// Options describe a command to run on a node.
type Options struct {
	Argv   []string
	Stdin  io.Reader // may be nil
	Stdout io.Writer
	Stderr io.Writer // not used with TTY
	TTY    bool
	Env    []string // NAME=VALUE; unlike Argv, only root can see it on the node
	// Tied ends the command when the connection ends. The command cannot read Stdin then.
	Tied bool
	// Sizes sends the terminal's size, at the start and after each change. It may be nil.
	Sizes <-chan Size
}
