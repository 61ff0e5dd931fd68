package stacks

import (
	"fmt"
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
