// Package login puts the hosts of services behind one login. It connects package sso to the spec, the controllers and the workers.
package login

import (
	"cmp"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/sso"
)

// Kind is the login. Workers may read its secrets as they read those of services.
var Kind = kind.Kind{
	Keeper:    newKeeper,
	Spec:      kind.Spec{Settings: slices.Concat(settings, consoleSettings), Ports: ports},
	Admission: kind.Admission{Obstacles: obstacles},
	Health:    kind.Health{Status: status},
	Agent:     kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: runAgent},
}

// Keys in the spec.
const (
	Setting         = "devctl:login"
	SettingIssuer   = Setting + ".issuer"
	SettingClientID = Setting + ".clientId"
	SettingHost     = Setting + ".host"
	settingGroups   = Setting + ".groupsClaim"
	settingScopes   = Setting + ".scopes"
	SettingTrusted  = Setting + ".trustedDomains"
)

var settings = []kind.Setting{
	{Key: Setting, Want: "a mapping with the keys issuer, clientId, host, groupsClaim, scopes and trustedDomains",
		Doc: "OpenID Connect provider at which users sign in to services with x-devctl.auth. Default: none, so users sign in with links."},
	{Key: SettingIssuer, Default: "", Example: "https://accounts.google.com", Pattern: `^https?://[A-Za-z0-9][A-Za-z0-9.:-]*(/[A-Za-z0-9._~/-]*)?$`, Want: "a URL without a query, for example https://accounts.google.com",
		Doc: "URL of the provider, exactly as in its tokens. Only local stacks accept http."},
	{Key: SettingClientID, Default: "", Example: "devctl", Pattern: `^[A-Za-z0-9._~:@/+=-]{1,255}$`, Want: "up to 255 letters, digits and . _ ~ : @ / + = -",
		Doc: "ID of the stack's client at the provider. Its secret is " + api.SecretLoginClient + "."},
	{Key: SettingHost, Default: "", Example: "wiki.example.com", Pattern: `^[a-z0-9][a-z0-9.-]{0,252}$`, Want: "a host of a service in lower case, for example wiki.example.com",
		Doc: "Hostname of one of your services, or of the console. A provider must accept the redirect URI https://HOST/.devctl/callback. " +
			"As the only key, it is the host to which links lead."},
	{Key: settingGroups, Default: "groups", Pattern: `^[A-Za-z0-9._:/-]{1,255}$`, Want: "the name of a claim, for example groups",
		Doc: "Claim that lists the groups of a user. Default: groups."},
	{Key: settingScopes, Default: []string{}, Optional: true, Example: "profile", Pattern: `^[A-Za-z0-9._~:@/+=-]+$`,
		Want: "a list of scopes, for example [profile, offline_access]",
		Doc:  "Scopes besides openid and email. Default: profile, groups and offline_access, if the provider accepts them."},
	{Key: SettingTrusted, Default: []string{}, Optional: true, Example: "example.com", Pattern: `^` + domain + `$`,
		Want: "a list of domains in lower case, for example [example.com]",
		Doc:  "Domains whose addresses count as verified. Only safe if users cannot choose their address. Default: none."},
}

// SiteOf returns what a deployment puts behind the login. The provider lacks its secret.
func SiteOf(d api.Deployment) sso.Site {
	text := func(key string) string { return kind.Value[string](d, key) }
	site := sso.Site{Host: text(SettingHost), Landing: text(SettingHost), Provider: sso.Provider{
		Issuer: text(SettingIssuer), ClientID: text(SettingClientID), GroupsClaim: text(settingGroups),
		Scopes: kind.Value[[]string](d, settingScopes), TrustedDomains: kind.Value[[]string](d, SettingTrusted),
	}}
	for i, s := range d.Services {
		if s.Auth != nil {
			site.Guards = append(site.Guards, sso.Guard{Service: s.Name, Hosts: api.Hosts(d.Services[i : i+1]), Auth: *s.Auth})
		}
	}
	if host := d.ConsoleHost(); host != "" {
		// Links lead to the home, where the scripts of a service could read them.
		site.Guards, site.Host = append(site.Guards, consoleGuard(d)), cmp.Or(site.Host, host)
	}
	return site
}

// Used reports whether a service or the console needs a login. d may be nil.
func Used(d *api.Deployment) bool {
	return d != nil && (d.ConsoleHost() != "" || slices.ContainsFunc(d.Services, func(s api.Service) bool { return s.Auth != nil }))
}

// Admission returns the login's part of the workers' proxies.
func Admission(d api.Deployment) haproxy.Admission {
	var handlers []haproxy.Instance
	for _, n := range kind.Group(d.Nodes, api.RoleMain) {
		handlers = append(handlers, haproxy.Instance{Name: n.Name, Addr: n.Address, Port: api.LoginPort, Certified: api.ControllerName})
	}
	return SiteOf(d).Admission(handlers)
}

// ports opens the handlers as soon as there are hosts, so a deployment can add a login without a change of the firewall.
func ports(d api.Deployment) []kind.Port {
	if len(d.Hosts()) == 0 {
		return nil
	}
	out := []kind.Port{kind.Open("login", api.RoleMain, api.LoginPort, api.LoginPort, api.RoleWorker)}
	if d.ConsoleHost() != "" {
		out = append(out, kind.Open("console", api.RoleMain, api.ConsolePort, api.ConsolePort, api.RoleWorker))
	}
	return out
}

func status(v kind.View) (st kind.Status) {
	if !Used(&v.Deployment) {
		return st
	}
	site, sessions, way := SiteOf(v.Deployment), Key.In(v.Values), "with links from `devctl access link`"
	if site.Provider.Issuer != "" {
		way = "at " + site.Provider.Issuer
		if sessions.Problem != "" {
			const text = "the controllers cannot check users, whose sessions end after %.0f minutes of this: %s"
			st.Add(api.CodeLoginFailing.Of("", text, sso.Patience.Minutes(), sessions.Problem))
		}
	}
	if len(sessions.All) > 0 && sessions.All[len(sessions.All)-1].Grant.AccessToken != "" {
		c := api.CodeLoginFailing.Of("", "the last login got no refresh token, so sessions can end after minutes")
		st.Add(c.WithNext("give the client the scope offline_access at the provider"))
	}
	users := map[string]bool{}
	for _, one := range sessions.All {
		users[one.Name] = true
	}
	st.Rows = []api.KindStatus{{Name: "login", Text: fmt.Sprintf("%s; %d signed in", way, len(users))}}
	if host := v.Deployment.ConsoleHost(); host != "" {
		st.Rows = append(st.Rows, api.KindStatus{Name: api.ConsoleRow, Text: api.Site{Host: host}.URL()})
	}
	return st
}
