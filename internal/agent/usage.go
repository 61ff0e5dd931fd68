package agent

import (
	"net/http"
	"os"
	"slices"

	"devctl/internal/agent/usage"
	"devctl/internal/api/httpbody"
)

// serveUsage sends the node's counters. They are not in the heartbeat, which etcd stores and sends to every worker.
func serveUsage(w http.ResponseWriter, r *http.Request) {
	if !slices.Equal(r.TLS.VerifiedChains[0][0].Subject.Organization, []string{orgController}) {
		http.Error(w, "only controllers may read the node's use", http.StatusForbidden)
		return
	}
	now, err := usage.Read(os.DirFS("/"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	httpbody.WriteJSON(w, http.StatusOK, now)
}
