package agent

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// verified returns the connection of a client whose certificate has this organisation.
func verified(organization string) *tls.ConnectionState {
	return &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{Organization: []string{organization}}}}}}
}

func TestAllRoutesAreGuarded(t *testing.T) {
	t.Parallel()
	routes := routesOf(Config{Identity: api.Identity{Role: api.RoleWorker}}, kind.Node{}, nil, nil, nil)
	for caller, paths := range map[string][]string{
		"devctl:worker":   {api.PathUsage, api.PathUptimes, api.PathVolumeSizes, api.PathChaos, api.PathForward, api.PathLogs, api.PathMetrics},
		api.OrgMonitoring: {api.PathUsage, api.PathUptimes, api.PathVolumeSizes, api.PathChaos, api.PathForward, api.PathLogs, api.PathMetrics + "/../logs"},
	} {
		for _, path := range paths {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
			r.TLS = verified(caller)
			if routes.ServeHTTP(w, r); w.Code != http.StatusForbidden {
				t.Errorf("%s gets %d for %s", caller, w.Code, path)
			}
		}
	}
}
