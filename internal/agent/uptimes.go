package agent

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/agent/unitlog"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/units"
)

// uptimes says how long the instances of a service have run. The heartbeat has no room for that.
type uptimes struct {
	assigned func() []api.Assignment
	systemd  interface {
		uptime(ctx context.Context, unit string) (api.Uptime, error)
		restart(ctx context.Context, unit string) error
	}
	crashes readiness.Crashes
	note    func(unit, message string) error // in the unit's log
	log     *slog.Logger

	mu sync.Mutex
	// earlier is the history of instances up to their last restart by the agent, with which systemd's count starts again.
	earlier map[instanceVersion]api.Uptime
}

func newUptimes(assigned func() []api.Assignment, sd *systemd, log *slog.Logger) *uptimes {
	return &uptimes{
		assigned: assigned,
		systemd:  sd,
		crashes:  readiness.OfNode,
		note:     unitlog.Note,
		log:      log,
		earlier:  map[instanceVersion]api.Uptime{},
	}
}

// instanceVersion is an instance until its next deploy.
type instanceVersion struct{ unit, hash string }

func versionOf(a api.Assignment) instanceVersion { return instanceVersion{unit: a.Unit, hash: a.Hash} }

func (u *uptimes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	service := r.URL.Query().Get("service")
	all := api.Uptimes{}
	for _, a := range u.assigned() {
		if a.Service != service || a.Instance == nil || a.Once() {
			continue
		}

		uptime, err := u.of(r.Context(), a)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		all[a.Unit] = uptime
	}
	httpbody.WriteJSON(w, http.StatusOK, all)
}

func (u *uptimes) of(ctx context.Context, a api.Assignment) (api.Uptime, error) {
	uptime, err := u.systemd.uptime(ctx, a.Unit)
	u.mu.Lock()
	earlier := u.earlier[versionOf(a)]
	u.mu.Unlock()

	uptime.Restarts += earlier.Restarts
	uptime.LastExit = earlier.LastExit
	if crash := u.crashes.Crash(a.Unit); crash.Ended.After(earlier.LastExit.Time) {
		uptime.LastExit = api.Exit{Time: crash.Ended, Cause: crash.Cause}
	}
	return uptime, err
}

// restarter returns a function that restarts a unit. For an instance, it also counts that, and writes the cause into its log.
func (u *uptimes) restarter(cause string) func(ctx context.Context, unit string) error {
	return func(ctx context.Context, unit string) error {
		assigned := u.assigned()
		a, _ := lists.Find(assigned, func(a api.Assignment) bool { return a.Unit == unit })
		if a.Instance == nil {
			return u.systemd.restart(ctx, unit)
		}

		before, askErr := u.of(ctx, a)
		if err := u.systemd.restart(ctx, unit); err != nil {
			return err
		}

		current := lists.Map(assigned, versionOf)
		u.mu.Lock()
		maps.DeleteFunc(u.earlier, func(v instanceVersion, _ api.Uptime) bool { return !slices.Contains(current, v) })
		u.earlier[versionOf(a)] = api.Uptime{Restarts: before.Restarts + 1, LastExit: api.Exit{Time: time.Now().UTC(), Cause: cause}}
		u.mu.Unlock()

		_, instance := units.InstanceOf(unit)
		noteErr := u.note(unit, instance+" "+cause)
		if err := errors.Join(askErr, noteErr); err != nil {
			u.log.Warn("cannot record a restart", "unit", unit, "error", err)
		}
		return nil
	}
}

// uptime returns what systemd knows about the starts of a unit.
func (s *systemd) uptime(ctx context.Context, unit string) (api.Uptime, error) {
	var properties map[string]any
	err := s.call(ctx, "ask systemd for "+unit, func(ctx context.Context, c *dbus.Conn) (err error) {
		properties, err = c.GetUnitTypePropertiesContext(ctx, unit, "Service")
		return err
	})

	restarts, _ := properties["NRestarts"].(uint32)
	uptime := api.Uptime{Restarts: int(restarts)}
	if process, _ := properties["MainPID"].(uint32); process != 0 {
		micros, _ := properties["ExecMainStartTimestamp"].(uint64)
		uptime.Started = time.UnixMicro(int64(micros)).UTC()
	}
	return uptime, err
}
