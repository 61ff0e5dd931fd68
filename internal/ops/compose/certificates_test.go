package compose

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
)

func TestHostCertificates(t *testing.T) {
	t.Parallel()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	own, err := ca.Issue(pki.Profile{CommonName: "a", Addresses: []string{"a.test", "*.a.test"}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	variables := []string{"PEM=" + own.Cert + own.Key}
	load := func(keys string, variables []string, v *Vault) ([]Service, error) {
		spec := team(files(t, map[string]string{"team.yaml": `services:
  web: {image: a, x-devctl: {` + keys + `}}
  www: {image: a, x-devctl: {host: a.test/www, host_certificate: own}}
secrets: {own: {environment: PEM}, second: {environment: PEM}}
`}))
		spec.Settings = map[string]any{"devctl:acme.directory": "https://ca.test"}
		return Load(spec, variables, v)
	}
	const usual = `host: [a.test, "*.a.test"], host_certificate: own`

	for keys, want := range map[string]string{
		usual: "[true true]",
		`host: [b.test, "*.a.test"], host_certificate: {"*.a.test": own}`: "[false true]",
		`host: b.test, host_certificate: "${UNSET:-}"`:                    "[false]",
		`host: "*.a.test"`:                              "name a secret with your own certificate in x-devctl.host_certificate",
		`host: b.test, host_certificate: own`:           "and not for b.test",
		`host: a.test, host_certificate: second`:        "has another certificate for a.test",
		`host: a.test, host_certificate: "${PEM}"`:      "must be the name of an entry",
		`host: a.test, host_certificate: [own]`:         "like {example.com: SECRET}",
		`host: a.test, host_certificate: {b.test: own}`: "must be one of the service's hosts: a.test",
		`host: a.test, certificate: own`:                "use host_certificate",
		`host_certificate: own`:                         "only works with host",
		usual + `, auth: true`:                          "does not work with the wildcard *.a.test",
	} {
		v := &Vault{Key: []byte("key")}
		services, err := load(keys, variables, v)
		got := fmt.Sprint(err)
		if err == nil {
			var supplied []bool
			for _, site := range services[0].Sites {
				supplied = append(supplied, v.open(site.Certificate) == "(secret) "+own.Cert+own.Key)
			}
			deployed, _ := json.Marshal(services[0].Service)
			got = fmt.Sprint(supplied, string(deployed))
		}
		if !strings.Contains(got, want) || strings.Contains(got, "BEGIN") {
			t.Errorf("%s: got %s, want %q and no PEM", keys, got, want)
		}
	}

	if _, err := load(usual, nil, &Vault{Environment: "pr1"}); err != nil {
		t.Errorf("an environment needs the certificate: %v", err)
	}
	preview := &Vault{Partial: true}
	lacking, err := load(usual, nil, preview)
	if err != nil {
		t.Fatalf("a preview needs the certificate: %v", err)
	}
	running := api.Site{Host: "a.test", Certificate: "${secret:app-hosts-own-1}"}
	compared := []api.Service{lacking[0].Service}
	preview.AssumeUnchanged(compared, []api.Service{{Name: "web", Sites: []api.Site{running}}})
	if got := compared[0].Sites[0]; got != running {
		t.Errorf("a preview without the secret changes the certificate to %s", got.Certificate)
	}
}
