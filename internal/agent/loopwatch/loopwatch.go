// Package loopwatch brings the failures that devctl's programs log to the agent of their node, which reports the loops
// that keep failing. They go through a socket, because most of these programs may write no file.
package loopwatch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/base/lists"
	"devctl/units"
)

// Socket is the path at which an agent receives failures.
type Socket string

// OfNode is the socket of this node's agent.
const OfNode Socket = "/run/devctl/failures.sock"

const (
	// sendTimeout keeps an agent that hangs from slowing down the other programs.
	sendTimeout = 20 * time.Millisecond
	maxNote     = 4096 // bytes
	// cutOff is the time between two heartbeats from which the node has been without etcd.
	cutOff = 20 * time.Second
)

// The users that systemd allocates for DynamicUser=yes.
const (
	firstDynamicUser = 61184
	lastDynamicUser  = 65519
)

// note is one datagram.
type note struct {
	Unit string `json:"unit"`
	failures.Failure
}

// Report sends a failure of this process to the agent. If that fails, the loop's next failure is the retry.
func (s Socket) Report(f failures.Failure) {
	cgroups, _ := os.ReadFile("/proc/self/cgroup") // without it, the process has no unit
	s.send(note{Unit: unitOf(string(cgroups)), Failure: f})
}

// unitOf returns the service in the text of /proc/self/cgroup, or "".
func unitOf(cgroups string) string {
	for _, name := range slices.Backward(strings.Split(strings.TrimSpace(cgroups), "/")) {
		if strings.HasSuffix(name, ".service") {
			return name
		}
	}
	return ""
}

func (s Socket) send(n note) {
	// What fails in these units shows in the state of their service, and may only concern a preview environment.
	if n.Unit == "" || units.IsFromCompose(n.Unit) || units.IsRun(n.Unit) || units.IsImage(n.Unit) {
		return
	}

	conn, err := net.Dial("unixgram", string(s))
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	_ = json.NewEncoder(conn).Encode(n)
}

// Watch is the agent's side.
type Watch struct {
	Socket Socket
	Log    *slog.Logger

	tracker  failures.Tracker
	lastBeat time.Time
}

// Run receives failures until ctx ends, and returns the cause.
func (w *Watch) Run(ctx context.Context) error {
	retry := backoff.Backoff{Min: time.Second, Max: time.Minute}
	for {
		err := w.receive(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		const message = "cannot receive the failures of devctl's programs, retrying"
		w.Log.Warn(message, "error", err)
		f := failures.Failure{Message: message, Text: message + ": " + err.Error()}
		w.tracker.Add(units.AgentName, f, time.Now()) // the log has no way to the tracker now
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

func (w *Watch) receive(ctx context.Context) error {
	conn, err := w.Socket.listen(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	text := make([]byte, maxNote)
	control := make([]byte, syscall.CmsgSpace(syscall.SizeofUcred))
	for {
		length, controlLength, _, _, err := conn.ReadMsgUnix(text, control)
		if err != nil {
			return err
		}
		var n note
		if isFromUnit(control[:controlLength]) && json.Unmarshal(text[:length], &n) == nil {
			w.tracker.Add(n.Unit, n.Failure, time.Now())
		}
	}
}

// listen opens the socket for all users, because the UDP relay has a new one at each start. The kernel adds the sender.
func (s Socket) listen(ctx context.Context) (*net.UnixConn, error) {
	if err := os.Remove(string(s)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var optionErr error
		err := raw.Control(func(fd uintptr) {
			optionErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_PASSCRED, 1)
		})
		return errors.Join(err, optionErr)
	}}
	conn, err := config.ListenPacket(ctx, "unixgram", string(s))
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(string(s), 0o666); err != nil {
		return nil, errors.Join(fmt.Errorf("open the socket to other units: %w", err), conn.Close())
	}
	return conn.(*net.UnixConn), nil
}

// isFromUnit reports whether a datagram comes from the agent's own user or one of systemd's, and not from a server's users.
func isFromUnit(control []byte) bool {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return false
	}
	sender, err := syscall.ParseUnixCredentials(&messages[0])
	return err == nil && (int(sender.Uid) == os.Getuid() || sender.Uid >= firstDynamicUser && sender.Uid <= lastDynamicUser)
}

// Beaten notes that etcd has accepted a heartbeat. Most loops fail without etcd, so their time starts again when it is back.
func (w *Watch) Beaten(now time.Time) {
	if now.Sub(w.lastBeat) > cutOff {
		w.tracker.Forget()
	}
	w.lastBeat = now
}

// Failing returns the loops for the next heartbeat. Only the goroutine that calls Beaten may call it.
func (w *Watch) Failing(now time.Time) []api.FailingLoop {
	if now.Sub(w.lastBeat) > cutOff {
		return nil
	}
	all := w.tracker.Failing(now)
	return lists.Map(all[:min(len(all), api.MaxFailingLoops)], func(l failures.Loop) api.FailingLoop { return api.FailingLoop(l) })
}
