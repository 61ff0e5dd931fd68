// Package healthcheck runs the health checks of Compose services, and kills the containers that fail them.
//
// No process waits between two checks. A unit runs `devctld await-health` until its container first passes. From then on,
// the agent starts `devctld check-health` once per interval. They share a record in a file, so the agent may restart at any time.
package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/base/child"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

const checkCommand = "check-health"

// Commands are the subcommands of devctld.
var Commands = []kind.Command{
	{
		Use:  "await-health UNIT",
		Help: "wait until a new container passes its health check (workers)",
		Run: func(ctx context.Context, c kind.Call) error {
			return OfNode.run(ctx, c.Args[0], c.Getenv("MAINPID"), (*instance).await)
		},
	},
	{
		Use:  checkCommand + " UNIT PID",
		Help: "run a health check once, in the container that this process watches (workers)",
		Run: func(ctx context.Context, c kind.Call) error {
			if err := OfNode.run(ctx, c.Args[0], c.Args[1], (*instance).checkIfDue); !errors.Is(err, errEnded) {
				return err
			}
			return nil
		},
	},
}

// Node is where a node has the files of health checks, and what they need of systemd.
type Node struct {
	services string // has a folder for each unit
	records  string
	// write adds a line to the log of a service.
	write func(unit, line string)
	// stops reports whether a unit is no longer meant to run.
	stops func(ctx context.Context, unit string) bool
	// fills reports whether a database with these server programs runs its init scripts.
	fills func(unit string, servers []string) bool
}

// OfNode is the real node.
var OfNode = Node{
	services: api.ServicesDir,
	records:  "/run/devctl/health",
	write: func(unit, line string) {
		// Unlike a note of unitlog, it counts as the container's output. So a failed deployment quotes it.
		fields := map[string]string{"OBJECT_SYSTEMD_UNIT": unit, "SYSLOG_IDENTIFIER": strings.TrimSuffix(unit, ".service")}
		_ = journal.Send("devctl: "+line, journal.PriWarning, fields) // a check does not depend on it
	},
	stops: func(ctx context.Context, unit string) bool {
		state, _ := child.Output(ctx, "systemctl", "show", "--property=ActiveState", "--value", unit) // without an answer, it should run
		return strings.TrimSpace(state) == "deactivating"
	},
	fills: func(unit string, servers []string) bool {
		return readiness.StageOf(readiness.Machine{}, unit, servers) == readiness.TemporaryServer
	},
}

// record is what the checks of one container have found.
type record struct {
	Container string    `json:"container"`
	Started   time.Time `json:"started"`  // zero after the first pass, which ends the start period
	Checked   time.Time `json:"checked"`  // when the last check has ended
	Failures  int       `json:"failures"` // in a row, of those that count
	Problem   string    `json:"problem"`  // of the last check, if it has failed
	Killed    bool      `json:"killed"`
}

// untilDue returns the time until the next check. A clock that was set back does not delay it.
func (r record) untilDue(interval time.Duration, now time.Time) time.Duration {
	if r.Checked.After(now) {
		return 0
	}
	return max(0, interval-now.Sub(r.Checked))
}

func (n Node) recordFile(unit string) string { return filepath.Join(n.records, unit+".json") }

func (n Node) record(unit string) (r record) {
	_ = jsonfile.Read(n.recordFile(unit), &r) // without one, a check is due
	return r
}

func (n Node) health(unit string) (units.Health, error) {
	content, err := os.ReadFile(filepath.Join(n.services, unit, units.HealthFile))
	if err != nil {
		return units.Health{}, err
	}
	return units.ParseHealth(content)
}

// End removes the record of a unit whose container has ended. It returns how many failed checks have killed it, or 0.
func (n Node) End(unit string) (failures int) {
	r := n.record(unit)
	_ = os.Remove(n.recordFile(unit)) // most units have none, and the next container ignores it
	if !r.Killed {
		return 0
	}
	return r.Failures
}

// run does the work of a subcommand. It tells the service's log why a check cannot run.
func (n Node) run(ctx context.Context, unit, monitor string, work func(*instance, context.Context) error) error {
	i, err := n.instance(unit, monitor)
	if err == nil {
		err = work(i, ctx)
	}
	if err != nil && !errors.Is(err, errEnded) && ctx.Err() == nil {
		n.write(unit, "cannot run the health check: "+err.Error())
	}
	return err
}

// instance finds the check, the container and the record of a unit. monitor is the ID of its main process.
func (n Node) instance(unit, monitor string) (*instance, error) {
	pid, err := strconv.Atoi(monitor)
	if err != nil { // systemd no longer knows one
		return nil, errEnded
	}
	c, err := containerOf(pid)
	if err != nil {
		return nil, err
	}

	health, err := n.health(unit)
	if err != nil {
		return nil, fmt.Errorf("read it: %w", err)
	}
	if err := os.MkdirAll(n.records, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory of its results: %w", err)
	}

	r := n.record(unit)
	if r.Container != c.id {
		r = record{Container: c.id}
	}
	return &instance{node: n, unit: unit, health: health, container: c, record: r}, nil
}
