package units

import (
	"fmt"
	"time"

	"devctl/api"
)

// HandoverTime is how long a shutdown waits for other servers to take over.
const HandoverTime = time.Minute

// Handover returns the unit that holds up the shutdown of a server. It starts after all others, so it stops first.
func Handover() Unit {
	return Service{
		Description:   "Let other servers take over before a shutdown",
		Documentation: "https://www.freedesktop.org/software/systemd/man/latest/systemd.special.html",
		After:         []string{"multi-user.target"},
		kind:          "oneshot", remainAfterExit: true,
		Start:       Command{"/bin/true"},
		Yield:       Command{api.Daemon, "hand-over"},
		stopTimeout: fmt.Sprintf("%.0f", (HandoverTime + 15*time.Second).Seconds()),
	}.Unit("devctl-handover.service")
}
