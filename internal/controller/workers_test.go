package controller

import (
	"errors"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/controllertest"
)

// TestPutWorkers sends requests through the API, first with a deployment of fixed workers, then of elastic ones.
func TestPutWorkers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	group := &controllertest.Workers{IDs: []string{"i-1", "i-2"}, Wanted: 2}
	c.workers = group
	c.control(1, wholeRedis())
	cli := c.admin()
	refused := func(when string, count, status int, message string) {
		t.Helper()
		_, err := cli.Workers(t.Context(), api.WorkersRequest{Count: count})
		var refusal *api.Error
		if !errors.As(err, &refusal) || refusal.Status != status || refusal.Message != message {
			t.Errorf("%s: %v, want %d %s", when, err, status, message)
		}
	}
	refused("before a deployment", 3, http.StatusConflict, "nothing is deployed yet")
	deploy := func(d api.Deployment) {
		t.Helper()
		if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
			t.Fatal(err)
		}
	}
	deploy(controllertest.ElasticDeployment())
	refused("too few", 1, http.StatusBadRequest, "1 is too few workers: the deployment needs at least 2")
	answer, err := cli.Workers(t.Context(), api.WorkersRequest{Count: 3})
	if d := cmp.Diff(api.WorkersResponse{Before: 2, Ended: []string{}}, answer); d != "" || err != nil {
		t.Errorf("answer: %v (-want +got):\n%s", err, d)
	}
	if d := cmp.Diff([]string{"resize 3"}, group.Asked); d != "" {
		t.Error(d)
	}
	group.Mu.Lock()
	group.Refuse = errors.New("AccessDenied")
	group.Mu.Unlock()
	refused("a cloud that refuses", 3, http.StatusBadGateway, "the cloud refused the request: AccessDenied")
	deploy(controllertest.Deployment(2, 3))
	refused("fixed workers", 3, http.StatusConflict, `no controller of stack "test" can change the number of its workers`)
}
