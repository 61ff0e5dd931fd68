package server

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestHandlersGetTheCheckedRole(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		org           string
		needs, gets   api.AccessRole
		status, reads int
	}{
		{OrgAdmin, api.Admin, api.Admin, http.StatusOK, 0},
		{OrgUser, api.Viewer, api.Operator, http.StatusOK, 1},
		{OrgUser, api.Admin, "", http.StatusForbidden, 1},
		{api.OrgMonitoring, api.Viewer, "", http.StatusOK, 0},
		{OrgBootstrap, "", "", http.StatusOK, 0},
		{OrgBootstrap, api.Viewer, "", http.StatusForbidden, 0},
	} {
		var got api.AccessRole
		var reads atomic.Int64
		handle := func(_ http.ResponseWriter, r *http.Request) error { got = RoleOf(r); return nil }
		router := &Router{
			Routes: []kind.Route{{Method: http.MethodGet, Path: "/x", Role: tc.needs, Scraped: true, Handle: handle}},
			Access: func(*http.Request) (api.AccessRole, error) { reads.Add(1); return api.Operator, nil },
		}
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "https://localhost/x", nil)
		r.TLS.VerifiedChains = [][]*x509.Certificate{{{Subject: pkix.Name{Organization: []string{tc.org}}}}}
		api.SetVersion(r.Header)
		router.ServeHTTP(w, r)
		if w.Code != tc.status || got != tc.gets || int(reads.Load()) != tc.reads {
			t.Errorf("%+v: status %d, role %q, %d reads", tc, w.Code, got, reads.Load())
		}
	}
}
