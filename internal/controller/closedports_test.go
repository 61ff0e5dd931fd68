package controller

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
)

func TestViewersSeeClosedPorts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil)
	admin := c.admin()
	viewer := c.grant("alice", api.Viewer)
	d := controllertest.Deployment(1, 1)
	d.Redis = api.RedisSpec{}
	d.Balancer.Instances = 1
	ports := []api.ServicePort{{Target: 514, Published: 514}}
	d.Services = []api.Service{{Name: "syslog", Image: "image:1", Instances: 1, Ports: ports}}

	for _, step := range []struct {
		name       string
		sent, want []string
	}{
		{name: "closed", sent: []string{"514", "2222"}, want: []string{"514"}},
		{name: "the sender does not know", sent: nil, want: []string{"514"}},
		{name: "only UDP is closed", sent: []string{"514/udp"}},
		{name: "closed again", sent: []string{"514"}, want: []string{"514"}},
		{name: "opened", sent: []string{}},
	} {
		if _, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets, ClosedPorts: step.sent}); err != nil {
			t.Fatal(err)
		}
		st, err := viewer.Status(t.Context())
		if err != nil || !slices.Equal(st.Services[0].Closed, step.want) {
			t.Errorf("%s: got %+v, %v, want the closed ports %q", step.name, st.Services, err, step.want)
		}
	}
}
