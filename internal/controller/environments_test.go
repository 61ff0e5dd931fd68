package controller

import (
	"fmt"
	"net/http"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
)

func TestEnvironments(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	ctx, admin, operator, viewer := t.Context(), c.admin(), c.grant("bob", api.Operator), c.grant("alice", api.Viewer)
	d := controllertest.Deployment(1, 3)
	deploy := func(service string) error {
		d.Services = []api.Service{{Name: service, Image: "web:1"}}
		_, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets})
		return err
	}
	const secret = "app-web-TOKEN-1"
	request := func(name string, s api.Service) api.EnvironmentRequest {
		s.Name, s.Image, s.Environment = "web", "web:2", map[string]string{"TOKEN": "${secret:" + secret + "}"}
		return api.EnvironmentRequest{Name: name, Seconds: 3600, Services: []api.Service{s}, Secrets: map[string]string{secret: "x"}}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(deploy("old-web"))
	previewer := c.grant("ci", api.Previewer)
	must(previewer.DeployEnvironment(ctx, request("pr1", api.Service{})))
	forged := request("pr1", api.Service{})
	forged.Secrets[secret] = "forged"
	must(previewer.DeployEnvironment(ctx, forged))
	stored, err := c.etcd(c.load("controller")).Get(ctx, api.SecretsPrefix+secret)
	if err != nil || string(stored.Kvs[0].Value) != "x" {
		t.Errorf("an environment has changed a secret: %v, %v", stored, err)
	}
	_, ownServices := previewer.DeployServices(ctx, api.ServicesRequest{})

	for _, tc := range []struct {
		err    error
		status int
		want   string
	}{
		{ownServices, http.StatusForbidden, "needs the role operator"},
		{viewer.DeployEnvironment(ctx, request("pr2", api.Service{})), http.StatusForbidden, "needs the role previewer"},
		{viewer.RemoveEnvironment(ctx, "pr1"), http.StatusForbidden, "needs the role previewer"},
		{operator.DeployEnvironment(ctx, request("pr2", api.Service{CapAdd: []string{"SYS_ADMIN"}})), http.StatusForbidden, "an admin must"},
		{operator.DeployEnvironment(ctx, request("pr2", api.Service{Postgres: "shop"})), http.StatusConflict, "server shop"},
		{operator.DeployEnvironment(ctx, request("old", api.Service{})), http.StatusConflict, "the name old-web"},
		{deploy("pr1-web"), http.StatusConflict, "the name pr1-web"},
	} {
		if !controllertest.Refused(tc.err, tc.status, tc.want) {
			t.Errorf("got %v, want %q", tc.err, tc.want)
		}
	}

	must(deploy("web"))
	must(hasKey(c.etcd(c.load("controller")), api.SecretsPrefix+secret))
	now, err := operator.Services(ctx)
	if err != nil || len(now.Deployment.Services) != 1 || now.WithEnvironments().Deployment.Service("pr1-web") == nil {
		t.Fatalf("after a deployment: %+v, %v", now, err)
	}

	brief := request("pr2", api.Service{})
	brief.Seconds = 1
	must(operator.DeployEnvironment(ctx, brief))
	poll.Until(t, "only pr2 expires", func() error {
		if all, err := viewer.Environments(ctx); len(all) != 1 || all[0].Name != "pr1" {
			return fmt.Errorf("%+v: %w", all, err)
		}
		return nil
	})
}
