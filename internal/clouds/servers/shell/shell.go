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
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"devctl/internal/base/lists"
)

// Host is a server.
type Host struct {
	Target string // [user@]host[:port]; host may be an alias
	Fresh  bool   // log in again, even if the user's configuration shares a connection
}

// ErrUnreachable means that no connection came about, or that it broke. A refused login is another error.
var ErrUnreachable = errors.New("no connection")

// failed is ssh's own exit code.
const failed = 255

const asRoot = `[ "$(id -u)" = 0 ] || set -- sudo -n -- env "SSH_CONNECTION=$SSH_CONNECTION" "$@"; exec "$@"`

// Args returns the last arguments of ssh for a command that runs as root. It gets each word of argv as it is.
func (h Host) Args(argv ...string) []string {
	args := []string{
		"-o", "LogLevel=ERROR", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=10",
		"-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes",
	}
	if h.Fresh {
		args = append(args, "-o", "ControlPath=none")
	}
	args = append(args, h.destination()...)
	return append(args, Quote(append([]string{"/bin/sh", "-c", asRoot, "devctl"}, argv...)))
}

func (h Host) destination() []string {
	if host, port, found := strings.Cut(h.Target, ":"); found {
		return []string{"-p", port, "--", host}
	}
	return []string{"--", h.Target}
}

// Quote returns the words as text that a shell splits into the same words.
func Quote(words []string) string {
	quoted := lists.Map(words, func(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" })
	return strings.Join(quoted, " ")
}

// Run runs a command without asking the user anything. Secrets belong in stdin, because others can read arguments.
func (h Host) Run(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
	strict, err := h.isStrict(ctx)
	if err != nil {
		return err
	}
	args := []string{"-T", "-o", "BatchMode=yes"}
	if !strict {
		args = append(args, "-o", "StrictHostKeyChecking=accept-new")
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "ssh", append(args, h.Args(argv...)...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the first Ctrl-C lets a step finish
	cmd.WaitDelay = 5 * time.Second                      // a ProxyCommand may keep the streams open
	err = cmd.Run()
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return h.explain(cmd.ProcessState.ExitCode(), cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
}

// Script runs a shell script that stops at its first error, and returns its output.
func (h Host) Script(ctx context.Context, stdin io.Reader, script string, args ...string) (string, error) {
	const preamble = "umask 022; export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin\n"
	var out strings.Builder
	err := h.Run(ctx, stdin, &out, append([]string{"/bin/sh", "-euc", preamble + script, "devctl"}, args...)...)
	return strings.TrimSpace(out.String()), err
}

var (
	loginRefused = regexp.MustCompile(`Permission denied \(|Too many authentication failures`)
	sudoRefused  = regexp.MustCompile(`sudo: (a password is required|not found)|sudoers`)
)

// explain returns the error of a failed ssh.
func (h Host) explain(code int, said string) error {
	switch {
	case sudoRefused.MatchString(said):
		return fmt.Errorf("%s cannot become root: log in as root, or allow sudo without a password", h.Target)
	case code != failed:
		return errors.New(said)
	case strings.Contains(said, "HOST IDENTIFICATION HAS CHANGED"):
		return fmt.Errorf("the host key of %s has changed: if you have reinstalled the server, "+
			"remove the old key with `ssh-keygen -R HOST`", h.Target)
	case strings.Contains(said, "Host key verification failed"):
		return fmt.Errorf("the host key of %s is unknown: add it to your known_hosts", h.Target)
	case loginRefused.MatchString(said):
		return fmt.Errorf("%s refuses your SSH keys: install one with `ssh-copy-id`, or unlock it with `ssh-add`", h.Target)
	}
	return fmt.Errorf("%w to %s: %s", ErrUnreachable, h.Target, strings.Join(strings.Fields(said), " "))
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
	out, err := exec.CommandContext(ctx, "ssh", append([]string{"-G", "-T"}, h.destination()...)...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return "", errors.New("this machine has no ssh: install OpenSSH's client")
	}
	if err != nil {
		return "", fmt.Errorf("read your SSH configuration: %w: %s", cmp.Or(ctx.Err(), err), bytes.TrimSpace(out))
	}
	_, rest, _ := strings.Cut("\n"+string(out), "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value, nil
}

// Address returns the IPv4 address that the target stands for.
func (h Host) Address(ctx context.Context) (string, error) {
	name, err := h.setting(ctx, "hostname")
	if err != nil {
		return "", err
	}
	found, err := net.DefaultResolver.LookupIP(ctx, "ip4", name)
	if err != nil {
		return "", fmt.Errorf("find the IPv4 address of %s: %w", h.Target, err)
	}
	return found[0].String(), nil
}
