package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/units"
)

// readers are the system's own units, by the folder of their settings.
var readers = map[string]string{
	"/etc/sysctl.d":                "systemd-sysctl.service",
	"/etc/systemd/journald.conf.d": "systemd-journald.service",
}

// crunProfile is the profile of AppArmor that units.Runtime avoids.
const crunProfile = "/etc/apparmor.d/crun"

// activate starts the units of a config, and restarts all that use a changed file.
func (m Machine) activate(ctx context.Context, c config, r record) error {
	deployed, err := m.deployedUnits()
	if err != nil {
		return err
	}
	changed := r.Changed
	if !m.exists(crunProfile) { // the runtime then changes nothing
		changed = lists.Without(changed, []string{units.RuntimeFile})
	}

	stale := func(unit string) bool {
		text, _ := os.ReadFile(m.path(unitFile(unit))) // the agent may just have removed it
		return slices.ContainsFunc(changed, func(file string) bool { return uses(unit, string(text), file) })
	}
	stopping := lists.Filter(c.enabled, stale)
	reloading := lists.Filter(lists.Without(c.enabled, stopping), func(unit string) bool {
		text := string(c.files[unitFile(unit)].content)
		named := func(file string) bool { return strings.Contains(text, file) }
		return strings.Contains(text, "\nExecReload=") && slices.ContainsFunc(changed, named)
	})
	for _, unit := range stopping {
		if name, isSocket := strings.CutSuffix(unit, ".socket"); isSocket { // it cannot start while its service runs
			stopping = append(stopping, name+".service")
		}
	}

	notEnabled := errors.Join(m.systemctl(ctx, "enable --no-reload", c.enabled...), m.enableOthers(ctx, r))
	if err := m.reload(ctx, changed); err != nil {
		return err
	}

	first := lists.Without(stopping, []string{units.AgentName}) // it stops last, or the node would count as lost
	restarting := lists.Filter(lists.Union(lists.Without(c.units, c.enabled), deployed), stale)
	return errors.Join(
		notEnabled,
		m.stop(ctx, first...),
		m.stop(ctx, lists.Without(stopping, first)...),
		m.systemctl(ctx, "try-reload-or-restart", reloading...),
		m.systemctl(ctx, "start --no-block", c.enabled...),
		m.systemctl(ctx, "try-restart --no-block", restarting...),
		m.startOthers(ctx, r), // last, or one that is ordered before devctl's units would keep them down
	)
}

// reload lets systemd and the readers take up the changed files.
func (m Machine) reload(ctx context.Context, changed []string) error {
	if err := m.Run(ctx, "systemctl", "daemon-reload"); err != nil {
		return err
	}
	for _, folder := range lists.Union(lists.Map(changed, path.Dir)) {
		if unit, found := readers[folder]; found {
			_ = m.systemctl(ctx, "try-restart", unit) // a server in a container may not change its kernel
		}
	}
	return nil
}

// uses reports whether a unit must restart when a file changes.
func uses(unit, text, file string) bool {
	isDaemon := strings.Contains(text, "\nExecStart="+api.Daemon)
	switch {
	case file == unitFile(unit), path.Dir(file) == unitFile(unit)+".d":
		return path.Ext(unit) != ".slice" // a reload applies its limits
	case units.IsImage(unit):
		return false
	case file == units.RuntimeFile:
		return strings.Contains(text, units.NoNewPrivileges)
	case path.Dir(file) == api.PKIDir:
		return isDaemon || strings.Contains(text, file)
	case file == units.DaemonSumFile, file == api.NodeEnvFile, file == api.ClusterEnvFile:
		// Containers only take the node's name and address from there, which never change.
		return isDaemon && !strings.HasPrefix(unit, api.InstancePrefix)
	}
	return false
}

// deployedUnits returns those that the agent has installed.
func (m Machine) deployedUnits() ([]string, error) {
	var owned map[string]struct{}
	if err := jsonfile.Read(m.path(units.DeployedFile), &owned); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the agent's units: %w", err)
	}
	return slices.Sorted(maps.Keys(owned)), nil
}

// systemctl does nothing without units.
func (m Machine) systemctl(ctx context.Context, command string, units ...string) error {
	if len(units) == 0 {
		return nil
	}
	return m.Run(ctx, slices.Concat([]string{"systemctl"}, strings.Fields(command), units)...)
}

// stopAttempts is how often stop asks. Only the first attempt takes long.
const stopAttempts = 3

// stop stops units. A service that crashes meanwhile starts the units that it needs, which cancels their waiting jobs.
func (m Machine) stop(ctx context.Context, units ...string) (err error) {
	for range stopAttempts {
		if err = m.systemctl(ctx, "stop", units...); err == nil {
			break
		}
	}
	return err
}
