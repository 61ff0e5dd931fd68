package stacks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

func TestLogin(t *testing.T) {
	t.Parallel()
	const rest = ", clientId: a, host: wiki.test}"
	for _, c := range []struct{ provider, value, want string }{
		{ProviderLocal, "", "false"},
		{ProviderLocal, "{issuer: 'http://198.18.0.1:8080/oidc'" + rest, "http://198.18.0.1:8080/oidc true"},
		{ProviderAWS, "{issuer: 'http://id.test'" + rest, "must start with https"},
		{ProviderLocal, "{issuer: 'id.test'" + rest, "must be a URL without a query"},
		{ProviderLocal, "{issuer: 'https://id.test'}", "devctl:login.clientId: is missing"},
		{ProviderLocal, "{issuer: 'https://id.test:84430'" + rest, "must have a port from 1"},
		{ProviderLocal, "{issuer: 'https://id.test', scopes: [roles], trustedDomains: [a.test]" + rest, "https://id.test true"},
		{ProviderLocal, "{issuer: 'https://id.test', scopes: [a b]" + rest, "scopes"},
		{ProviderLocal, "{issuer: 'https://gitlab.com', trustedDomains: [a.test]" + rest, "must be your own provider"},
		{ProviderLocal, "{host: wiki.test}", " false"},
		{ProviderLocal, "{}", "devctl:login.issuer: is missing"},
		{ProviderLocal, "{clientId: a, host: wiki.test}", "devctl:login.issuer: is missing"},
	} {
		text := "config:\n  devctl:provider: " + c.provider + "\n"
		if c.value != "" {
			text += "  devctl:login: " + c.value
		}
		spec, err := Parse("spec", []byte(text), "team")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(spec.LoginIssuer(), " ", slices.ContainsFunc(spec.Secrets(), func(s Secret) bool { return s.Key == api.SecretLoginClient }))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.value, got, c.want)
		}
	}
}

// TestLoginForOlderControllers checks that a spec of 0.2.0 gives a deployment with only the keys of that release.
func TestLoginForOlderControllers(t *testing.T) {
	t.Parallel()
	const text = "config: {'devctl:provider': local, 'devctl:login': {issuer: 'https://id.test', clientId: a, host: a.test}}"
	spec, err := Parse("spec", []byte(text), "team")
	if err != nil {
		t.Fatal(err)
	}
	const want = "[devctl:login devctl:login.clientId devctl:login.groupsClaim devctl:login.host devctl:login.issuer " +
		"devctl:volumeBackups devctl:volumeBackups.fullEveryDays]"
	if got := fmt.Sprint(slices.Sorted(maps.Keys(spec.kindSettings()))); got != want {
		t.Errorf("the deployment has %s, want %s", got, want)
	}
}
