package agent

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
)

func TestForwardRefusals(t *testing.T) {
	t.Parallel()
	reach := &api.Instance{Ports: map[int]int{80: 17310}}
	f := newForwards("127.0.0.9", func() []api.Assignment {
		return []api.Assignment{{Unit: "app-web-1.service", Instance: reach}, {Unit: "app-redis_cache-1.service", Instance: reach}}
	})
	for _, tc := range []struct{ caller, query, want string }{
		{"devctl:user", "name=app-web-1.service&port=80", "only controllers"},
		{orgController, "name=app-redis_cache-1.service&port=80", "has no instance"},
		{orgController, "name=app-web-1.service&port=81", "has no TCP port 81"},
		{orgController, "name=app-web-1.service&port=70000", "needs a port"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, api.PathForward+"?"+tc.query, nil)
		r.Header.Set("Upgrade", api.ForwardProtocol)
		r.TLS = verified(tc.caller)
		if guard(f).ServeHTTP(w, r); w.Code < http.StatusBadRequest || !strings.Contains(w.Body.String(), tc.want) {
			t.Errorf("%+v: got %d %s", tc, w.Code, w.Body)
		}
	}
}
