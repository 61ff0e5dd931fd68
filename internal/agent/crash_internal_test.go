package agent

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// notedCrash only notes what would end, so that the test's own machine keeps running.
type notedCrash struct{ ended string }

func (*notedCrash) life(context.Context, string) (api.Life, error) { return "now", nil }

func (n *notedCrash) kill(_ context.Context, unit string) error {
	n.ended = unit
	return nil
}

func (n *notedCrash) crash(_ context.Context, down time.Duration) error {
	n.ended = "the machine for " + down.String()
	return nil
}

func TestCrashRequests(t *testing.T) {
	t.Parallel()
	assigned := func() []api.Assignment { return []api.Assignment{{Unit: "app-web-1.service"}, {Unit: "etcd.service"}} }
	for _, c := range []struct{ from, method, body, want string }{
		{orgController, http.MethodPost, `{"life": "now", "seconds": 30}`, "the machine for 30s"},
		{orgController, http.MethodPost, `{"life": "now", "unit": "app-web-1.service"}`, "app-web-1.service"},
		{"devctl:worker", http.MethodPost, `{"life": "now", "seconds": 30}`, ""},
		{api.OrgMonitoring, http.MethodPost, `{"life": "now", "seconds": 30}`, ""},
		{orgController, http.MethodGet, `{"life": "now", "seconds": 30}`, ""},
		{orgController, http.MethodPost, `{"life": "earlier", "seconds": 30}`, ""},
		{orgController, http.MethodPost, `{"life": "now", "seconds": 3000}`, ""},
		{orgController, http.MethodPost, `{"life": "now"}`, ""},
		{orgController, http.MethodPost, `{"life": "now", "unit": "etcd.service"}`, ""},
		{orgController, http.MethodPost, `{"life": "now", "unit": "app-web-2.service"}`, ""},
	} {
		r, w, noted := httptest.NewRequest(c.method, api.PathChaos, strings.NewReader(c.body)), httptest.NewRecorder(), &notedCrash{}
		r.TLS = verified(c.from)
		guard(crashes{noted, assigned}).ServeHTTP(w, r)
		if accepted := c.want != "" || c.method == http.MethodGet; noted.ended != c.want || (w.Code == http.StatusOK) != accepted {
			t.Errorf("%+v: ended %q, and answered %d %s", c, noted.ended, w.Code, w.Body)
		}
	}
}
