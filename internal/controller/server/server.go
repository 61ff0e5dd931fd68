// Package server serves the controllers' API: it finds out who a client is, checks its role, and calls the route.
package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/base/lists"
	"devctl/internal/controller/listeners"
	"devctl/internal/kinds/kind"
)

const (
	MaxBody         = 4 << 20 // bytes
	RequestTimeout  = 15 * time.Second
	shutdownTimeout = 5 * time.Second
)

// Serve answers requests on l until ctx ends, and lets current ones finish. With a config, it adds TLS for the API.
func (b Backend) Serve(ctx context.Context, l net.Listener, handler http.Handler, config *tls.Config) error {
	srv := &http.Server{
		Handler: handler,
		// Streams end with ctx, so that Shutdown does not have to wait for them.
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       RequestTimeout,
		WriteTimeout:      RequestTimeout, // a stream extends it with every line
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(b.Log.Handler(), slog.LevelDebug), // scans and bad certificates
	}
	if config != nil {
		l = listeners.BoundHandshakes(srv, l, config, b.Self.Address)
	}

	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve requests on %s: %w", l.Addr(), err)
		}
		return nil
	})
	g.Go(func() error {
		<-gctx.Done()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if err := srv.Shutdown(ctx); err != nil {
			return errors.Join(fmt.Errorf("stop serving requests on %s: %w", l.Addr(), err), srv.Close())
		}
		return nil
	})
	return g.Wait()
}

// Router passes each request to its route, if the client may use it.
type Router struct {
	Routes []kind.Route
	// Access returns the role that the user who sends a request has now.
	Access func(*http.Request) (api.AccessRole, error)
	// Guard may refuse a request that the role allows. It may be nil.
	Guard func(kind.Route, *http.Request) error
	Log   *slog.Logger
}

func (m *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	api.SetVersion(w.Header())
	err := m.dispatch(w, r)
	if err == nil {
		return
	}
	refusal, ok := errors.AsType[*api.Error](err)
	if !ok {
		m.Log.Error("request failed", "method", r.Method, "path", r.URL.Path, "error", err, failures.OfRequest)
		refusal = &api.Error{Status: http.StatusInternalServerError, Message: err.Error()}
	}
	httpbody.WriteJSON(w, refusal.Status, refusal)
}

// dispatch makes the checks that all requests need, and calls the handler.
func (m *Router) dispatch(w http.ResponseWriter, r *http.Request) error {
	holder, org := HolderOf(r)
	routes := slices.DeleteFunc(slices.Clone(m.Routes), func(rt kind.Route) bool { return !rt.Has(r.URL.Path) })

	admitted := org == OrgAdmin || org == OrgUser || org == OrgBootstrap || org == api.OrgMonitoring
	if len(routes) > 0 && routes[0].ForNodes {
		admitted = isNode(org)
	}
	if !admitted {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the certificate of %q may not use this API", holder)}
	}

	if len(routes) == 0 || !routes[0].Foreign {
		if err := api.CheckClient(r.Header); err != nil {
			return err
		}
	}
	if len(routes) == 0 {
		return &api.Error{Status: http.StatusNotFound, Code: api.ErrorNoRoute, Message: "there is no " + r.URL.Path}
	}

	methods := lists.Map(routes, func(rt kind.Route) string { return rt.Method })
	at := slices.Index(methods, r.Method)
	rt := routes[max(at, 0)]

	role := api.Admin
	if org == OrgUser {
		var err error
		if role, err = m.Access(r); err != nil {
			return err
		}
		var end context.CancelFunc
		r, end = m.whileAllowed(r)
		defer end()
	}

	if (org == OrgBootstrap || isNode(org)) != (rt.Role == "") || org == api.OrgMonitoring && !rt.Scraped {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the certificate of %q may not use %s", holder, rt.Path)}
	}
	if rt.Role != "" && !role.Includes(rt.Role) {
		return kind.RefuseRole(role, "%s has the role %s, but this needs the role %s", strings.TrimPrefix(holder, api.UserPrefix), role, rt.Role)
	}

	if at < 0 {
		w.Header().Set("Allow", strings.Join(methods, ", "))
		return &api.Error{Status: http.StatusMethodNotAllowed, Message: fmt.Sprintf("%s takes %s, not %s", rt.Path, strings.Join(methods, " or "), r.Method)}
	}
	if rt.Method != http.MethodGet && !rt.Stream {
		if media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || media != "application/json" {
			return &api.Error{Status: http.StatusUnsupportedMediaType, Message: fmt.Sprintf("%s takes application/json, not %q", rt.Path, r.Header.Get("Content-Type"))}
		}
		r.Body = http.MaxBytesReader(w, r.Body, MaxBody)
	}

	if org == OrgAdmin || org == OrgUser {
		r = r.WithContext(context.WithValue(r.Context(), roleKey{}, role))
	}
	if m.Guard != nil {
		if err := m.Guard(rt, r); err != nil {
			return err
		}
	}
	return rt.Handle(w, r)
}

// isNode reports whether an organisation is that of a node's own certificate.
func isNode(org string) bool {
	return slices.ContainsFunc(api.Roles(), func(role api.Role) bool { return org == "devctl:"+string(role) })
}

// accessCheck is how often a controller checks that a user still has access while a request lasts.
const accessCheck = 5 * time.Second

// whileAllowed returns the request with a context that ends when the user no longer has access.
func (m *Router) whileAllowed(r *http.Request) (*http.Request, context.CancelFunc) {
	ctx, cancel := context.WithCancel(r.Context())
	go func() {
		for range backoff.Ticks(ctx, accessCheck) {
			if _, err := m.Access(r); err != nil {
				cancel()
				return
			}
		}
	}()
	return r.WithContext(ctx), cancel
}
