package agent

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/units"
)

// crasher is what faults need from systemd.
type crasher interface {
	life(ctx context.Context, unit string) (api.Life, error)
	kill(ctx context.Context, unit string) error
	crash(ctx context.Context, down time.Duration) error
}

// crashes ends an instance or the whole machine when a controller asks for it.
type crashes struct {
	systemd  crasher
	assigned func() []api.Assignment
}

func (c crashes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	life, err := c.answer(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	httpbody.WriteJSON(w, http.StatusOK, life)
}

// answer returns the life of a unit. For a POST, it also ends that life.
func (c crashes) answer(r *http.Request) (api.Life, error) {
	ctx := r.Context()
	req := api.Crash{Unit: r.URL.Query().Get("unit")}
	if r.Method == http.MethodPost {
		if err := httpbody.ReadJSON(r, &req); err != nil {
			return "", err
		}
	}
	unit := cmp.Or(req.Unit, units.AgentName)
	down := time.Duration(req.Seconds) * time.Second
	life, err := c.systemd.life(ctx, unit)
	switch {
	case err != nil, r.Method != http.MethodPost:
		return life, err
	case life == "" || life != req.Life:
		return "", fmt.Errorf("%s has stopped or restarted in the meantime", unit)
	case req.Unit == "" && (down < api.MinDowntime || down > api.MaxDowntime):
		return "", fmt.Errorf("a machine cannot stay down for %s", down)
	case req.Unit == "":
		return life, c.systemd.crash(ctx, down)
	case !units.IsFromCompose(unit) || !slices.ContainsFunc(c.assigned(), func(a api.Assignment) bool { return a.Unit == unit }):
		return "", fmt.Errorf("the node has no instance %q", unit)
	}
	return life, c.systemd.kill(ctx, unit)
}

func (s *systemd) life(ctx context.Context, unit string) (life api.Life, err error) {
	err = s.call(ctx, "ask systemd for "+unit, func(ctx context.Context, c *dbus.Conn) error {
		now, err := c.GetUnitPropertiesContext(ctx, unit)
		if id, _ := now["InvocationID"].([]byte); now["ActiveState"] == "active" {
			life = api.Life(hex.EncodeToString(id))
		}
		return err
	})
	return life, err
}

func (s *systemd) kill(ctx context.Context, unit string) error {
	return s.call(ctx, "kill "+unit, func(ctx context.Context, c *dbus.Conn) error {
		delete(s.steady.states, unit)
		return c.KillUnitWithTarget(ctx, unit, dbus.All, int32(syscall.SIGKILL))
	})
}

// crashScript freezes all processes except systemd, and turns off the network. So no server hands over, and no peer learns that its
// connections have ended. The processes never run again.
const crashScript = "sleep %.0f; kill -s STOP -- -1; ip link set group default down; sleep %.0f; kill -s KILL -- -1"

// crash takes the machine down for a while. systemd then reboots it, however the script ends. Nothing of this is on the disk.
func (s *systemd) crash(ctx context.Context, down time.Duration) error {
	reboot := godbus.MakeVariant("reboot-force")
	return s.call(ctx, "crash the machine", func(ctx context.Context, c *dbus.Conn) error {
		_, err := c.StartTransientUnitContext(ctx, "devctl-chaos.service", "fail", []dbus.Property{
			dbus.PropDescription("Fault from devctl chaos"),
			dbus.PropExecStart([]string{"/bin/sh", "-c", fmt.Sprintf(crashScript, api.CrashDelay.Seconds(), down.Seconds())}, false),
			{Name: "RuntimeMaxUSec", Value: godbus.MakeVariant(uint64((down + time.Minute).Microseconds()))},
			{Name: "SuccessAction", Value: reboot},
			{Name: "FailureAction", Value: reboot},
		}, nil)
		return err
	})
}
