package controller

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
)

func TestRollbackRefusals(t *testing.T) {
	t.Parallel()
	d := testDeployment(1, 0)
	d.Endpoint.Platform = "aws"
	port := func(n int) []api.ServicePort { return []api.ServicePort{{Target: 80, Published: n}} }
	d.Services = []api.Service{{Name: "web", Image: "web:2", Ports: port(80)}}
	for name, tc := range map[string]struct {
		old  api.Service
		role api.AccessRole
		want string
	}{
		"an old archive":               {api.Service{Archive: "${secret:app-web-image}", Ports: port(80)}, api.Operator, ""},
		"an operator and a lost right": {api.Service{CapAdd: []string{"SYS_ADMIN"}}, api.Operator, "an admin must deploy this"},
		"an admin and a lost right":    {api.Service{CapAdd: []string{"SYS_ADMIN"}}, api.Admin, ""},
		"a closed port":                {api.Service{Ports: port(81)}, api.Admin, "port 81"},
	} {
		tc.old.Name, tc.old.Image = "web", "web:1"
		got := strings.Join(rollbackRefusals(d, []api.Service{tc.old}, tc.role), "; ")
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// TestHistoryIsLimited checks that releases keep their secrets and images, until they leave the history.
func TestHistoryIsLimited(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	d, secrets := testDeployment(2, 3), maps.Clone(testSecrets)
	for n := 1; n <= maxReleases+2; n++ {
		name := fmt.Sprint("app-web-TOKEN-", n)
		d.Services = []api.Service{{Name: "web", Image: fmt.Sprint("web:", n), Environment: map[string]string{"TOKEN": "${secret:" + name + "}"}}}
		secrets[name] = "secret"
		if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets}); err != nil {
			t.Fatal(err)
		}
		delete(secrets, name)
		poll.Until(t, "it is a release", func() error {
			h, err := c.admin().Releases(t.Context())
			if len(h.Releases) != min(n, maxReleases) || h.Releases[len(h.Releases)-1].Number != n {
				return fmt.Errorf("the history is %+v: %w", h, err)
			}
			return nil
		})
	}
	now, err := c.admin().Services(t.Context())
	if err != nil || len(now.Kept) != maxReleases {
		t.Errorf("it keeps the images %q: %v", now.Kept, err)
	}
	for n, want := range map[int]bool{1: false, 3: true} {
		if kept := hasKey(c.etcd(c.load("controller")), fmt.Sprint(api.SecretsPrefix, "app-web-TOKEN-", n)) == nil; kept != want {
			t.Errorf("it keeps the secret of release %d: %v", n, kept)
		}
	}
}
