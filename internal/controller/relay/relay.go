// Package relay passes requests on to the agents of nodes: logs, commands, connections, usage and metrics.
package relay

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/metric"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// Agents reaches the agents of all nodes.
type Agents struct {
	server.Backend
	Transport http.RoundTripper
}

// Routes returns its part of the controllers' API.
func (h Agents) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodGet, Path: api.PathUsage, Role: api.Viewer, Handle: h.getUsage},
		{Method: http.MethodGet, Path: api.PathUptimes, Role: api.Viewer, Handle: h.getUptimes},
		{Method: http.MethodGet, Path: api.PathVolumeSizes, Role: api.Viewer, Handle: h.getVolumeSizes},
		{Method: http.MethodGet, Path: api.PathUnwritten, Role: api.Operator, Handle: h.getUnwritten},
		{Method: http.MethodGet, Path: api.PathJournal, Role: api.Viewer, Handle: h.getJournal},
		{Method: http.MethodGet, Path: api.PathLogs, Role: api.Viewer, Handle: h.getLogs},
		{Method: http.MethodGet, Path: api.PathForward, Role: api.Operator, Handle: h.getForward},
		{Method: http.MethodPost, Path: api.PathExec, Role: api.Operator, Changes: kinds.ChangedByCommand, Handle: server.WithState(h, h.postExec)},
		{Method: http.MethodGet, Path: api.PathMetricTargets, Role: api.Viewer, Foreign: true, Scraped: true, Handle: h.getTargets},
	}
}

// relayTimeout leaves time to send the error.
const relayTimeout = server.RequestTimeout - store.Timeout

// get sends a request to the agent with this address.
func (h Agents) get(ctx context.Context, address, uri string) (*http.Response, error) {
	return nodecall.Request{URL: nodecall.AgentURL(address, uri)}.Send(ctx, h.Transport)
}

// proxy passes a request on to an agent with this query, and returns the answer to the client if check accepts it.
func (h Agents) proxy(w http.ResponseWriter, r *http.Request, address, query string, check func(*http.Response) error) (failed error) {
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "https", nodecall.AgentAt(address), query
		},
		ModifyResponse: check,
		Transport:      h.Transport,
		FlushInterval:  -1, // send every line at once
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	proxy.ServeHTTP(w, r)
	return failed
}

// refusal returns why an agent has refused a request.
func refusal(resp *http.Response) error {
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // a part is enough
	return errors.Join(errors.New(strings.TrimSpace(string(text))), err)
}

// scrapeTarget is an entry of a scraper's HTTP service discovery.
type scrapeTarget struct {
	Addresses [1]string    `json:"targets"`
	Labels    targetLabels `json:"labels"`
}

type targetLabels struct {
	Job       string   `json:"job"`
	Instance  string   `json:"instance"`
	Node      string   `json:"node"`
	Zone      string   `json:"zone"`
	Role      api.Role `json:"role,omitempty"`
	Service   string   `json:"service,omitempty"`
	Via       string   `json:"devctl_via,omitempty"` // the controller that relays
	NodeParam string   `json:"__param_node"`
	UnitParam string   `json:"__param_unit,omitempty"`
}

// getTargets lists the nodes and instances with metrics. The stack's own scraper reaches their agents. Any other one asks all
// controllers, and only the leader offers to relay, so that each target is scraped once.
func (h Agents) getTargets(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil { // the scraper keeps its last list
		return h.Unavailable(r.Context(), err)
	}
	out := []scrapeTarget{}
	if _, org := server.HolderOf(r); org == api.OrgMonitoring {
		out = append(out, scrapeTargets(s)...)
	} else if h.Leading.Load() {
		for _, t := range scrapeTargets(s) {
			t.Addresses[0], t.Labels.Via = r.Host, h.Self.Name
			out = append(out, t)
		}
	}
	return server.Reply(w, out)
}

func scrapeTargets(s state.State) (out []scrapeTarget) {
	add := func(n api.Identity, l targetLabels) {
		l.Node, l.NodeParam, l.Zone = n.Name, n.Name, n.Zone
		out = append(out, scrapeTarget{[1]string{nodecall.AgentAt(n.Address)}, l})
	}
	for _, n := range s.Nodes {
		add(n.Identity, targetLabels{Job: api.JobNodes, Instance: n.Name, Role: n.Role})
	}
	records := s.Records()
	for _, a := range s.Assignments {
		if n := records[a.Node]; n != nil && a.Metrics.Port > 0 {
			name := strings.TrimSuffix(strings.TrimPrefix(a.Unit, api.InstancePrefix), ".service")
			add(n.Identity, targetLabels{Job: api.JobServices, Instance: name, Service: a.Service, UnitParam: a.Unit})
		}
	}
	return out
}

// SendMetrics sends what a node's agent answers for the node, or for one of its units.
func (h Agents) SendMetrics(ctx context.Context, w http.ResponseWriter, name, unit string) error {
	s, err := h.Look(ctx)
	if err != nil {
		return h.Unavailable(ctx, err)
	}
	node, live := s.Node(name)
	if !live {
		return kind.Refuse(http.StatusNotFound, "`devctl status` shows the nodes.", "no node %.80q sends heartbeats", name)
	}
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	resp, err := h.get(ctx, node.Address, api.PathMetrics+"?unit="+url.QueryEscape(unit))
	if err != nil {
		return kind.Refuse(http.StatusBadGateway, "", "the agent of %s does not respond: %v", name, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return kind.Refuse(resp.StatusCode, "", "%s sends no metrics: %s", name, refusal(resp))
	}
	w.Header().Set("Content-Type", metric.ContentType)
	if _, err := io.Copy(w, resp.Body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like the whole
	}
	return nil
}
