package units

import (
	"fmt"
	"path"
	"time"

	"devctl/api"
)

// HandoverTime is how long a shutdown waits for other servers to take over.
const HandoverTime = time.Minute

// LeaveTime is how long a server waits until a load balancer has led its visitors away. That comes before the HandoverTime.
const LeaveTime = 2 * time.Minute

// PauseTime is how long clients wait for a proxy that restarts, at most.
const PauseTime = 30 * time.Second

// Yielding returns the service with a Yield that takes up to this long.
func (s Service) Yielding(c Command, limit time.Duration) Service {
	s.Yield = c
	s.stopTimeout = fmt.Sprintf("%.0f", (limit + 15*time.Second).Seconds())
	return s
}

// Units that hold up a shutdown, in this order.
const (
	HandoverName = "devctl-handover.service"
	// ShutdownName stops the services. The agent starts it without a file.
	ShutdownName = "devctl-shutdown.service"
)

// Handover returns the unit that holds up the shutdown of a server. It starts after all others, so it stops first.
func Handover() Unit {
	return Service{
		Description:   "Let other servers take over before a shutdown",
		Documentation: "https://www.freedesktop.org/software/systemd/man/latest/systemd.special.html",
		After:         []string{"multi-user.target"},
		kind:          "oneshot", remainAfterExit: true,
		Start: Command{"/bin/true"},
	}.Yielding(Command{api.Daemon, "hand-over"}, LeaveTime+HandoverTime).Unit(HandoverName)
}

// BeforeShutdown returns a drop-in that lets a new unit wait for those that hold up a shutdown. systemd orders each enabled unit
// before the target, but only from its next reload. dir has the unit's file.
func BeforeShutdown(dir, unit string) api.File {
	const order = "[Unit]\nBefore=multi-user.target " + ShutdownName + "\n"
	return api.File{Path: path.Join(dir, unit+".d", "order.conf"), Mode: 0o644, Content: order}
}

// Files that override the owner's settings for unattended-upgrades. apt reads its folder in alphabetical order, and the
// last value counts.
const (
	// UpdateWindowFile turns off its daily run and its reboots, while the spec has a window.
	UpdateWindowFile = "/etc/apt/apt.conf.d/zzz-devctl"
	// UpdateRunFile turns off its reboots, while devctl runs it.
	UpdateRunFile = UpdateWindowFile + "-run"
)
