package logshipping

import (
	"context"
	"errors"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/sender"
)

// outage is how long a sender must have failed until commands no longer wait for it.
const outage = 2 * time.Minute

// Unsent reports whether a node's journal has lines that the receiver lacks. It gives the sender a few seconds for them.
// Some clouds delete a machine without shutting it down.
func Unsent(ctx context.Context, nodes http.RoundTripper, n api.NodeRecord) bool {
	ctx, cancel := context.WithTimeout(ctx, sender.FlushTime+time.Second)
	defer cancel()

	err := kind.Controller{Nodes: nodes}.Tell(ctx, n.Address, pathFlush, struct{}{})
	_, refused := errors.AsType[*nodecall.Refusal](err)

	return refused // an agent that does not respond must not keep its machine
}

// Stuck reports whether a node has failed to send its logs for so long that waiting is unlikely to help.
func Stuck(n api.NodeRecord) bool {
	return n.Logs != nil && n.Logs.Problem != "" && n.Logs.Backlog > outage
}
