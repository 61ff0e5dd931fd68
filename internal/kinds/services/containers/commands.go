package containers

import (
	"context"
	"fmt"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/routes"
)

var commands = []kind.Command{
	{Use: "attach", Help: "prepare and connect a new container, as podman's hook (workers)", Run: attach},
	{Use: "loaded", Help: "wait until the proxy of the services has loaded its configuration (workers)", Run: loaded},
	{Use: "await-url URL TEXT", Help: "wait until a new container passes its check (workers)", Run: awaitURL},
	{Use: "await-visit URL TEXT HOST", Help: "do the same as a visitor of a host (workers)", Run: awaitVisit},
	{Use: "await-port ADDRESSES", Help: "wait until a new container without a check listens (workers)", Run: awaitPort},
	{Use: "drain NAME", Help: "let the clients of a container finish before it stops (workers)", Run: drain},
	{Use: "leave", Help: "let clients finish before the endpoint moves away (workers)", Run: leave},
	{Use: "pause", Help: "let clients finish or wait before the proxy of the services stops (workers)", Run: pause},
}

// loadedTimeout is the time in which a busy machine starts the proxy's new workers. After it, the proxy gets another signal.
const loadedTimeout = 10 * time.Second

// loaded keeps the proxy's reload going until it has worked. If systemd gave up, the unit would look as if it had the new routes,
// and the controllers would end instances that it still leads to.
func loaded(ctx context.Context, _ kind.Call) error {
	if _, err := sd.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", time.Minute.Microseconds())); err != nil {
		return fmt.Errorf("ask systemd for more time: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, loadedTimeout)
	defer cancel()
	return routes.AwaitLoaded(ctx)
}
