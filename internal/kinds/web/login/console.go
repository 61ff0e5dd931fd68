package login

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/sso"
)

// SettingConsole is the key of the console in the spec.
const SettingConsole = "devctl:console"

// ConsoleService stands for the console in the proxies. No service can have this name.
const ConsoleService = "_console"

const groupPrefix = "group:"

var consoleSettings = []kind.Setting{
	{Key: SettingConsole, Want: "a mapping with the keys host, viewers, operators and admins",
		Doc: "Serves the console at a hostname of the stack, behind the login. Default: none, so users run `devctl console`."},
	{Key: api.SettingConsoleHost, Default: "", Example: "console.example.com", Pattern: `^[a-z0-9][a-z0-9.-]{0,252}$`, Want: wantConsoleHost,
		Doc: "Hostname of the console. No service can have it too."},
	membersSetting(api.Viewer), membersSetting(api.Operator), membersSetting(api.Admin),
}

const wantConsoleHost = "a DNS name in lower case, for example console.example.com"

// membersKey returns the key with those users of a provider who have a role in the console.
func membersKey(role api.AccessRole) string { return SettingConsole + "." + string(role) + "s" }

func membersSetting(role api.AccessRole) kind.Setting {
	const forms = `alice@example.com, "@example.com" or ` + groupPrefix + "NAME"
	return kind.Setting{
		Key: membersKey(role), Default: []string{}, Pattern: `^([a-z0-9._%+'=-]*@` + domain + `|` + groupPrefix + `.+)$`,
		Want: "a list with items like " + forms + ", with addresses in lower case",
		Doc:  fmt.Sprintf("Users of devctl:login who have the role %s in the console: %s. Default: none.", role, forms),
	}
}

// members returns whom the spec gives one of these roles.
func members(d api.Deployment, roles ...api.AccessRole) (out api.Auth) {
	for _, role := range roles {
		for _, item := range kind.Value[[]string](d, membersKey(role)) {
			if group, is := strings.CutPrefix(item, groupPrefix); is {
				out.Groups = append(out.Groups, group)
			} else if domain, is := strings.CutPrefix(item, "@"); is {
				out.Domains = append(out.Domains, domain)
			} else {
				out.Emails = append(out.Emails, item)
			}
		}
	}
	return out
}

// consoleGuard admits the users who have a role. Without a provider, all users have one.
func consoleGuard(d api.Deployment) sso.Guard {
	return sso.Guard{
		Service: ConsoleService, Hosts: []string{d.ConsoleHost()}, Auth: members(d, api.AccessRoles()...), Port: api.ConsolePort,
	}
}

// Mistake is a wrong key of the spec.
type Mistake struct {
	Key  string
	Text string // completes a sentence about the key
}

// ConsoleMistakes returns why a deployment cannot have its console.
func ConsoleMistakes(d api.Deployment) (out []Mistake) {
	if !kind.Value[bool](d, SettingConsole) && d.ConsoleHost() == "" {
		return nil
	}
	host := kind.Value[string](d, api.SettingConsoleHost)
	switch site, err := ingress.ParseSite(host); {
	case host == "":
		out = append(out, Mistake{api.SettingConsoleHost, "is missing, must be " + wantConsoleHost})
	case err != nil:
		out = append(out, Mistake{api.SettingConsoleHost, fmt.Sprintf("is %.80q, %v", host, err)})
	case site.Host != host:
		out = append(out, Mistake{api.SettingConsoleHost, fmt.Sprintf("is %.80q, must be %s", host, site.Host)})
	}
	switch provider, named := kind.Value[string](d, SettingIssuer) != "", members(d, api.AccessRoles()...).Limited(); {
	case provider && !named:
		out = append(out, Mistake{SettingConsole, "admits no user of " + Setting + ": add viewers, operators or admins"})
	case named && !provider:
		out = append(out, Mistake{SettingConsole, "names users, which needs " + SettingIssuer + ": without it, `devctl access grant` gives roles"})
	case !provider && cmp.Or(kind.Value[string](d, SettingHost), host) != host:
		const why = "would let that service read the links that open the console: remove it, or use the console's host"
		out = append(out, Mistake{SettingHost, why})
	}
	return out
}

// roleOf returns the highest role that the user of a session has in the console, or "".
func roleOf(d api.Deployment, session sso.Session) api.AccessRole {
	if session.Access.Role != "" {
		return session.Access.Role
	}
	for _, role := range slices.Backward(api.AccessRoles()) {
		if g := (sso.Guard{Auth: members(d, role)}); g.Auth.Limited() && g.Admits(session.Person) {
			return role
		}
	}
	return ""
}

var errSignedOut = kind.Refuse(http.StatusUnauthorized, "Reload the page to sign in.", "this browser is not signed in")

// ConsoleUser returns who has sent a request to the console. It only trusts the signed cookie, and checks that its session still counts.
func ConsoleUser(ctx context.Context, c kind.Controller, r *http.Request) (name string, role api.AccessRole, err error) {
	s, err := c.Look(ctx)
	if err != nil {
		return "", "", c.Unavailable(ctx, err)
	}
	if s.Deployment == nil || r.Host == "" || r.Host != s.Deployment.ConsoleHost() {
		return "", "", kind.Refuse(http.StatusNotFound, "", "the stack has no console at this host")
	}
	v, err := viewOf(s)
	if _, signedIn := v.Session(r); err != nil || !signedIn {
		return "", "", errSignedOut
	}
	users, err := c.Users(ctx)
	if err != nil {
		return "", "", err
	}
	v.Sessions.Tidy(v.Site, users, v.Now) // a revocation must not wait for the leader
	session, signedIn := v.Session(r)
	if !signedIn {
		return "", "", errSignedOut
	}
	if role = roleOf(*s.Deployment, session); role == "" {
		return "", "", kind.Refuse(http.StatusForbidden, "Ask an admin to add you to "+SettingConsole+".", "%s has no role", session.Name)
	}
	return session.Name, role, nil
}
