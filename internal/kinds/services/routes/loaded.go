package routes

import (
	"context"
	"fmt"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// ReloadTime is the time in which a busy machine starts a proxy's new worker.
const ReloadTime = haproxy.ReloadTime

// silentTime is how long an overloaded machine may take to start a proxy's new worker. After it, the proxy gets another signal.
const silentTime = 45 * time.Second

// loadedCommand keeps a proxy's reload going until it has worked. If systemd gave up, the unit would look as if it had
// the new routes, and the controllers would end instances that it still leads to.
func loadedCommand(name, clients string, p haproxy.Proxy) kind.Command {
	run := func(ctx context.Context, _ kind.Call) error {
		if _, err := sd.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", (2*silentTime).Microseconds())); err != nil {
			return fmt.Errorf("ask systemd for more time: %w", err)
		}
		ctx, cancel := context.WithTimeout(ctx, silentTime)
		defer cancel()
		return p.Loaded(ctx)
	}
	return kind.Command{Use: name, Help: "wait until the proxy of the " + clients + " has loaded its configuration (workers)", Run: run}
}
