package agent

import (
	"context"
	"net/http"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/api/httpbody"
)

// uptimes says how long the instances of a service have run. The heartbeat has no room for that.
type uptimes struct {
	assigned func() []api.Assignment
	systemd  interface {
		uptime(ctx context.Context, unit string) (api.Uptime, error)
	}
	crashes readiness.Crashes
}

func (u uptimes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	service := r.URL.Query().Get("service")
	all := api.Uptimes{}
	for _, a := range u.assigned() {
		if a.Service != service || a.Instance == nil || a.Once() {
			continue
		}

		uptime, err := u.systemd.uptime(r.Context(), a.Unit)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		crash := u.crashes.Crash(a.Unit)
		uptime.LastExit = api.Exit{Time: crash.Ended, Cause: crash.Cause}
		all[a.Unit] = uptime
	}
	httpbody.WriteJSON(w, http.StatusOK, all)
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
