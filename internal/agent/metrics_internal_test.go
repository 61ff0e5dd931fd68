package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

// fixedUnits is a systemd whose units have all restarted twice.
type fixedUnits map[string]unitState

func (f fixedUnits) units(context.Context, []string) (map[string]unitState, error) { return f, nil }
func (fixedUnits) restarts(context.Context, string) (uint32, error)                { return 2, nil }

func TestMetrics(t *testing.T) {
	t.Parallel()
	pages := http.NewServeMux()
	pages.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "orders_total 7") })
	pages.Handle("/moved", http.RedirectHandler("/metrics", http.StatusFound))
	app := httptest.NewServer(pages)
	defer app.Close()
	instance := func(unit, path string) api.Assignment {
		reach := &api.Instance{Ports: map[int]int{80: app.Listener.Addr().(*net.TCPAddr).Port}}
		return api.Assignment{Unit: unit, Service: "web", Instance: reach, Metrics: api.ServiceMetrics{Port: 80, Path: path}}
	}
	m := &metrics{
		node: kind.Node{Identity: api.Identity{Address: "127.0.0.1"}, Log: slog.New(slog.DiscardHandler)}, scrapes: make(chan struct{}, 1),
		systemd: fixedUnits{"good": {Active: "active"}, "moved": {Active: "active"}}, usage: readUsage,
		assigned: func() []api.Assignment {
			task := api.Assignment{Unit: "task", Instance: &api.Instance{Run: 1}}
			return []api.Assignment{instance("good", "/metrics"), instance("moved", "/moved"), instance("plain", ""), task}
		},
		kinds: []kind.Agent{{Measure: func(_ context.Context, _ kind.Node, a api.Assignment, to metric.Subject) error {
			if a.Unit != "good" {
				return errors.New("no answer")
			}
			to.Add("own", "Of the kind.", 5)
			return nil
		}}},
	}
	for _, tc := range []struct{ caller, unit, want string }{
		{api.OrgMonitoring, "", `devctl_unit_restarts_total{unit="plain",service="web"} 2`},
		{orgController, "", `devctl_unit_ready{unit="plain",service="web"} 0`},
		{orgController, "", `devctl_unit_unmeasured{unit="moved"} 1`},
		{orgController, "", `own{unit="good"} 5`},
		{orgController, "good", "orders_total 7"},
		{orgController, "moved", "with status 302"},
		{orgController, "plain", "has no instance"},
		{"devctl:worker", "", "only controllers"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, api.PathMetrics+"?unit="+tc.unit, nil)
		r.TLS = verified(tc.caller)
		if guard(m).ServeHTTP(w, r); !strings.Contains(w.Body.String(), tc.want) || strings.Contains(w.Body.String(), "task") {
			t.Errorf("%+v: got %d %s", tc, w.Code, w.Body)
		}
	}
}
