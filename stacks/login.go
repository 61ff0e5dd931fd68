package stacks

import (
	"strings"

	"devctl/api"
	"devctl/internal/kinds/web/login"
	"devctl/internal/sso"
)

// loginSecret is only needed by stacks with a provider for logins.
var loginSecret = Secret{
	Key: api.SecretLoginClient, Config: SecretNamespace + ":" + api.SecretLoginClient,
	Doc:       "Only with devctl:login: the client secret that your OpenID Connect provider has given you.",
	Providers: []string{ProviderLocal, ProviderServers, ProviderAWS, ProviderDigitalOcean},
	want:      "up to 512 letters, digits and punctuation marks", pattern: `^[!-~]{1,512}$`,
}

// LoginIssuer returns the URL of the provider at which users sign in, or "".
func (s *Spec) LoginIssuer() string {
	issuer, _ := s.Settings[login.SettingIssuer].(*string)
	if issuer == nil {
		return ""
	}
	return *issuer
}

// loginHasOnlyHost reports whether the spec says where links lead, and nothing about a provider.
func (l *loader) loginHasOnlyHost() bool {
	for _, name := range l.children(login.Setting) {
		path := child(login.Setting, name)
		if l.spec.source.has(path) != (path == login.SettingHost) {
			return false
		}
	}
	return true
}

func (l *loader) validateLogin() {
	l.validateConsole()
	if !l.spec.source.has(login.Setting) || l.loginHasOnlyHost() {
		return
	}
	for _, k := range kindKeys() {
		if in, _ := parent(k.path); in == login.Setting && k.preset == "" && l.sound(k.path) && !l.spec.source.has(k.path) {
			l.missing(k.path, k.want)
		}
	}
	switch issuer := l.spec.LoginIssuer(); {
	case !l.sound(login.SettingIssuer):
	case l.spec.Facts().Remote && strings.HasPrefix(issuer, "http:"):
		l.invalid(login.SettingIssuer, issuer, "must start with https, because the controllers send the client secret there")
	case login.IssuerPort(issuer) == 0:
		l.invalid(login.SettingIssuer, issuer, "must have a port from 1 to 65535, or none")
	case sso.Provider{Issuer: issuer}.Public() && l.spec.source.has(login.SettingTrusted):
		l.invalid(login.SettingIssuer, issuer, "must be your own provider if you set trustedDomains")
	}
}
