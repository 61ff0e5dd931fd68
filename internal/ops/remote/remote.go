// Package remote runs commands on cloud machines, with the SSH client of this machine.
package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"devctl/internal/base/shellwords"
	"devctl/internal/clouds/servers/shell"
)

// user is the user of Fedora CoreOS that may become root.
const user = "core"

// Machine is a machine of a stack.
type Machine struct {
	// ID is the cloud's ID of the machine. A new machine can get the address of an old one, but has another key.
	ID      string
	Address string // host, or host:port
	// Own takes their place for the user's own server, see shell.Host. The user's SSH config then decides about its key.
	Own string
}

// Session is where a command runs, and with which streams.
type Session struct {
	Machine
	Via        Machine // the machine through which this one can be reached; empty if it has a public address
	KnownHosts string  // file with the keys of known machines
	Terminal   bool    // the streams are a terminal, and the command gets one too
	Stdin      io.Reader
	Stdout     io.Writer
	Stderr     io.Writer
}

// ErrSSH means that SSH could not run the command. It has written the reason to Stderr.
var ErrSSH = errors.New("ssh failed")

// failed is SSH's own exit code.
const failed = 255

// Exec runs a command as root and returns its exit code.
func Exec(ctx context.Context, s Session, argv []string) (exit int, err error) {
	if s.Own != "" && !s.Terminal {
		exit, err = shell.Host{Target: s.Own}.Pipe(ctx, s.Stdin, s.Stdout, s.Stderr, argv...)
	} else {
		exit, err = s.run(ctx, argv)
	}
	if exit == failed {
		return 0, ErrSSH
	}
	return exit, err
}

// run gives the session's streams to ssh, and returns its exit code.
func (s Session) run(ctx context.Context, argv []string) (exit int, err error) {
	cmd := exec.CommandContext(ctx, "ssh", s.args(argv)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.Stdin, s.Stdout, s.Stderr
	err = cmd.Run()
	switch ended, hasEnded := errors.AsType[*exec.ExitError](err); {
	case hasEnded && ended.ExitCode() > 0:
		return ended.ExitCode(), nil
	case err != nil:
		return 0, fmt.Errorf("run ssh: %w", err)
	}
	return 0, nil
}

// args returns the arguments of ssh. The remote shell gets each word of argv as it is.
func (s Session) args(argv []string) []string {
	if s.Own != "" {
		return append([]string{"-t"}, shell.Host{Target: s.Own}.Args(argv...)...)
	}
	args := s.options(s.Machine)
	if s.Via.Address != "" {
		jump := append([]string{"ssh"}, s.options(s.Via)...)
		args = append(args, "-o", "ProxyCommand="+shellwords.Join(append(jump, "-W", "[%h]:%p", target(s.Via))))
	}
	if s.Terminal {
		args = append(args, "-t")
	}
	return append(args, target(s.Machine), "--", shellwords.Join(append([]string{"sudo", "--"}, argv...)))
}

// options makes SSH remember the key of a machine, and not of an address. SSH gives up on a machine that does not respond.
func (s Session) options(m Machine) []string {
	return []string{
		"-o", "LogLevel=ERROR", "-o", "StrictHostKeyChecking=accept-new", "-o", `UserKnownHostsFile="` + s.KnownHosts + `"`, "-o", "HostKeyAlias=devctl-" + m.ID,
		"-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=15",
	}
}

func target(m Machine) string { return "ssh://" + user + "@" + m.Address }
