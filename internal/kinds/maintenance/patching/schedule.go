package patching

import (
	"context"
	"errors"
	"fmt"
	"os"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// The values of api.System.Schedule.
const (
	byWindow = "window"
	byServer = "server" // apt's own timer, if the owner or the image has turned it on
)

// runConfig lets unattended-upgrades install at once, and leaves the reboot to the leader.
const runConfig = `Unattended-Upgrade::Automatic-Reboot "false";
Unattended-Upgrade::InstallOnShutdown "false";
`

// windowConfig also keeps apt's timer from starting it.
const windowConfig = `// Servers update in turn, in the window of devctl:updates.
// devctl removes this file with the window.
APT::Periodic::Unattended-Upgrade "0";
` + runConfig

// schedule returns who starts the updates of a server.
func (s server) schedule() string {
	if s.modified(units.UpdateWindowFile).IsZero() {
		return byServer
	}
	return byWindow
}

// setSchedule is a command, because the agent itself cannot write to apt's folder.
func (s server) setSchedule(_ context.Context, c kind.Call) (err error) {
	switch file := s.path(units.UpdateWindowFile); c.Args[0] {
	case byWindow:
		err = atomicfile.Write(file, []byte(windowConfig), 0o644)
	case byServer:
		err = os.RemoveAll(file)
	default:
		err = fmt.Errorf("unknown schedule %q", c.Args[0])
	}
	if err != nil {
		return fmt.Errorf("change apt's schedule: %w", err)
	}
	return nil
}

// offSchedule returns the servers whose schedule is not that of the spec, and the action that changes it.
func offSchedule(s kind.State) ([]api.NodeRecord, action) {
	wrong := byWindow
	change := leaveWindow
	if _, has := windowOf(*s.Deployment); has {
		wrong = byServer
		change = followWindow
	}
	return lists.Filter(s.Nodes, func(n api.NodeRecord) bool { return n.System.Schedule == wrong }), change
}

// alignSchedules repeats its orders until the servers report the result.
func (l *leader) alignSchedules(ctx context.Context, s kind.State) (err error) {
	servers, change := offSchedule(s)
	if len(servers) == 0 || s.Time.Sub(l.aligned).Abs() < alignPause {
		return nil
	}
	l.aligned = s.Time
	for _, n := range servers {
		err = errors.Join(err, l.send(ctx, n, order{Action: change, Boot: n.System.Boot}))
	}
	return err
}
