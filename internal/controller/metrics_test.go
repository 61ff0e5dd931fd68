package controller

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/server"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestMetrics asks as Prometheus does, without a version.
func TestMetrics(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	d := controllertest.Deployment(2, 3)
	poll.Until(t, "the deployment is stored", func() error {
		_, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets})
		return err
	})
	worker := d.Nodes[len(d.Nodes)-1]
	startAgents(t, c, []api.Identity{worker})
	own, admin := c.issue("monitoring", api.OrgMonitoring), c.issue("admin", server.OrgAdmin)
	has := func(cert pki.Pair, path, want string) {
		t.Helper()
		poll.Until(t, path+" has "+want, func() error {
			got, err := c.do(request{method: http.MethodGet, path: path, cert: cert, header: map[string]string{api.VersionHeader: ""}})
			if err == nil && !strings.Contains(got.body, want) {
				err = fmt.Errorf("got %+v", got)
			}
			return err
		})
	}
	has(own, api.PathMetrics, "\ndevctl_etcd_quorum 1\n")
	has(own, api.PathMetrics, fmt.Sprintf("devctl_node_up{node=%q,role=%q,zone=%q} 1", worker.Name, worker.Role, worker.Zone))
	has(own, api.PathMetrics, `devctl_node_up{node="data-1",role="data",zone="a"} 0`)
	has(own, api.PathMetricTargets, nodecall.AgentAt(worker.Address))
	has(admin, api.PathMetricTargets, c.apis[0])
	has(admin, api.PathMetrics+"?node=data-1", "sends heartbeats")
	has(admin, api.PathPrometheus+"/api/v1/query", "the stack runs no Prometheus")
	if got, err := c.do(request{method: http.MethodGet, path: api.PathStatus, cert: own}); err != nil || got.status != http.StatusForbidden {
		t.Errorf("the monitoring asks for the status, and gets %+v, %v", got, err)
	}
	c.members[0].Stop()
	has(own, api.PathMetrics, "\ndevctl_etcd_quorum 0\n")
}
