package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/lists"
	"devctl/internal/ops/variablekeys"
	"devctl/test/poll"
)

func webWith(version int, volumes ...string) api.Service {
	web := api.Service{Name: "web", Image: fmt.Sprint("web:", version), Instances: 1}
	web.Health = &api.HealthCheck{Command: []string{"true"}}
	for _, name := range volumes {
		web.Volumes = append(web.Volumes, api.Volume{Name: name, Target: "/" + name})
	}
	return web
}

// deployRelease deploys a request, and waits until it is the release with this number.
func deployRelease(t *testing.T, admin *api.Client, number int, req api.DeployRequest) (revision string) {
	t.Helper()
	sent, err := admin.Deploy(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the release", func() error {
		history, err := admin.Releases(t.Context())
		if err == nil && !slices.ContainsFunc(history.Releases, func(r api.Release) bool { return r.Number == number }) {
			err = fmt.Errorf("there is no release %d", number)
		}
		return err
	})
	return sent.Revision
}

// The test's agents answer no requests, so each volume may have data.
func TestRollbackOnlyLeavesNamedData(t *testing.T) {
	t.Parallel()
	admin, d := clusterForServices(t)
	d.Services = []api.Service{webWith(1, "db")}
	deployRelease(t, admin, 1, api.DeployRequest{Deployment: d})
	d.Services = []api.Service{webWith(2, "db", "uploads", "cache")}
	req := api.RollbackRequest{Number: 1, Base: deployRelease(t, admin, 2, api.DeployRequest{Deployment: d})}

	for _, req.AllowDataLoss = range []string{"", "cache,db"} {
		_, err := admin.RollBack(t.Context(), req)
		refusal := api.ErrorWith(err, api.ErrorLeavesData)
		if refusal == nil || !strings.Contains(refusal.Message, "web no longer has its data at /uploads") {
			t.Fatalf("with %v: %v", req.AllowDataLoss, err)
		}
		if names := lists.Map(*refusal.Left, func(d api.LeftData) string { return d.Name }); fmt.Sprint(names) != "[uploads cache]" {
			t.Errorf("with %v, the refusal lists %v", req.AllowDataLoss, names)
		}
	}

	req.AllowDataLoss = "cache,uploads"
	sent, err := admin.RollBack(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := admin.RollBack(t.Context(), api.RollbackRequest{Number: 2, Base: sent.Revision}); err != nil {
		t.Errorf("a rollback that only adds volumes: %v", err)
	}
}

func TestRotationKeepsTheSecretsOfALeftVolume(t *testing.T) {
	t.Parallel()
	admin, d := clusterForServices(t)
	key := "first"
	generate := func(name string) string {
		return servicekey.Hash(key, servicekey.Generated("", name))[:servicekey.GeneratedLength]
	}
	secrets := map[string]string{api.SecretServiceKey: key}
	withSecret := func(name string, s api.Service) api.Service {
		s.Name = name
		s.Environment = map[string]string{"KEY": secretref.Of("app-" + name)}
		secrets["app-"+name] = generate(name)
		return s
	}
	client := withSecret("client", webWith(1))
	client.DependsOn = []api.Dependency{{Service: "wiki"}}
	d.Services = []api.Service{client, withSecret("stateless", webWith(1)), withSecret("wiki", webWith(1, "pages"))}
	deployRelease(t, admin, 1, api.DeployRequest{Deployment: d, Secrets: secrets})

	for number := 2; number <= 13; number++ { // the first release leaves the history
		d.Services = []api.Service{webWith(number)}
		deployRelease(t, admin, number, api.DeployRequest{Deployment: d})
	}
	err := variablekeys.RotateStackKey(t.Context(), admin, key, func(next string) error {
		key = next
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]bool{"wiki": true, "client": true, "stateless": false} {
		if kept := generate(name) == secrets["app-"+name]; kept != want {
			t.Errorf("the secret of %s is kept: %v, want %v", name, kept, want)
		}
	}
}
