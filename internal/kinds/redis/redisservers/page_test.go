package redisservers

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const balancer, visitor = "198.18.0.21", "203.0.113.7"

// openKeeper returns the keeper of a stack with the page and mr-redis.
func openKeeper() *keeper {
	d := api.Target{Deployment: api.Deployment{
		Page: &api.PageSpec{}, MrRedis: 5656,
		Nodes: []api.Identity{{Role: api.RoleWorker, Address: balancer}},
	}}
	s := kind.State{Deployment: &d.Deployment, Target: func() api.Target { return d }}
	return &keeper{Controller: kind.Controller{Look: func(context.Context) (kind.State, error) { return s, nil }}}
}

func TestCallerOf(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ peer, header, want string }{
		{balancer, visitor, visitor},
		{balancer, "", balancer},
		{visitor, "192.0.2.1", visitor},
		{visitor, "", visitor},
	} {
		r := httptest.NewRequest("POST", "/instance", nil)
		r.RemoteAddr = tc.peer + ":40000"
		r.Header.Set(forwardedFor, tc.header)
		if got, err := openKeeper().callerOf(r); got != tc.want || err != nil {
			t.Errorf("%+v: the caller is %q: %v", tc, got, err)
		}
	}
	blind := &keeper{Controller: kind.Controller{Look: func(context.Context) (kind.State, error) { return kind.State{}, context.DeadlineExceeded }}}
	if got, err := blind.callerOf(httptest.NewRequest("POST", "/instance", nil)); err == nil {
		t.Errorf("it does not know the load balancers, but takes %s for the caller", got)
	}
}

func TestPagesAreApart(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		port            int
		request, header string
		want            int
	}{
		{api.PagePort, "GET /", visitor, 200},
		{api.PagePort, "GET /v1/STATUS", visitor, 404},
		{api.PagePort, "GET /v1/STATUS", "", 404},
		{api.MrRedisPort, "GET /v1/STATUS", "", 200},
		{api.MrRedisPort, "GET /", "", 404},
		{api.MrRedisPort, "POST /instance", "", 404},
		{api.MrRedisPort, "POST /instance", visitor, 404},
	} {
		method, path, _ := strings.Cut(tc.request, " ")
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
		r.Header.Set(forwardedFor, tc.header)
		if openKeeper().pages()[tc.port].ServeHTTP(w, r); w.Code != tc.want {
			t.Errorf("%+v: got %d %s", tc, w.Code, w.Body)
		}
	}
}
