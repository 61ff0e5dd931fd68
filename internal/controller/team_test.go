package controller

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/secretfile"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

// TestOperatorDeploys lets an operator change the stack's own services while an admin changes Redis. None of them undoes what the
// other did.
func TestOperatorDeploys(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin, operator := c.admin(), c.grant("bob", api.Operator)
	operator.Caller = "bob@laptop: devctl deploy"
	if _, err := operator.DeployServices(t.Context(), api.ServicesRequest{Base: "x"}); !controllertest.Refused(err, http.StatusConflict, "an admin has not deployed") {
		t.Errorf("before the first deployment: %v", err)
	}

	d := controllertest.Deployment(1, 1)
	d.Redis.Shards, d.Redis.Replicas, d.Balancer.Instances = 1, 0, 1
	startAgents(t, c, d.Nodes)
	secrets := map[string]string{api.SecretServiceKey: "key", api.SecretVariablesKey: "own"}
	maps.Copy(secrets, testSecrets)
	deploy := func(base string) (string, error) {
		answer, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets, Base: base})
		return answer.Revision, err
	}
	first, err := deploy("")
	if err != nil {
		t.Fatal(err)
	}
	isRedis := func(a api.Assignment) bool { return a.Shard > 0 }
	poll.Until(t, "Redis is assigned", func() error {
		now, err := admin.Assignments(t.Context())
		if err == nil && !slices.ContainsFunc(now.Assignments, isRedis) {
			err = errors.New("it is not")
		}
		return err
	})
	seen, err := operator.Services(t.Context())
	if err != nil || seen.Deployed != first || slices.ContainsFunc(seen.Assignments, isRedis) {
		t.Errorf("an operator sees deployment %s with %+v: %v", seen.Deployed, seen.Assignments, err)
	}
	hash, err := operator.Hash(t.Context(), "text")
	if err != nil || hash != api.ServiceHash([]byte("key"), "text") {
		t.Errorf("the hash is %q: %v", hash, err)
	}
	hash, err = operator.Hash(t.Context(), secretfile.OwnKeyPrefix)
	if err != nil || hash != api.ServiceHash([]byte("own"), secretfile.OwnKeyPrefix) {
		t.Errorf("the hash for a file with its own key is %q: %v", hash, err)
	}

	web := api.Service{
		Name: "web", Image: "localhost/devctl-services/web:0123456789ab", Instances: 1, Environment: map[string]string{"TOKEN": "${secret:app-web-TOKEN-1}"},
	}
	req := api.ServicesRequest{Services: []api.Service{web}, Secrets: map[string]string{"app-web-TOKEN-1": "geheim"}, Base: first}
	req.Project = "shop & co"
	req.Head.Hash = strings.Repeat("1a", 20)
	second, err := operator.DeployServices(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := operator.DeployServices(t.Context(), req); err != nil || again.Changed || again.Revision != second.Revision {
		t.Errorf("the same request again: %+v, %v", again, err)
	}
	waitEvent(t, c.events(admin), "deploy of web from commit 1a1a1a1a requested by bob (bob@laptop: devctl deploy)")
	d.Redis.MaxMemory *= 2
	if _, err := deploy(first); !controllertest.Refused(err, http.StatusConflict, "there is another deployment") {
		t.Errorf("an admin undoes the operator's deployment: %v", err)
	}
	d.Services = req.Services
	third, err := deploy(second.Revision)
	if err != nil {
		t.Fatal(err)
	}
	if seen, err := operator.Services(t.Context()); err != nil || seen.Project != req.Project {
		t.Errorf("after a request without a project, the stack has %q: %v", seen.Project, err)
	}
	req.Base, req.Services = second.Revision, nil
	if _, err := operator.DeployServices(t.Context(), req); !controllertest.Refused(err, http.StatusConflict, "there is another deployment") {
		t.Errorf("an operator undoes the admin's deployment: %v", err)
	}

	web.Instances = 2
	req.Base, req.Services = third, []api.Service{web}
	if _, err := operator.DeployServices(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	d.Services = req.Services
	now, err := admin.Assignments(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(&d, now.Deployment); diff != "" {
		t.Errorf("the deployment (-want +got):\n%s", diff)
	}
	stored, err := c.etcd(c.load("controller")).Get(t.Context(), discovery.SecretKey("app-web-TOKEN-1"))
	if err != nil || len(stored.Kvs) != 1 || string(stored.Kvs[0].Value) != "geheim" {
		t.Errorf("the service's secret is %v: %v", stored, err)
	}
}

// TestOperatorHasLimits checks that the controllers do not trust what an operator sends.
func TestOperatorHasLimits(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil)
	admin, operator, viewer := c.admin(), c.grant("bob", api.Operator), c.grant("alice", api.Viewer)
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	d.Services = []api.Service{{Name: "db", Image: "x:1", Archive: "${secret:app-db-image-0123456789ab}"}}
	secrets := map[string]string{"app-db-image-0123456789ab": "https://bucket.example/x"}
	maps.Copy(secrets, testSecrets)
	first, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := operator.Hash(t.Context(), "text"); !controllertest.Refused(err, http.StatusConflict, "an admin has not deployed the stack with this version") {
		t.Errorf("without the stack's key: %v", err)
	}
	if _, err := operator.Deploy(t.Context(), api.DeployRequest{Deployment: d}); !controllertest.Refused(err, http.StatusForbidden, "needs the role admin") {
		t.Errorf("an operator deploys everything: %v", err)
	}
	web := api.Service{Name: "web", Image: "x:1", Instances: 1}
	forged := web
	forged.Certificate = "${secret:app-web-pem}"
	root := web
	root.CapAdd = []string{"SYS_ADMIN"}
	for want, tc := range map[string]struct {
		cli *api.Client
		req api.ServicesRequest
	}{
		"needs the role operator": {viewer, api.ServicesRequest{Services: []api.Service{web}, Base: first.Revision}},
		"has no base":             {operator, api.ServicesRequest{Services: []api.Service{web}}},
		"SYS_ADMIN":               {operator, api.ServicesRequest{Services: []api.Service{root}, Base: first.Revision}},
		"is not a certificate": {operator, api.ServicesRequest{
			Services: []api.Service{forged}, Secrets: map[string]string{"app-web-pem": "nonsense"}, Base: first.Revision,
		}},
		`"redis-app" is not a secret of a service`: {operator, api.ServicesRequest{
			Services: []api.Service{web}, Secrets: map[string]string{api.SecretRedisApp: "mine"}, Base: first.Revision,
		}},
		`"app-db-image-0123456789ab" is named like the URL of an image`: {operator, api.ServicesRequest{
			Services: d.Services, Secrets: map[string]string{"app-db-image-0123456789ab": "x\nPATH=/tmp"}, Base: first.Revision,
		}},
		`"app-gone-files-0123456789ab" is named like the URL of an image`: {operator, api.ServicesRequest{
			Services: d.Services, Secrets: map[string]string{"app-gone-files-0123456789ab": "x\nPATH=/tmp"}, Base: first.Revision,
		}},
		`"app-gone-image-0123456789ab" is named like the URL of an image`: {operator, api.ServicesRequest{
			Services: d.Services, Secrets: map[string]string{"app-gone-image-0123456789ab": "x\nPATH=/tmp"}, Base: first.Revision,
		}},
		`"app-_redis" is not a secret of a service`: {operator, api.ServicesRequest{
			Services: []api.Service{web}, Secrets: map[string]string{api.SecretServers: "mine"}, Base: first.Revision,
		}},
	} {
		if _, err := tc.cli.DeployServices(t.Context(), tc.req); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the answer is %v, want %q", err, want)
		}
	}
	if now, err := admin.Assignments(t.Context()); err != nil || now.Deployed != first.Revision {
		t.Errorf("deployment %s runs instead of %s: %v", now.Deployed, first.Revision, err)
	}
}
