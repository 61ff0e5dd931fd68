package controller

import (
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/console"
	"devctl/internal/controller/databases"
	"devctl/internal/controller/deploy"
	"devctl/internal/controller/events"
	"devctl/internal/controller/history"
	"devctl/internal/controller/imagerelay"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/scaling"
	"devctl/internal/controller/server"
	"devctl/internal/controller/snapshots"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/volumes"
	"devctl/internal/kinds/kind"
)

// routes returns the whole API.
func (c *controller) routes(caExpires time.Time) []kind.Route {
	b := c.Backend
	images := imagerelay.Relay{Controller: c.forKeepers(), Open: c.config.Images, RoleOf: server.RoleOf}
	all := slices.Concat(
		c.nodes.Routes(), c.users.Routes(), c.agents.Routes(), images.Routes(),
		deploy.API{Backend: b, Images: images, Agents: c.agents, HasFleet: c.config.Fleet != nil}.Routes(),
		status.API{Backend: b, CAExpires: caExpires, NodeMetrics: c.agents.SendMetrics, SnapshotEvery: snapshots.Every}.Routes(),
		scaling.API{Backend: b, Workers: c.config.Workers, TakeTurn: c.takeScalingTurn}.Routes(),
		events.API{Backend: b}.Routes(), history.API{Backend: b}.Routes(), runs.API{Backend: b}.Routes(),
		snapshots.API{Backend: b}.Routes(), volumes.API{Backend: b}.Routes(), databases.API{Backend: b}.Routes(),
	)
	if c.files != nil {
		all = append(all, c.files.Routes()...)
	}
	for _, k := range c.Keepers {
		all = append(all, k.Routes...)
	}
	return all
}

// checkChange refuses a request that would change the data of a closed stack, or that of another owner than its app.
func (c *controller) checkChange(rt kind.Route, r *http.Request) error {
	if rt.Changes == nil {
		return nil
	}
	data := rt.Changes(r)
	if data == nil {
		return nil
	}

	s, err := c.Read(r.Context())
	if err != nil {
		return c.Unavailable(r.Context(), err)
	}
	if s.Deployment == nil {
		return nil
	}

	// A drop may be repeated, and jobs for volumes check each step, because some only clean up.
	if s.Closed() && rt.Path != api.PathDrops && rt.Path != api.PathVolumeJob {
		return kind.CheckOpen(s.Values, api.WholeStack)
	}
	app := r.Header.Get(api.AppHeader)
	if app == "" {
		return nil
	}
	return data.CheckChange(*s.WithEnvironments().Deployment, app)
}

// pages returns what a controller serves to the workers' proxies, by port: all pages, and those with TLS.
func (c *controller) pages(router *server.Router) (all, secure map[int]http.Handler) {
	all = map[int]http.Handler{}
	secure = map[int]http.Handler{api.ConsolePort: c.consolePage(router)}
	for _, k := range c.Keepers {
		maps.Copy(all, k.Pages)
		maps.Copy(secure, k.SecurePages)
	}
	maps.Copy(all, secure)
	return all, secure
}

// withTLS adds TLS to the listener of a page.
func withTLS(l net.Listener, config *tls.Config) net.Listener {
	config = config.Clone()
	config.ClientAuth = tls.NoClientCert // pages only trust a user's cookie
	return tls.NewListener(l, config)
}

// consolePage serves the console to the workers' proxies. Its requests pass the same checks as those with a user's certificate.
func (c *controller) consolePage(router *server.Router) http.Handler {
	return console.Handler(func(r *http.Request) (console.Session, http.Handler, error) {
		v, err := c.users.Visitor(r)
		state.Plain(&v.Name)
		session := console.Session{Stack: c.Self.Stack, User: v.Name, Role: v.Role, Logout: v.Logout}
		return session, router.ForVisitor(v.Name), err
	})
}
