package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"devctl/api"
	"devctl/internal/agent/usage"
	"devctl/units"
)

// systemdTimeout is the time limit for one call. It is long, because systemd finishes a reload that nobody waits for.
// On a busy machine, each new attempt would queue another one, and none would be in time.
const systemdTimeout = 90 * time.Second

// systemd is the node's service manager, reached through its private socket. That works without a D-Bus daemon, and
// before one has started. It reconnects when systemd was re-executed.
type systemd struct {
	mu     sync.Mutex
	conn   *dbus.Conn
	steady steadyUnits
}

// call makes one call over an open connection.
func (s *systemd) call(ctx context.Context, action string, f func(context.Context, *dbus.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil && !s.conn.Connected() {
		s.conn.Close()
		s.conn = nil
	}
	if s.conn == nil {
		// Do not use ctx here: the connection must outlive this call.
		conn, err := dbus.NewSystemdConnectionContext(context.WithoutCancel(ctx))
		if err != nil {
			return fmt.Errorf("connect to systemd: %w", err)
		}
		s.conn = conn
		s.steady = newSteadyUnits()
		conn.SetPropertiesSubscriber(s.steady.changes, s.steady.overflow) // the private socket needs no subscription
	}
	if err := f(ctx, s.conn); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}

func (s *systemd) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

func (s *systemd) units(ctx context.Context, names []string) (out map[string]unitState, err error) {
	err = s.call(ctx, "ask systemd for units", func(ctx context.Context, c *dbus.Conn) (err error) {
		out, err = s.steady.look(names, time.Now(), func(names []string) ([]dbus.UnitStatus, error) {
			return c.ListUnitsByNamesContext(ctx, names)
		})
		if err != nil {
			return err
		}
		return s.steady.addStarts(out, func(unit string) (time.Time, error) { return startOf(ctx, c, unit) })
	})
	return out, err
}

// startOf returns when a unit last began to start.
func startOf(ctx context.Context, c *dbus.Conn, unit string) (time.Time, error) {
	property, err := c.GetUnitPropertyContext(ctx, unit, "InactiveExitTimestamp")
	if err != nil {
		return time.Time{}, err
	}
	var micros uint64
	err = property.Value.Store(&micros)
	return time.UnixMicro(int64(micros)), err
}

func (s *systemd) reload(ctx context.Context) error {
	return s.call(ctx, "reload systemd", func(ctx context.Context, c *dbus.Conn) error { return c.ReloadContext(ctx) })
}

// applyMemoryLimit gives a running unit the limit in its file, which systemd 257 no longer does in a reload. Setting any
// property of memory applies all of them. The limit itself would stay in a drop-in, and hide later versions of the file.
func (s *systemd) applyMemoryLimit(ctx context.Context, unit string) error {
	return s.call(ctx, "apply the memory limit of "+unit, func(ctx context.Context, c *dbus.Conn) error {
		accounting := dbus.Property{Name: "MemoryAccounting", Value: godbus.MakeVariant(true)}
		return c.SetUnitPropertiesContext(ctx, unit, true, accounting)
	})
}

func (s *systemd) enable(ctx context.Context, unit string) error {
	return s.call(ctx, "enable "+unit, func(ctx context.Context, c *dbus.Conn) error {
		_, _, err := c.EnableUnitFilesContext(ctx, []string{unit}, false, true)
		return err
	})
}

func (s *systemd) disable(ctx context.Context, unit string) error {
	return s.call(ctx, "disable "+unit, func(ctx context.Context, c *dbus.Conn) error {
		_, err := c.DisableUnitFilesContext(ctx, []string{unit}, false)
		return err
	})
}

// job queues a job, which replaces an earlier one for the same unit.
func (s *systemd) job(ctx context.Context, action, unit string, queue func(*dbus.Conn, context.Context, string, string, chan<- string) (int, error)) error {
	return s.call(ctx, action+" "+unit, func(ctx context.Context, c *dbus.Conn) error {
		delete(s.steady.states, unit)
		_, err := queue(c, ctx, unit, "replace", nil)
		return err
	})
}

func (s *systemd) restart(ctx context.Context, unit string) error {
	return s.job(ctx, "restart", unit, (*dbus.Conn).RestartUnitContext)
}

// expectsAnswer reports whether the server of a unit should answer. It need not while it starts or stops: loading data or finding
// a quorum may take long. An instance that `devctl volume backup` has paused does not answer either.
func (s *systemd) expectsAnswer(ctx context.Context, unit string) bool {
	var now map[string]any
	err := s.call(ctx, "ask systemd for "+unit, func(ctx context.Context, c *dbus.Conn) (err error) {
		now, err = c.GetAllPropertiesContext(ctx, unit)
		return err
	})
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%v/stat", now["MainPID"])) // it may have just ended
	paused := api.IsInstance(unit) && bytes.Contains(stat, []byte(") T "))
	return err == nil && !paused && (now["ActiveState"] == "active" || now["ActiveState"] == "reloading")
}

func (s *systemd) refresh(ctx context.Context, unit string) error {
	return s.job(ctx, "reload", unit, (*dbus.Conn).ReloadOrRestartUnitContext)
}

func (s *systemd) start(ctx context.Context, unit string) error {
	return s.job(ctx, "start", unit, (*dbus.Conn).StartUnitContext)
}

func (s *systemd) stop(ctx context.Context, unit string) error {
	if !units.IsRun(unit) {
		return s.job(ctx, "stop", unit, (*dbus.Conn).StopUnitContext)
	}
	return s.job(ctx, "cancel", unit, cancelRun)
}

// cancelRun stops the run of a task. It kills a program that would miss the signal, such as psql, because a migration
// would keep its locks until the time limit.
func cancelRun(c *dbus.Conn, ctx context.Context, unit, mode string, done chan<- string) (job int, err error) {
	property, err := c.GetUnitTypePropertyContext(ctx, unit, "Service", "KillSignal")
	if err != nil {
		return 0, err
	}
	signal, known := property.Value.Value().(int32)
	misses := known && usage.MissesSignal(os.DirFS("/"), unit, syscall.Signal(signal))
	job, err = c.StopUnitContext(ctx, unit, mode, done)
	if err == nil && misses {
		_ = c.KillUnitWithTarget(ctx, unit, dbus.All, int32(syscall.SIGKILL)) // it may have ended, and the job ends it anyway
	}
	return job, err
}

// startDaemon starts a subcommand of devctld in its own unit, outside the sandbox of the agent.
func (s *systemd) startDaemon(ctx context.Context, args ...string) error {
	unit := "devctl-" + strings.ReplaceAll(strings.Join(args, ""), "/", "-") + ".service"
	return s.call(ctx, "start "+unit, func(ctx context.Context, c *dbus.Conn) error {
		_, err := c.StartTransientUnitContext(ctx, unit, "fail", []dbus.Property{
			dbus.PropDescription("devctld " + strings.Join(args, " ")),
			dbus.PropExecStart(append([]string{api.Daemon}, args...), true),
			{Name: "CollectMode", Value: godbus.MakeVariant("inactive-or-failed")},
		}, nil)
		return err
	})
}

func (s *systemd) forget(ctx context.Context, unit string) error {
	return s.call(ctx, "reset "+unit, func(ctx context.Context, c *dbus.Conn) error {
		err := c.ResetFailedUnitContext(ctx, unit)
		// A unit that stopped normally is no longer loaded.
		if e, ok := errors.AsType[godbus.Error](err); ok && e.Name == "org.freedesktop.systemd1.NoSuchUnit" {
			return nil
		}
		return err
	})
}
