package stacks

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
)

// TestNoNewFields checks that the controllers of the last release can read the deployment of an unchanged spec. On clouds, they
// get it before they can be replaced.
func TestNoNewFields(t *testing.T) {
	t.Parallel()
	released := releasedFields(t)
	for _, provider := range []string{ProviderLocal, ProviderAWS, ProviderDigitalOcean} {
		spec, _, err := Example(provider)
		if err != nil {
			t.Fatal(err)
		}
		d := spec.Deployment(api.ServiceImages{}, nil)
		d.Services = []api.Service{{Ports: []api.ServicePort{{}}, Volumes: []api.Volume{{}}, Health: &api.HealthCheck{}, Trigger: &api.Trigger{}}}
		text, err := json.Marshal(api.DeployRequest{Deployment: d})
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range regexp.MustCompile(`"(\w+)":`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(released, field[1]) {
				t.Errorf("%s: older controllers do not know the field %s: leave it out unless the spec asks for it", provider, field[1])
			}
		}
	}
}

// releasedFields returns the names of all fields in a request to deploy of the last release.
func releasedFields(t *testing.T) (names []string) {
	t.Helper()
	routes, err := os.ReadFile("../test/compat/testdata/" + version.LastCommit + "/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	field := regexp.MustCompile(`(?m)^PUT ` + api.PathDeployment + ` takes \S*\.(\w+) `)
	for _, found := range field.FindAllStringSubmatch(string(routes), -1) {
		names = append(names, found[1])
	}
	return names
}
