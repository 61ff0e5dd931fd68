package compose

import (
	"fmt"
	"strings"
	"testing"

	"devctl/stacks"
)

func loadWeb(t *testing.T, keys string, change func(*stacks.Spec)) (Service, error) {
	spec := team(files(t, map[string]string{
		"team.yaml": "services:\n  web: {image: a, " + keys + "}\nvolumes: {data: {}}\n",
		"503.html":  "<h1>Soon</h1>", "large.html": strings.Repeat("x", 33<<10), "secret.html": "${secret:app-db-password}",
	}))
	change(spec)
	all, err := Load(spec, nil, &Vault{})
	return append(all, Service{})[0], err
}

func TestFront(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`host: a.test, redirect: WWW.a.test`:                       "[a.test→ www.a.test→a.test]",
		`host: ["*.a.test", a.test/x], redirect: [b.test, c.test]`: "b.test→a.test c.test→a.test]",
		`host: a.test, redirect: {old.test: other.test}`:           "old.test→other.test]",
		`host: a.test, error_page: 503.html, log_requests: true`:   "{<h1>Soon</h1> true false}",
		`host: a.test, sticky: true`:                               "{ false true}",

		`redirect: a.test`:                                         "only works with host",
		`sticky: true`:                                             "only works with host",
		`host: a.test, redirect: a.test`:                           "x-devctl.redirect",
		`host: [a.test, b.test/x], redirect: b.test`:               "is also a host of web",
		`host: a.test, redirect: {b.test: c.test, c.test: b.test}`: "leads to the redirect c.test",
		`host: a.test, redirect: b.test/x`:                         "must be a whole host",
		`host: a.test, redirect: {b.test: "a.test if TRUE"}`:       "must lead to a host",
		`host: "*.a.test", redirect: b.test`:                       "has no target for b.test",
		`host: a.test, redirect: {b.test: 80}`:                     "must be like www.example.com",
		`host: a.test, error_page: none.html`:                      "must be a file with HTML",
		`host: a.test, error_page: large.html`:                     "must be at most 32 KiB",
		`host: a.test, error_page: secret.html`:                    "must contain neither",
	} {
		s, err := loadWeb(t, "x-devctl: {"+keys+"}", func(*stacks.Spec) {})
		var sites []string
		for _, site := range s.Sites {
			sites = append(sites, site.Host+"→"+site.Redirect)
		}
		if got := fmt.Sprint(sites, s.Front, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}

func TestRangeOfTheProxy(t *testing.T) {
	t.Parallel()
	spec := stackWith(t, "devctl:network: {cidr: 198.18.7.0/24}", map[string]string{
		"web.env":      "IN_FILE=${DEVCTL_PROXY_RANGE}",
		"compose.yaml": `services: {web: {image: web, env_file: web.env, environment: {TRUSTED: "${DEVCTL_PROXY_RANGE}"}}}`,
	})
	vault := &Vault{}
	services, err := Load(spec, nil, vault)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"TRUSTED", "IN_FILE"} {
		if got := vault.reveal(services[0].Environment[name]); got != "198.18.7.0/24" {
			t.Errorf("%s is %q", name, got)
		}
	}
}

func TestOrderOfTheStack(t *testing.T) {
	t.Parallel()
	const host = "x-devctl: {host: a.test}"
	for keys, want := range map[string]bool{
		host: true, "expose: [80]": false, host + ", volumes: [data:/data]": false, "x-devctl: {host: a.test, singleton: true}": false,
		host + ", deploy: {update_config: {order: stop-first}}": false, host + ", deploy: {update_config: {monitor: 5m}}": true,
	} {
		for order, want := range map[string]bool{stacks.StartFirst: want, "": want, "stop-first": false} {
			if s, err := loadWeb(t, keys, func(spec *stacks.Spec) { spec.Releases.Order = order }); s.StartFirst != want || err != nil {
				t.Errorf("with the order %q, {%s} starts first: %v: %v", order, keys, s.StartFirst, err)
			}
		}
	}
}

func TestOwnerKeepsOutOfApps(t *testing.T) {
	t.Parallel()
	spec := team(files(t, map[string]string{"team.yaml": "services: {wiki-web: {image: a}}\n"}))
	spec.Apps = []string{"wiki"}
	if _, err := Load(spec, nil, &Vault{}); err == nil || !strings.Contains(err.Error(), "is named like the services of app wiki") {
		t.Errorf("got %v", err)
	}
}
