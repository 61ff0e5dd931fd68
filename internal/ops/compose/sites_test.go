package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestSites(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]string{
		`x-devctl: {host: Wiki.Example.com.}`:                         "[wiki.example.com→80] []",
		`restart: "no", x-devctl: {host: a.test/}`:                    "[a.test→80] []",
		`expose: [81], x-devctl: {host: [a.test, a.test/Api/]}`:       "[a.test→81 a.test/Api→81] [81]",
		`expose: [22, 80], x-devctl: {host: a.test}`:                  "[a.test→80] [22 80]",
		`expose: [22], x-devctl: {host: a.test, port: "3000"}`:        "[a.test→3000] [22 3000]",
		`expose: [9000], x-devctl: {host: {a.test: 9000, b.test: 1}}`: "[a.test→9000 b.test→1] [9000 1]",
	} {
		got, err := Load(team(files(t, map[string]string{"team.yaml": "services:\n  web: {image: a, " + service + "}\n"})), nil, &Vault{})
		if err != nil {
			t.Fatalf("%s: %v", service, err)
		}
		var sites []string
		var ports []int
		for _, site := range got[0].Sites {
			sites = append(sites, fmt.Sprint(site, "→", got[0].PortOf(site)))
		}
		for _, p := range got[0].Ports {
			ports = append(ports, p.Target)
		}
		if got := fmt.Sprint(sites, ports); got != want {
			t.Errorf("%s: got %s, want %s", service, got, want)
		}
	}
}

func TestWrongSites(t *testing.T) {
	t.Parallel()
	var many []string
	for n := range 101 {
		many = append(many, fmt.Sprintf("h%d.test", n))
	}
	for service, want := range map[string]string{
		`x-devctl: {host: Taken.test/}`:                        "has taken.test, as other does",
		`x-devctl: {host: [a.test, a.test]}`:                   "has a.test twice",
		`x-devctl: {host: "a'b.test"}`:                         `has "a'b.test", which must be a DNS name`,
		`x-devctl: {host: "a.test\nb.test"}`:                   `has "a.test\nb.test", which must be a DNS name`,
		`x-devctl: {host: 'a.test/"x'}`:                        "must have a plain path",
		`x-devctl: {host: a.test/x/..}`:                        "must have a plain path",
		`x-devctl: {host: wiki}`:                               "must be a DNS name with a dot",
		`x-devctl: {host: 10.0.0.1}`:                           "must be a DNS name",
		`x-devctl: {host: "a.*.test"}`:                         "for example *.example.com",
		`x-devctl: {host: "*.localhost"}`:                      "in front of a domain with a dot",
		`x-devctl: {host: "a.test:8080"}`:                      "x-devctl.port chooses",
		`x-devctl: {host: "https://a.test"}`:                   "must have no scheme",
		`x-devctl: {host: true}`:                               "must be like wiki.example.com",
		`x-devctl: {host: []}`:                                 "must be like wiki.example.com",
		`x-devctl: {host: {a.test: 0}}`:                        "has the port 0",
		`x-devctl: {host: a.test, port: http}`:                 "must be like 8080",
		`x-devctl: {port: 80}`:                                 "only works with host",
		`x-devctl: {host: a.test, schedule: "0 3 * * *"}`:      "runs all the time",
		`expose: [22, 3000], x-devctl: {host: a.test}`:         "choose one with x-devctl.port",
		`ports: ["443:8443"]`:                                  "publishes port 443, which the host of other needs",
		`ports: ["80:80"], x-devctl: {host: a.test}`:           "publishes port 80",
		`x-devctl: {host: [` + strings.Join(many, ", ") + `]}`: "100 names",
	} {
		text := "services:\n  other: {image: a, x-devctl: {host: taken.test}}\n  web: {image: a, " + service + "}\n"
		if _, err := Load(team(files(t, map[string]string{"team.yaml": text})), nil, &Vault{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", service, err, want)
		}
	}
}
