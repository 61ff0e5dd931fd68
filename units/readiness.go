package units

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
)

// admission returns the command that lets a new container take clients from the other instances. With an older devctld, it waits for
// nothing.
func admission(s api.Service, address string, reach api.Instance) Command {
	open := nft + " delete " + unready(reach.ReadyPorts)
	switch {
	case s.Check != nil: // the unit is active at once, and the agent reports the check
		check := *s.Check
		check.Port = reach.Ports[check.Port]
		await := "await-url"
		args := []string{check.URL(address), check.Expect}
		if check.Host != "" {
			await = "await-visit"
			args = append(args, check.Host)
		}
		script := `{ "$$0" ` + await + ` "$$@"; ` + open + `; } &`
		return append(shell(script, api.Daemon), quotedAll(args)...)
	case s.Health != nil:
		return Command{open}
	}

	var addresses []string
	for _, port := range slices.Sorted(maps.Values(reach.Ports)) {
		addresses = append(addresses, fmt.Sprint(address, ":", port))
	}
	return Command{api.Daemon, "await-port", strings.Join(addresses, ",")}
}

// checked lets a unit become active when its health check first succeeds. These early failures do not count.
//
// It also starts a timer for podman's checks, whose failures count. podman's own timer would run one more check at once. With data,
// the timer starts after the first success: a database that is killed while it creates or repairs its files may never work.
func checked(s Service, h api.HealthCheck, data bool) Service {
	const timer = "health-${INVOCATION_ID}"
	repeat := fmt.Sprintf("systemd-run --quiet --collect --unit=%s --on-active=%[2]dms --on-unit-inactive=%[2]dms "+
		"--timer-property=AccuracySec=1s --property=LogLevelMax=notice /bin/sh -c \"$$0\"", timer, h.Interval.Milliseconds())

	// systemd waits for this command even if the container has ended.
	wait := `until "$$@" >/dev/null 2>&1; do podman container exists %N || exit 1; sleep 0.5; done`
	script := repeat + "; " + wait
	if data {
		script = wait + "; " + repeat
	}

	s.StartPost = append(Command{"/bin/sh", "-ec", "'" + script + "'", "'" + healthScript(&h) + "'",
		"timeout", fmt.Sprint(h.Timeout.Seconds()), Podman, "exec", "%N"}, quotedAll(h.Command)...)
	s.Mend = Command{"/usr/bin/systemctl", "stop", "--no-block", timer + ".timer"}
	return s
}

// podmanStart is the time that podman itself may need for a check on a busy node.
const podmanStart = 5 * time.Second

// healthScript returns what the timer of a health check runs. podman counts failed checks, but podman 4 waits forever for one that hangs.
// So the script kills the container if as many checks hang in a row. That does not count before the first success, or while a
// backup has paused the container. The script has no variables, because some versions of systemd-run would replace them.
func healthScript(h *api.HealthCheck) string {
	if h == nil {
		return ""
	}
	return fmt.Sprintf(`paused() { pgrep -r T -f "conmon.* -n %%N "; }; `+
		`ends() { paused || timeout %[2]v sh -c "%[1]s healthcheck run %%N || true" || ! systemctl -q is-active %%n || paused; }; `+
		"ends && exit; for try in `seq 2 %[3]d`; do sleep %[4]v; ends && exit; done; %[1]s kill %%N",
		Podman, (h.Timeout + podmanStart).Seconds(), h.Retries, h.Interval.Seconds())
}
