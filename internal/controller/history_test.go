package controller

import (
	"fmt"
	"maps"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/history"
	"devctl/test/poll"
)

// TestHistoryIsLimited checks that releases keep their secrets and images, until they leave the history.
func TestHistoryIsLimited(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	d, secrets := controllertest.Deployment(2, 3), maps.Clone(testSecrets)
	for n := 1; n <= history.MaxReleases+2; n++ {
		name := fmt.Sprint("app-web-TOKEN-", n)
		d.Services = []api.Service{{Name: "web", Image: fmt.Sprint("web:", n), Environment: map[string]string{"TOKEN": "${secret:" + name + "}"}}}
		secrets[name] = "secret"
		if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets}); err != nil {
			t.Fatal(err)
		}
		delete(secrets, name)
		poll.Until(t, "it is a release", func() error {
			h, err := c.admin().Releases(t.Context())
			if len(h.Releases) != min(n, history.MaxReleases) || h.Releases[len(h.Releases)-1].Number != n {
				return fmt.Errorf("the history is %+v: %w", h, err)
			}
			return nil
		})
	}
	now, err := c.admin().Services(t.Context())
	if err != nil || len(now.Kept) != history.MaxReleases {
		t.Errorf("it keeps the images %q: %v", now.Kept, err)
	}
	for n, want := range map[int]bool{1: false, 3: true} {
		if kept := hasKey(c.etcd(c.load("controller")), fmt.Sprint(api.SecretsPrefix, "app-web-TOKEN-", n)) == nil; kept != want {
			t.Errorf("it keeps the secret of release %d: %v", n, kept)
		}
	}
}
