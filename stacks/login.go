package stacks

import (
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/login"
)

// loginSecret is only needed by stacks with a provider for logins.
var loginSecret = Secret{
	Key: api.SecretLoginClient, Config: SecretNamespace + ":" + api.SecretLoginClient,
	Doc:       "Only with devctl:login: the client secret that your OpenID Connect provider has given you.",
	Providers: []string{ProviderLocal, ProviderAWS, ProviderDigitalOcean},
	want:      "up to 512 letters, digits and punctuation marks", pattern: regexp.MustCompile(`^[!-~]{1,512}$`),
}

// LoginIssuer returns the URL of the provider at which users sign in, or "".
func (s *Spec) LoginIssuer() string {
	issuer, _ := s.Settings[login.SettingIssuer].(*string)
	if issuer == nil {
		return ""
	}
	return *issuer
}

func (l *loader) validateLogin() {
	l.validateConsole()
	if !l.spec.source.has(login.Setting) {
		return
	}
	for _, k := range kindKeys() {
		if in, _ := parent(k.path); in == login.Setting && k.preset == "" && l.sound(k.path) && !l.spec.source.has(k.path) {
			l.missing(k.path, k.want)
		}
	}
	if issuer := l.spec.LoginIssuer(); l.sound(login.SettingIssuer) && l.spec.Provider != ProviderLocal && strings.HasPrefix(issuer, "http:") {
		l.invalid(login.SettingIssuer, issuer, "must start with https, because the controllers send the client secret there")
	}
}
