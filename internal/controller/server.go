package controller

import (
	"cmp"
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
	"devctl/internal/base/version"
	"devctl/internal/controller/listeners"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

const (
	maxBody         = 4 << 20 // bytes
	requestTimeout  = 15 * time.Second
	shutdownTimeout = 5 * time.Second
)

// These are organisations in client certificates. They decide what the holder may do.
const (
	orgAdmin     = "devctl:admin"
	orgBootstrap = "devctl:bootstrap"
	orgUser      = "devctl:user" // see granted
)

func (c *controller) routes() []kind.Route {
	out := []kind.Route{
		{Method: http.MethodPost, Path: api.PathJoin, Handle: c.postJoin},
		{Method: http.MethodPut, Path: api.PathDeployment, Role: api.Admin, Handle: c.putDeployment},
		{Method: http.MethodPut, Path: api.PathServices, Role: api.Operator, Handle: c.putServices},
		{Method: http.MethodGet, Path: api.PathServices, Role: api.Previewer, Handle: c.getServices},
		{Method: http.MethodPost, Path: api.PathControl, Role: api.Operator, Handle: c.postControl},
		{Method: http.MethodGet, Path: api.PathHistory, Role: api.Viewer, Handle: c.getHistory},
		{Method: http.MethodPost, Path: api.PathRollback, Role: api.Operator, Handle: c.postRollback},
		{Method: http.MethodPut, Path: api.PathEnvironments, Role: api.Previewer, Handle: c.putEnvironment},
		{Method: http.MethodGet, Path: api.PathEnvironments, Role: api.Viewer, Handle: c.getEnvironments},
		{Method: http.MethodPost, Path: api.PathHash, Role: api.Previewer, Handle: c.postHash},
		{Method: http.MethodPut, Path: api.PathWorkers, Role: api.Admin, Handle: c.putWorkers},
		{Method: http.MethodPut, Path: api.PathDrain, Role: api.Admin, Handle: c.putDrain},
		{Method: http.MethodPut, Path: api.PathVolume, Role: api.Admin, Handle: c.putVolume},
		{Method: http.MethodPut, Path: api.PathVolumeMove, Role: api.Admin, Handle: c.putMove},
		{Method: http.MethodPost, Path: api.PathRun, Role: api.Operator, Handle: c.postRun},
		{Method: http.MethodPut, Path: api.PathMark, Role: api.Operator, Handle: c.putMark},
		{Method: http.MethodGet, Path: api.PathAssignments, Role: api.Admin, Handle: c.getAssignments},
		{Method: http.MethodGet, Path: api.PathStatus, Role: api.Viewer, Handle: c.getStatus},
		{Method: http.MethodGet, Path: api.PathUsage, Role: api.Viewer, Handle: c.getUsage},
		{Method: http.MethodGet, Path: api.PathEvents, Role: api.Viewer, Handle: c.getEvents},
		{Method: http.MethodGet, Path: api.PathSnapshot, Role: api.Admin, Handle: c.getSnapshot},
		{Method: http.MethodPost, Path: api.PathAccess, Role: api.Admin, Handle: c.postAccess},
		{Method: http.MethodGet, Path: api.PathAccess, Role: api.Admin, Handle: c.getAccess},
		{Method: http.MethodDelete, Path: api.PathAccess, Role: api.Admin, Handle: c.deleteAccess},
		{Method: http.MethodGet, Path: api.PathInventory, Role: api.Viewer, Handle: c.getInventory},
		{Method: http.MethodGet, Path: api.PathJournal, Role: api.Viewer, Handle: c.getJournal},
		{Method: http.MethodGet, Path: api.PathLogs, Role: api.Viewer, Handle: c.getLogs},
		{Method: http.MethodGet, Path: api.PathForward, Role: api.Operator, Handle: c.getForward},
		{Method: http.MethodPost, Path: api.PathExec, Role: api.Operator, Handle: c.postExec},
		{Method: http.MethodGet, Path: api.PathHealth, Role: api.Viewer, Handle: c.getHealth},
		{Method: http.MethodGet, Path: api.PathMetrics, Role: api.Viewer, Foreign: true, Scraped: true, Handle: c.getMetrics},
		{Method: http.MethodGet, Path: api.PathMetricTargets, Role: api.Viewer, Foreign: true, Scraped: true, Handle: c.getTargets},
	}
	out = append(out, c.images.Routes()...)
	for _, k := range c.keepers {
		out = append(out, k.Routes...)
	}
	return out
}

// serve answers requests on l until ctx ends, and lets current ones finish. With a config, it adds TLS for the API.
func (c *controller) serve(ctx context.Context, l net.Listener, handler http.Handler, config *tls.Config) error {
	srv := &http.Server{
		Handler: handler,
		// Streams end with ctx, so that Shutdown does not have to wait for them.
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       requestTimeout,
		WriteTimeout:      requestTimeout, // a stream extends it with every line
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(c.log.Handler(), slog.LevelDebug), // scans and bad certificates
	}
	if config != nil {
		l = listeners.BoundHandshakes(srv, l, config, c.self.Address)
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

func (c *controller) serveHTTP(w http.ResponseWriter, r *http.Request) {
	api.SetVersion(w.Header())
	err := c.dispatch(w, r)
	if err == nil {
		return
	}
	refusal := &api.Error{}
	if !errors.As(err, &refusal) {
		c.log.Error("request failed", "method", r.Method, "path", r.URL.Path, "error", err)
		refusal = &api.Error{Status: http.StatusInternalServerError, Message: err.Error()}
	}
	httpbody.WriteJSON(w, refusal.Status, refusal)
}

// dispatch makes the checks that all requests need, and calls the handler.
func (c *controller) dispatch(w http.ResponseWriter, r *http.Request) error {
	holder, org := holderOf(r)
	if org != orgAdmin && org != orgUser && org != orgBootstrap && org != api.OrgMonitoring {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the certificate of %q may not use this API", holder)}
	}
	routes := slices.DeleteFunc(c.routes(), func(rt kind.Route) bool { return !rt.Has(r.URL.Path) })
	if len(routes) == 0 || !routes[0].Foreign {
		if err := api.CheckVersion("the controller", version.Version, "devctl", api.VersionOf(r.Header)); err != nil {
			return err
		}
	}
	if len(routes) == 0 {
		return &api.Error{Status: http.StatusNotFound, Message: "there is no " + r.URL.Path}
	}
	var methods []string
	for _, rt := range routes {
		methods = append(methods, rt.Method)
	}
	at := slices.Index(methods, r.Method)
	rt := routes[max(at, 0)]
	role := api.Admin
	if org == orgUser {
		var err error
		if role, err = c.accessOf(r); err != nil {
			return err
		}
		var end context.CancelFunc
		r, end = c.whileAllowed(r)
		defer end()
	}
	if (org == orgBootstrap) != (rt.Role == "") || org == api.OrgMonitoring && !rt.Scraped {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the certificate of %q may not use %s", holder, rt.Path)}
	}
	if rt.Role != "" && !role.Includes(rt.Role) {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("%s has the role %s, but this needs the role %s", strings.TrimPrefix(holder, api.UserPrefix), role, rt.Role),
			Hint: "Ask an admin of the stack for another role."}
	}
	if at < 0 {
		w.Header().Set("Allow", strings.Join(methods, ", "))
		return &api.Error{Status: http.StatusMethodNotAllowed, Message: fmt.Sprintf("%s takes %s, not %s", rt.Path, strings.Join(methods, " or "), r.Method)}
	}
	if rt.Method != http.MethodGet && !rt.Stream {
		if media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || media != "application/json" {
			return &api.Error{Status: http.StatusUnsupportedMediaType, Message: fmt.Sprintf("%s takes application/json, not %q", rt.Path, r.Header.Get("Content-Type"))}
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	}
	return rt.Handle(w, r)
}

// request decodes the body of a request into v, and returns the state to which it applies.
func (c *controller) request(r *http.Request, v any) (state, error) {
	if err := httpbody.ReadJSON(r, v); err != nil {
		return state{}, err
	}
	s, err := c.read(r.Context())
	if err != nil {
		return state{}, c.unavailable(r.Context(), err)
	}
	return s, nil
}

// holderOf returns who the client is, according to its certificate or to its session in the console.
func holderOf(r *http.Request) (commonName, organization string) {
	if name, visits := visitorOf(r); visits {
		return api.UserPrefix + name, orgUser
	}
	certificate := certificateOf(r)
	if certificate == nil {
		return "", ""
	}
	subject := certificate.Subject
	return subject.CommonName, strings.Join(subject.Organization, ",")
}

func (c *controller) getHealth(w http.ResponseWriter, _ *http.Request) error {
	httpbody.WriteJSON(w, http.StatusOK, api.Health{Node: c.self.Name, Version: version.Version, Leader: c.leading.Load()})
	return nil
}

// getAssignments returns what the nodes have to run, as stored in etcd: with placeholders for secrets.
func (c *controller) getAssignments(w http.ResponseWriter, r *http.Request) error {
	out, err := c.assigned(r.Context())
	if err != nil {
		return err
	}
	return sendAssigned(w, r, out)
}

func (c *controller) assigned(ctx context.Context) (api.Assigned, error) {
	s, err := c.read(ctx)
	if err != nil {
		return api.Assigned{}, c.unavailable(ctx, err)
	}
	assigned := slices.SortedFunc(slices.Values(s.assignments), func(a, b api.Assignment) int {
		return cmp.Or(plan.CompareNames(a.Node, b.Node), cmp.Compare(a.Unit, b.Unit))
	})
	live, silent := s.around()
	out := api.Assigned{
		Deployed: s.deployed, Deployment: s.deployment, Assignments: append([]api.Assignment{}, assigned...),
		Live: append([]api.Identity{}, live...), Silent: silent, Volumes: s.volumes, Servers: kind.Complete(api.Deployment{}, s.values).Servers,
		Passwords: s.passwords.valid(), Spares: s.expectedSpares(), Scaled: s.scaled(),
	}
	if s.deployment != nil {
		target := s.target()
		out.Sizes, out.Drained, out.ShardData = target.Sizes, s.drained(), s.deployment.LargestShard(s.nodes)
		out.ShardUses, out.Folders, out.Postgres = api.ShardUses(s.nodes), target.Folders, target.Postgres
		out.Lost = target.Lost
	}
	if s.worked != nil {
		out.Worked = s.worked.Services
	}
	history, err := c.releases(ctx, s)
	if err != nil {
		return out, c.unavailable(ctx, err)
	}
	out.Kept, out.Environments = imagesOf(history), s.environments()
	for _, e := range out.Environments { // an older devctl then keeps their images too
		out.Kept = append(out.Kept, imagesOf([]release{{Services: e.Services}})...)
	}
	return out, nil
}

// readStatus returns the latest state, and its status with etcd's members.
func (c *controller) readStatus(ctx context.Context) (state, api.Status, error) {
	s, err := c.read(ctx)
	if err != nil {
		return s, api.Status{}, err
	}
	st := s.status(c.self.Stack, s.now(c.self.Name, time.Now()))
	err = c.addEtcd(ctx, s, &st)
	return s, st, err
}

func (c *controller) getStatus(w http.ResponseWriter, r *http.Request) error {
	s, st, err := c.readStatus(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	now := s.now(c.self.Name, time.Now())
	expires, err := c.authority.Expires()
	if err != nil {
		return err
	}
	certificates := s.certificates(expires, certificateOf(r))
	st.Certificate, st.Scaling = certificates[0], s.scalingStatus()
	// Add these last, because they do not make the stack unhealthy. No roll waits for somebody's service, for a backup, for
	// more memory, or for a certificate.
	st.Problems = slices.Concat(outages(st.Services), st.Problems, s.serviceProblems(), s.judge().Warnings, c.warnings(s, now), s.sshKeyProblems(), certificateProblems(certificates, now))
	st.Problems = append(st.Problems, systemAgeProblems(s.nodes, now)...)
	httpbody.WriteJSON(w, http.StatusOK, st)
	return nil
}

// unavailable returns the error for requests while etcd does not respond. It says which members do.
func (c *controller) unavailable(ctx context.Context, cause error) error {
	if newer, ok := errors.AsType[*version.NewerError](cause); ok { // another controller may be new enough
		return &api.Error{Status: http.StatusServiceUnavailable, Message: c.self.Name + " is too old: " + newer.Error()}
	}
	out := &api.Error{Status: http.StatusServiceUnavailable, Hint: "Running services continue, but nothing can be changed. Start the missing main nodes, or check `devctl logs etcd`."}
	members, err := c.members(ctx)
	if err != nil {
		out.Message = fmt.Sprintf("no etcd member answers %s: %v", c.self.Name, cause)
		return out
	}
	var up, down []string
	for _, m := range members {
		if m.answers {
			up = append(up, m.name)
		} else {
			down = append(down, m.name)
		}
	}
	if voters, healthy := votes(members); healthy > voters/2 {
		out.Message = fmt.Sprintf("etcd did not answer %s: %v", c.self.Name, cause)
		out.Hint = "Try again."
		return out
	}
	out.Message = fmt.Sprintf("etcd has no quorum; members that respond: %s; members that do not: %s", listed(up), listed(down))
	return out
}

func listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
