package controller

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

	"devctl/api"
)

// getLogs sends lines of a node's journal. The node's agent reads them.
func (c *controller) getLogs(w http.ResponseWriter, r *http.Request) error {
	req, err := api.ParseLogsRequest(r)
	if err != nil {
		return err
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	node, found := s.node(req.Node)
	if !found {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("%q sends no heartbeats, so nobody can read its journal", req.Node),
			Hint: "`devctl status` shows the nodes."}
	}
	// A stream lasts as long as the client wants.
	if err := http.NewResponseController(w).SetWriteDeadline(time.Time{}); err != nil {
		return fmt.Errorf("prepare to send a journal: %w", err)
	}
	var failed error
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host = "https", agentAt(node.Address)
		},
		ModifyResponse: func(resp *http.Response) error {
			if resp.StatusCode == http.StatusOK {
				return nil
			}
			text, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
			return errors.Join(errors.New(strings.TrimSpace(string(text))), err)
		},
		Transport:     c.agents,
		FlushInterval: -1, // send every line at once
		ErrorHandler:  func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	proxy.ServeHTTP(w, r)
	if failed == nil || r.Context().Err() != nil {
		return nil
	}
	return &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("the agent of %s does not send its journal: %v", req.Node, failed),
		Hint: "If an older devctl created the machine, `devctl up` replaces it."}
}
