// Package execd runs the commands that users send through the controllers. The agent's sandbox cannot run podman, so
// each command gets a short-lived unit.
package execd

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/base/child"
	"devctl/internal/base/duplex"
	"devctl/internal/kinds/kind"
)

// Command is what such a unit runs.
var Command = kind.Command{Use: "exec SOCKET", Help: "run a user's command for the agent at this socket", Run: run}

func run(_ context.Context, c kind.Call) error {
	conn, err := net.Dial("unix", c.Args[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	return Serve(conn)
}

const (
	maxCommands  = 32 // at once; each has a process of devctld
	startTimeout = 12 * time.Second
)

// Handler connects each request of a controller to a new unit.
func Handler() http.Handler {
	running := make(chan struct{}, maxCommands)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		default:
			http.Error(w, fmt.Sprintf("it already runs %d commands", maxCommands), http.StatusTooManyRequests)
			return
		}
		unit, err := startUnit(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		defer unit.Close()
		if controller, err := execstream.Upgrade(w, api.ExecProtocol); err == nil {
			duplex.Join(r.Context(), controller, unit)
		}
	})
}

// startUnit returns the connection to a new unit. It uses a socket, because SELinux may refuse to pass pipes to systemd.
func startUnit(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	name := "devctl-exec-" + rand.Text()
	socket := "/run/devctl/" + name
	l, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	if err := os.Chmod(socket, 0o600); err != nil {
		return nil, err
	}
	// What the command starts in the background continues, as with SSH.
	err = child.Run(ctx, "systemd-run", "--quiet", "--collect", "--unit="+name, "--setenv=HOME=/root",
		"--property=KillMode=process", "--property=TimeoutStopSec=2", api.Daemon, "exec", socket)
	if err != nil {
		return nil, fmt.Errorf("start a unit: %w", err)
	}
	return l.Accept()
}
