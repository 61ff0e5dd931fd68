package agent

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/agent/execd"
	"devctl/internal/agent/volumesizes"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/image/bindmounts"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// orgController is the organisation in the certificates of controllers.
const orgController = "devctl:controller"

// routesOf returns what the controllers can ask of the node.
func routesOf(c Config, node kind.Node, sd *systemd, assigned func() []api.Assignment, history *uptimes) http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc(api.PathUsage, serveUsage)
	routes.Handle(api.PathMetrics, &metrics{
		node: node, kinds: kinds.Agents(), base: baseUnits(c.Identity.Role, c.Platform), assigned: assigned,
		systemd: sd, usage: readUsage, scrapes: make(chan struct{}, maxScrapes),
	})
	routes.Handle(api.PathUptimes, history)
	routes.Handle(api.PathVolumeSizes, volumesizes.OnNode())
	routes.HandleFunc(api.PathUnwritten, serveUnwritten)
	routes.Handle(api.PathChaos, crashes{sd, assigned})
	routes.Handle(api.PathForward, newForwards(c.Identity.Address, assigned))
	routes.Handle(api.PathExec, execd.Handler())
	routes.Handle(api.PathLogs, newLogs(func(ctx context.Context, argv []string) *exec.Cmd {
		return exec.CommandContext(ctx, argv[0], argv[1:]...)
	}))
	for _, k := range kinds.Agents() {
		if k.Routes == nil {
			continue
		}
		for pattern, handler := range k.Routes(node) {
			routes.Handle(pattern, handler)
		}
	}
	return guard(routes)
}

// serveUnwritten answers with those of the query's volumes that have nothing that a service has written.
func serveUnwritten(w http.ResponseWriter, r *http.Request) {
	isUnwritten := func(name string) bool { return kinds.IsVolumeName(name) && bindmounts.Unwritten(r.Context(), name) }
	httpbody.WriteJSON(w, http.StatusOK, lists.Filter(r.URL.Query()["name"], isUnwritten))
}

// guard admits the controllers. The stack's monitoring may only read metrics.
func guard(routes http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		org := strings.Join(r.TLS.VerifiedChains[0][0].Subject.Organization, ",")
		if org == orgController || org == api.OrgMonitoring && r.URL.Path == api.PathMetrics {
			routes.ServeHTTP(w, r)
			return
		}
		http.Error(w, "only controllers may ask an agent for this", http.StatusForbidden)
	})
}

// serve answers requests until ctx ends.
func serve(ctx context.Context, config Config, ca string, routes http.Handler) error {
	serverTLS, err := pki.StoredServerTLS(ca, api.NodePKIDir, "node")
	if err != nil {
		return err
	}

	retry := backoff.Backoff{Min: time.Second, Max: time.Minute}
	for {
		err := listenAndServe(ctx, config, serverTLS, routes)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		// The node works without it.
		config.Log.Warn("cannot serve the controllers' requests, retrying", "error", err)
		if retry.Wait(ctx) != nil {
			return context.Cause(ctx)
		}
	}
}

// listenAndServe serves the agent's port until that fails, or ctx ends.
func listenAndServe(ctx context.Context, config Config, serverTLS *tls.Config, routes http.Handler) error {
	listener, err := net.Listen("tcp", net.JoinHostPort(config.Identity.Address, strconv.Itoa(api.AgentPort)))
	if err != nil {
		return err
	}

	server := &http.Server{
		Handler:           routes,
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: 5 * time.Second,
		IdleTimeout:       time.Minute,
		ErrorLog:          slog.NewLogLogger(config.Log.Handler(), slog.LevelDebug), // scans and bad certificates
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	return server.Serve(tls.NewListener(listener, serverTLS))
}
