// Package shell runs commands as root on a server, with the user's own ssh and its configuration.
package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"devctl/internal/base/child"
)

// Host is a server.
type Host struct {
	Target string // [user@]host[:port]; host may be an alias
	Fresh  bool   // log in again, even if the user's configuration shares a connection
}

// Args returns the last arguments of ssh for a command that runs as root. It gets each word of argv as it is.
// Its output follows that of the login, so they are for a terminal.
func (h Host) Args(argv ...string) []string {
	timeout := "ConnectTimeout=10"
	if _, isSlow := slowTargets.Load(h.Target); isSlow {
		timeout = "ConnectTimeout=45"
	}
	args := []string{
		"-o", "LogLevel=ERROR", "-o", timeout, "-o", "ServerAliveInterval=10",
		"-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes",
	}
	if h.Fresh {
		args = append(args, "-o", "ControlPath=none")
	}
	args = append(args, h.destination()...)
	return append(args, loginCommand(argv))
}

func (h Host) destination() []string {
	if host, port, found := strings.Cut(h.Target, ":"); found {
		return []string{"-p", port, "--", host}
	}
	return []string{"--", h.Target}
}

// slowTargets have accepted a connection, and then not answered in time. Such a server is busy rather than dead.
var slowTargets sync.Map

// Run runs a command without asking the user anything. Secrets belong in stdin, because others can read arguments.
func (h Host) Run(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
	err := h.runOnce(ctx, stdin, stdout, argv)
	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "timed out during banner exchange") {
		return err
	}
	_, wasSlow := slowTargets.LoadOrStore(h.Target, true)
	if wasSlow || stdin != nil { // ssh may have got a part of the input, so only the caller can repeat the command
		return err
	}
	return h.runOnce(ctx, nil, stdout, argv)
}

func (h Host) runOnce(ctx context.Context, stdin io.Reader, stdout io.Writer, argv []string) error {
	strict, err := h.isStrict(ctx)
	if err != nil {
		return err
	}
	args := []string{"-T", "-o", "BatchMode=yes"}
	if !strict {
		args = append(args, "-o", "StrictHostKeyChecking=accept-new")
	}
	var stderr bytes.Buffer
	args = append(args, h.Args(through(markOutput, through(markErrors, argv))...)...)
	cmd := exec.CommandContext(ctx, "ssh", args...)
	cmd.Stdin, cmd.Stderr = stdin, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the first Ctrl-C lets a step finish
	r, err := run(ctx, cmd, stdout)
	if err != nil {
		return err
	}
	return h.explain(r, stderr.String())
}

// Pipe runs a user's command without a terminal, and returns its exit code or that of ssh, which may ask the user.
func (h Host) Pipe(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer, argv ...string) (int, error) {
	cmd := exec.CommandContext(ctx, "ssh", append([]string{"-T"}, h.Args(through(markOutput, argv)...)...)...)
	cmd.Stdin, cmd.Stderr = stdin, stderr
	r, err := run(ctx, cmd, stdout)
	switch {
	case err != nil:
		return 0, err
	case r.exit < 0:
		return 0, fmt.Errorf("run ssh: %s", r.status)
	case !r.passed && r.exit != failed:
		return 0, h.explainLogin(r, "")
	}
	return r.exit, nil
}

// result is how ssh has ended.
type result struct {
	login
	exit   int    // -1 after a signal
	status string // the same in words
}

// run waits for ssh, and for stdout to take all output of the command.
func run(ctx context.Context, cmd *exec.Cmd, stdout io.Writer) (result, error) {
	cmd.WaitDelay = 5 * time.Second // a ProxyCommand may keep stderr open
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return result{}, fmt.Errorf("start ssh: %w", cmp.Or(context.Cause(ctx), err))
	}
	stop := context.AfterFunc(ctx, func() { output.Close() }) // a shared connection outlives its client
	defer stop()
	l, lost := copyAfterLogin(stdout, output)
	if lost != nil {
		_ = cmd.Process.Kill() // it may have ended
	}
	err = cmd.Wait()
	switch {
	case ctx.Err() != nil && cmp.Or(lost, err) != nil:
		return result{}, context.Cause(ctx)
	case lost != nil:
		return result{}, fmt.Errorf("pass on the output of ssh: %w", lost)
	case err != nil && !errors.Is(err, exec.ErrWaitDelay) && !errors.As(err, new(*exec.ExitError)):
		return result{}, fmt.Errorf("run ssh: %w", err)
	}
	return result{l, cmd.ProcessState.ExitCode(), cmd.ProcessState.String()}, nil
}

// Script runs a shell script that stops at its first error, and returns its output.
func (h Host) Script(ctx context.Context, stdin io.Reader, script string, args ...string) (string, error) {
	const preamble = "umask 022; export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin\n"
	var out strings.Builder
	err := h.Run(ctx, stdin, &out, append([]string{"/bin/sh", "-euc", preamble + script, "devctl"}, args...)...)
	return strings.TrimSpace(out.String()), err
}

// strictTargets has the answers of isStrict, which would otherwise start a second ssh for each command.
var strictTargets sync.Map

// isStrict reports whether the user's configuration refuses unknown host keys.
func (h Host) isStrict(ctx context.Context) (bool, error) {
	if strict, known := strictTargets.Load(h.Target); known {
		return strict.(bool), nil
	}
	checking, err := h.setting(ctx, "stricthostkeychecking")
	if err != nil {
		return false, err
	}
	strict := checking == "true"
	strictTargets.Store(h.Target, strict)
	return strict, nil
}

// setting returns a value of the user's configuration for this host. It opens no connection.
func (h Host) setting(ctx context.Context, name string) (string, error) {
	out, err := child.Output(ctx, "ssh", append([]string{"-G", "-T"}, h.destination()...)...)
	if errors.Is(err, exec.ErrNotFound) {
		return "", errors.New("this machine has no ssh: install OpenSSH's client")
	}
	if err != nil {
		return "", fmt.Errorf("read your SSH configuration: %w", cmp.Or(ctx.Err(), err))
	}
	_, rest, _ := strings.Cut("\n"+out, "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value, nil
}

// Address returns the IPv4 address that the target stands for.
func (h Host) Address(ctx context.Context) (string, error) {
	name := h.Target
	if !isIPv6(name) {
		var err error
		if name, err = h.setting(ctx, "hostname"); err != nil {
			return "", err
		}
	}
	if isIPv6(name) {
		return "", fmt.Errorf("%s is reached with IPv6, but a server needs an IPv4 address: give it one, and name that", h.Target)
	}

	found, err := net.DefaultResolver.LookupIP(ctx, "ip4", name)
	if err != nil {
		return "", fmt.Errorf("find the IPv4 address of %s, which a server needs: %w", h.Target, err)
	}
	return found[0].String(), nil
}

// isIPv6 reports whether a target or a host has an IPv6 address. Others have at most the colon before a port.
func isIPv6(target string) bool { return strings.Count(target, ":") > 1 }
