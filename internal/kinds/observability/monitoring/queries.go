package monitoring

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/kinds/kind"
)

const (
	queryTimeout = 10 * time.Second
	maxQuery     = 64 << 10 // bytes
	// maxQueries is how many one controller passes on at once. The rules wait in the same queue of Prometheus.
	maxQueries = 2
)

// readable matches the paths of Prometheus' API that change nothing.
var readable = regexp.MustCompile(`^/api/v1/(query|query_range|query_exemplars|format_query|series|labels|label/\w+/values|metadata|` +
	`targets|rules|alerts|status/buildinfo|status/tsdb)$`)

// queries passes the requests of viewers on to Prometheus.
type queries struct {
	kind.Controller
	turns chan struct{} // full if there are maxQueries
}

func (q queries) relay(w http.ResponseWriter, r *http.Request) error {
	path := strings.TrimPrefix(r.URL.Path, api.PathPrometheus)
	if !readable.MatchString(path) {
		return kind.Refuse(http.StatusNotFound, "Try "+api.PathPrometheus+"/api/v1/query?query=up.", "%.80q is not a query of Prometheus", path)
	}
	if r.Body != nil {
		r.Body = http.MaxBytesReader(w, r.Body, maxQuery)
	}
	if err := r.ParseForm(); err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "read the query: %v", err)
	}
	s, err := q.Look(r.Context())
	if err != nil {
		return q.Unavailable(r.Context(), err)
	}
	if s.Deployment == nil || !on(*s.Deployment) {
		return kind.Refuse(http.StatusNotFound, "Add `"+api.SettingMonitoring+": {}` to the spec, and run `devctl up`.",
			"the stack runs no Prometheus")
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Minute)) // not all writers have one
	select {
	case q.turns <- struct{}{}:
		defer func() { <-q.turns }()
	case <-time.After(queryTimeout):
		return kind.Refuse(http.StatusTooManyRequests, "Try again.", "Prometheus is busy with other queries")
	}
	err = errors.New("none of their workers sends heartbeats")
	for _, address := range s.Addresses(api.PrometheusUnit) {
		if err = q.ask(r.Context(), w, kind.HostPort(address, api.PrometheusPort), path+"?"+r.Form.Encode()); err == nil {
			return nil
		}
	}
	return kind.Refuse(http.StatusServiceUnavailable, "Check `devctl logs prometheus`.", "no Prometheus responds: %v", err)
}

// ask sends the answer of one Prometheus, also if that refuses the query. After an error, it has sent nothing.
func (q queries) ask(ctx context.Context, w http.ResponseWriter, address, query string) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout+time.Second)
	defer cancel()
	resp, err := nodecall.Request{URL: "https://" + address + query}.Send(ctx, q.Nodes)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	const json = "application/json"
	if resp.Header.Get("Content-Type") != json { // it starts or stops
		return fmt.Errorf("%s answers %s", address, resp.Status)
	}
	w.Header().Set("Content-Type", json)
	w.WriteHeader(resp.StatusCode)
	_, _ = io.Copy(w, resp.Body) // the client notices if the JSON is incomplete
	return nil
}
