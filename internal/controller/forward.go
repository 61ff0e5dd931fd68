package controller

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/units"
)

// getForward connects the client to a port of a container, through the agent of its node. The connection ends with the user's access.
func (c *controller) getForward(w http.ResponseWriter, r *http.Request) error {
	req, err := api.ParseForwardRequest(r)
	if err != nil {
		return err
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	instance, err := s.forwardTarget(req.Name)
	if err != nil {
		return err
	}
	node, _ := s.node(instance.Node)
	var failed error
	connected := false
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host = "https", agentAt(node.Address)
			p.Out.URL.RawQuery = api.ForwardRequest{Name: instance.Unit, Port: req.Port}.Query()
		},
		ModifyResponse: func(resp *http.Response) error {
			switch resp.StatusCode {
			case http.StatusSwitchingProtocols:
				user, _ := holderOf(r)
				c.log.Info("forwarding a connection", "user", user, "unit", instance.Unit, "port", req.Port)
				connected = true
				return nil
			case http.StatusOK, http.StatusBadRequest: // it takes every request for one for its journal
				return errors.New("the node runs an older devctl: `devctl up` replaces it")
			}
			text, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
			return errors.Join(errors.New(strings.TrimSpace(string(text))), err)
		},
		Transport:    c.agents,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	if proxy.ServeHTTP(w, r); connected {
		return nil
	}
	return &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("on %s: %v", instance.Node, failed)}
}

// forwardTarget returns the named instance, or the first one of a service. It prefers one that is ready.
func (s state) forwardTarget(name string) (api.Assignment, error) {
	var names []string
	var found []api.Assignment
	for _, a := range s.assignments {
		if _, live := s.node(a.Node); !live || a.Instance == nil || !units.IsFromCompose(a.Unit) {
			continue
		}
		if names = append(names, a.Service); name == a.Service || name == fmt.Sprint(a.Service, "-", a.Instance.Number) {
			found = append(found, a)
		}
	}
	if len(found) == 0 {
		return api.Assignment{}, &api.Error{Status: http.StatusNotFound, Hint: "`devctl status` shows the services.",
			Message: fmt.Sprintf("no service or instance %q is running%s", name, suggest.Hint(name, names))}
	}
	slices.SortStableFunc(found, func(a, b api.Assignment) int { return a.Instance.Number - b.Instance.Number })
	return found[max(0, slices.IndexFunc(found, s.observed().Done))], nil
}
