package controller

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

// scrapeTarget is an entry of Prometheus' HTTP service discovery.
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

// getTargets lists the nodes and instances with metrics. The stack's own Prometheus reaches their agents. Any other one asks all
// controllers, and only the leader offers to relay, so that each target is scraped once.
func (c *controller) getTargets(w http.ResponseWriter, r *http.Request) error {
	s, err := c.look(r.Context())
	if err != nil { // Prometheus keeps its last list
		return c.unavailable(r.Context(), err)
	}
	out := []scrapeTarget{}
	if _, org := holderOf(r); org == api.OrgMonitoring {
		out = append(out, s.scrapeTargets()...)
	} else if c.leading.Load() {
		for _, t := range s.scrapeTargets() {
			t.Addresses[0], t.Labels.Via = r.Host, c.self.Name
			out = append(out, t)
		}
	}
	httpbody.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s state) scrapeTargets() (out []scrapeTarget) {
	add := func(n api.Identity, l targetLabels) {
		l.Node, l.NodeParam, l.Zone = n.Name, n.Name, n.Zone
		out = append(out, scrapeTarget{[1]string{agentAt(n.Address)}, l})
	}
	for _, n := range s.nodes {
		add(n.Identity, targetLabels{Job: api.JobNodes, Instance: n.Name, Role: n.Role})
	}
	records := s.records()
	for _, a := range s.assignments {
		if n := records[a.Node]; n != nil && a.Metrics.Port > 0 {
			name := strings.TrimSuffix(strings.TrimPrefix(a.Unit, api.InstancePrefix), ".service")
			add(n.Identity, targetLabels{Job: api.JobServices, Instance: name, Service: a.Service, UnitParam: a.Unit})
		}
	}
	return out
}

func agentAt(address string) string { return net.JoinHostPort(address, strconv.Itoa(api.AgentPort)) }

// relayMetrics sends what a node's agent answers for the node, or for one of its units.
func (c *controller) relayMetrics(ctx context.Context, w http.ResponseWriter, name, unit string) error {
	s, err := c.look(ctx)
	if err != nil {
		return c.unavailable(ctx, err)
	}
	node, live := s.node(name)
	if !live {
		return kind.Refuse(http.StatusNotFound, "`devctl status` shows the nodes.", "no node %.80q sends heartbeats", name)
	}
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	at := "https://" + agentAt(node.Address) + api.PathMetrics + "?unit=" + url.QueryEscape(unit)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return err
	}
	resp, err := c.agents.RoundTrip(req)
	if err != nil {
		return kind.Refuse(http.StatusBadGateway, "", "the agent of %s does not respond: %v", name, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound && unit == "" {
		return kind.Refuse(http.StatusNotFound, "`devctl roll` replaces it.", "%s runs an older devctl, which has no metrics", name)
	}
	if resp.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
		return kind.Refuse(resp.StatusCode, "", "%s sends no metrics: %s", name, bytes.TrimSpace(reason))
	}
	w.Header().Set("Content-Type", metric.ContentType)
	if _, err := io.Copy(w, resp.Body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like the whole
	}
	return nil
}

// relayTimeout leaves time to send the error.
const relayTimeout = requestTimeout - etcdTimeout
