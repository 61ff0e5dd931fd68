package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
)

const (
	usageTimeout = 5 * time.Second // for all agents together
	maxUsage     = 1 << 20         // bytes of one answer
)

// getUsage returns the counters of the nodes.
func (c *controller) getUsage(w http.ResponseWriter, r *http.Request) error {
	s, err := c.look(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	httpbody.WriteJSON(w, http.StatusOK, c.usage(r.Context(), s.nodes))
	return nil
}

// usage asks agents for their counters. It leaves out those that do not answer, or are too old for the question.
func (c *controller) usage(ctx context.Context, nodes []api.NodeRecord) map[string]api.NodeUsage {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	out := map[string]api.NodeUsage{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			u, err := c.usageOf(ctx, n.Address)
			if err != nil {
				c.log.Debug("cannot read the use of a node", "node", n.Name, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			out[n.Name] = u
		})
	}
	all.Wait()
	return out
}

func (c *controller) usageOf(ctx context.Context, address string) (u api.NodeUsage, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+agentAt(address)+api.PathUsage, nil)
	if err != nil {
		return u, err
	}
	resp, err := c.agents.RoundTrip(req)
	if err != nil {
		return u, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxUsage)) // to its end, so that the connection stays
	if err != nil {
		return u, err
	}
	if resp.StatusCode != http.StatusOK {
		return u, fmt.Errorf("%s: %.200s", resp.Status, text)
	}
	err = json.Unmarshal(text, &u)
	return u, err
}
