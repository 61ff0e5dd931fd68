package relay

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
)

const (
	readingTimeout = 5 * time.Second // for all agents together
	maxReading     = 1 << 20         // bytes of one answer
)

// getUsage returns the counters of the nodes.
func (h Agents) getUsage(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	return server.Reply(w, h.Usage(r.Context(), s.Nodes))
}

// Usage asks agents for their counters. It leaves out those that do not answer.
func (h Agents) Usage(ctx context.Context, nodes []api.NodeRecord) map[string]api.NodeUsage {
	return h.readAll[api.NodeUsage](ctx, nodes, api.PathUsage)
}

// getUptimes asks the nodes that run a service.
func (h Agents) getUptimes(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	service := r.URL.Query().Get("service")
	runs := map[string]bool{}
	for _, a := range s.Assignments {
		if a.Service == service {
			runs[a.Node] = true
		}
	}
	nodes := lists.Filter(s.Nodes, func(n api.NodeRecord) bool { return runs[n.Name] })
	return server.Reply(w, h.readAll[api.Uptimes](r.Context(), nodes, api.PathUptimes+"?service="+url.QueryEscape(service)))
}

// getVolumeSizes asks the nodes that have volumes.
func (h Agents) getVolumeSizes(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	stores := map[string]bool{}
	for _, location := range s.Volumes {
		node, _ := api.SplitLocation(location)
		stores[node] = true
	}
	nodes := lists.Filter(s.Nodes, func(n api.NodeRecord) bool { return stores[n.Name] })
	return server.Reply(w, h.readAll[api.VolumeSizes](r.Context(), nodes, api.PathVolumeSizes))
}

// readAll asks agents at once, and returns their answers by node. It leaves out those that do not answer, or are too old for
// the question.
func (h Agents) readAll[T any](ctx context.Context, nodes []api.NodeRecord, uri string) map[string]T {
	ctx, cancel := context.WithTimeout(ctx, readingTimeout)
	defer cancel()

	readings := map[string]T{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			reading, err := h.read[T](ctx, n.Address, uri)
			if err != nil {
				h.Log.Debug("an agent sends no reading", "node", n.Name, "uri", uri, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			readings[n.Name] = reading
		})
	}
	all.Wait()
	return readings
}

func (h Agents) read[T any](ctx context.Context, address, uri string) (reading T, err error) {
	resp, err := h.get(ctx, address, uri)
	if err != nil {
		return reading, err
	}
	defer resp.Body.Close()

	text, err := io.ReadAll(io.LimitReader(resp.Body, maxReading)) // to its end, so that the connection stays
	if err != nil {
		return reading, err
	}
	if resp.StatusCode != http.StatusOK {
		return reading, fmt.Errorf("%s: %.200s", resp.Status, text)
	}
	err = json.Unmarshal(text, &reading)
	return reading, err
}
