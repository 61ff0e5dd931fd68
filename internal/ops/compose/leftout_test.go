package compose

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTasksOfEnvironments(t *testing.T) {
	t.Parallel()
	spec := stackWith(t, "", map[string]string{"compose.yaml": `services:
  web: {image: web, depends_on: {seed: {condition: service_completed_successfully}}}
  seed: {image: web, environment: [KEY], x-devctl: {seed: true}}
  remind: {image: web, x-devctl: {schedule: "0 3 * * *"}}
  clean: {image: web, x-devctl: {schedule: "0 3 * * *", environments: true}}
  alert: {image: web, x-devctl: {watch: [web], environments: false}}
`})
	for _, tc := range []struct {
		environment, want string
		seeds             int
	}{{"", "alert clean remind web", 0}, {"pr1", "clean seed web", 1}} {
		vault := &Vault{Environment: tc.environment}
		services, err := Load(spec, nil, vault)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, s := range services {
			names = append(names, s.Name)
		}
		waits := services[len(services)-1].DependsOn
		if strings.Join(names, " ") != tc.want || len(waits) != tc.seeds || len(vault.Values) != tc.seeds {
			t.Errorf("%+v: got %v with the secrets %v, and web waits for %v", tc, names, vault.Values, waits)
		}
	}
}

func TestMistakesInTasksOfEnvironments(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`x-devctl: {seed: true, schedule: "0 3 * * *"}`: "does not work with schedule",
		`x-devctl: {seed: true}, expose: [80]`:          "has no meaning",
		`x-devctl: {seed: maybe}`:                       "must be like true",
		`x-devctl: {watch: [1]}`:                        "must be like [SERVICE]",
		`x-devctl: {environments: false}`:               "only works with schedule or watch",
	} {
		spec := stackWith(t, "", map[string]string{"compose.yaml": "services: {job: {image: web, " + keys + "}}"})
		if err := Check(spec, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestAddressVariables(t *testing.T) {
	t.Parallel()
	spec := stackWith(t, "devctl:envFile: .env.prod", map[string]string{
		".env.prod": "DOMAIN=shop.test\nHOST=${DEVCTL_HOST_WEB_APP}",
		"compose.yaml": `services:
  mail: {image: web, env_file: .env, environment: {URL: "${DEVCTL_URL_WEB_APP:?}", OWN: "${DEVCTL_URL_MAIL:-none}"}}
  web-app: {image: web, x-devctl: {host: ["${DOMAIN}/app", other.test]}}
`})
	for environment, host := range map[string]string{"": "shop.test", "pr1": "pr1.shop.test"} {
		vault := &Vault{Environment: environment}
		services, err := Load(spec, nil, vault)
		if err != nil {
			t.Fatal(err)
		}
		got := services[0].Environment
		for name, value := range got {
			got[name] = vault.reveal(value)
		}
		want := map[string]string{"DOMAIN": "shop.test", "HOST": host, "URL": "https://" + host + "/app", "OWN": "none"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("environment %q: %s", environment, diff)
		}
	}
}
