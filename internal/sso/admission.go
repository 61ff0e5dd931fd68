package sso

import (
	"fmt"
	"path"
	"strings"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

// The secrets that the controllers keep for the proxies.
const (
	SecretKey      = api.InstancePrefix + "_login"          // a Key
	SecretSessions = api.InstancePrefix + "_login-sessions" // the lines of Sessions.Valid
)

// The files with these secrets on a worker.
var (
	keyFile      = path.Join(path.Dir(haproxy.ServicesConfig), "login-key.map")
	SessionsFile = path.Join(path.Dir(haproxy.ServicesConfig), "login-sessions.acl")
)

const userHeader = "X-Forwarded-User"

// identityHeaders tell a service who the user is, each with a claim of the pass.
var identityHeaders = []struct{ name, claim string }{
	{userHeader, "sub"}, {"X-Forwarded-Email", "email"}, {"X-Forwarded-Groups", "groups"},
}

// Admission returns what the proxy needs to check passes. handlers are the servers with a Handler. A site without guards still has
// rules, because no service may get an identity that a client has made up.
func (s Site) Admission(handlers []haproxy.Instance) haproxy.Admission {
	if len(s.Guards) == 0 {
		return haproxy.Admission{Rules: forgeryRules()}
	}
	sections := backend(handlers)
	var guarded []string
	for _, g := range s.Guards {
		guarded = append(guarded, g.Service)
		if g.Port > 0 {
			sections += g.backend(handlers)
		}
	}
	callRules, files := s.callRules()
	rules := forgeryRules() + s.checkRules() + callRules + s.forwardRules()
	return haproxy.Admission{Guarded: guarded, Rules: rules, Recheck: s.recheckRules(), Sections: sections, Files: append([]api.File{
		{Path: keyFile, Mode: 0o400, Content: "key ${secret-sha256:" + SecretKey + "}\n"},
		{Path: SessionsFile, Mode: 0o400, Content: "${secret:" + SecretSessions + "}\n"},
	}, files...)}
}

// forgeryRules remove the identity headers of clients, and others that programs often trust. CGI gives X_Forwarded_User and
// X.Forwarded.User the same name as X-Forwarded-User. HAProxy cannot delete headers by a pattern, so it refuses the rare spellings.
func forgeryRules() string {
	names := []string{"X-Forwarded-Preferred-Username", "Remote-User", "X-Remote-User"}
	for _, h := range identityHeaders {
		names = append(names, h.name)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "    acl forged req.hdr_names -i -m reg '(^|,)(%s)(,|$)'\n", strings.ReplaceAll(strings.Join(names, "|"), "-", "[^a-z0-9]"))
	b.WriteString("    acl was_forged var(txn.forged) -m bool\n    http-request set-var(txn.forged) bool(1) if forged\n")
	for _, name := range append(names, "_ -m sub") {
		fmt.Fprintf(&b, "    http-request del-header %s if was_forged\n", name)
	}
	return b.String() + "    http-request deny deny_status 400 if was_forged forged\n"
}

// withoutFinalDot leads a browser to the name that has its cookies.
const withoutFinalDot = "    http-request redirect prefix https://%[var(txn.host)] code 308" +
	" if login_host { req.fhdr(host),field(1,:) -m end . }\n"

// checkRules set txn.admitted if a request for a guarded service has a pass for it.
func (s Site) checkRules() string {
	var b strings.Builder
	for _, host := range s.Hosts() {
		fmt.Fprintf(&b, "    acl login_host var(txn.host) -m str %s\n", host)
	}
	b.WriteString(withoutFinalDot)
	for _, g := range s.Guards {
		b.WriteString(g.comment() + g.acl())
	}
	b.WriteString(passRules())
	fmt.Fprintf(&b, `    acl pass_here %s,strcmp(txn.host) -m int 0
    acl pass_fresh %s,sub(txn.now) -m int gt 0
    acl pass_live %s -m int -f %s
    acl admitted var(txn.admitted) -m bool
    http-request set-var(txn.now) date if pass_read
`, claimOfPass("aud"), claimOfPass("exp"), claimOfPass("sid"), SessionsFile)
	for _, g := range s.Guards {
		fmt.Fprintf(&b, "    http-request set-var(txn.admitted) bool(1) if pass_read { var(txn.service) -m str %s } "+
			"pass_here pass_fresh pass_live { %s -m sub %s }\n", g.Service, claimOfPass("rules"), g.ruleID())
	}
	return b.String()
}

// recheckRules refuse a request for a guarded service that the first pass has not admitted. Only that sets the user.
func (s Site) recheckRules() string {
	var b strings.Builder
	for _, g := range s.Guards {
		b.WriteString(g.acl())
	}
	fmt.Fprintf(&b, "    http-request deny deny_status 503 if guarded !{ req.hdr(%s) -m found }\n", userHeader)
	return b.String()
}

// acl adds the guard's service to the ACL "guarded".
func (g Guard) acl() string { return "    acl guarded var(txn.service) -m str " + g.Service + "\n" }

// comment says whom a guard admits, so a preview shows more than a changed hash. A name cannot end the line or become a placeholder.
func (g Guard) comment() string {
	if !g.Auth.Limited() {
		return "    # " + g.Service + " admits all users.\n"
	}
	var b strings.Builder
	list := func(what string, items []string) {
		for _, item := range items {
			fmt.Fprintf(&b, "    # %s admits the %s %s\n", g.Service, what, strings.ReplaceAll(forHeader(item), "$", "%24"))
		}
	}
	list("address", g.Auth.Emails)
	list("domain", g.Auth.Domains)
	list("group", g.Auth.Groups)
	return b.String()
}

// forwardRules give a service the user instead of the cookies, and lead the other requests to the handlers.
func (s Site) forwardRules() string {
	var b strings.Builder
	fmt.Fprintf(&b, `    acl for_login var(txn.for_login) -m bool
    http-request set-var(txn.for_login) bool(1) if !admitted guarded || { path_beg %s } login_host
`, pathPrefix)
	for _, h := range identityHeaders {
		const rule = "    http-request set-header %s %%[%s] if admitted { %[2]s -m len gt 0 }\n"
		fmt.Fprintf(&b, rule, h.name, claimOfPass(h.claim))
	}
	var except, own string
	for _, g := range s.Guards {
		if is := "{ var(txn.service) -m str " + g.Service + " }"; g.Port > 0 {
			except, own = except+" !"+is, own+"    use_backend "+g.Service+" if "+is+"\n"
		}
	}
	fmt.Fprintf(&b, `    http-request set-header Cookie "%%[req.fhdr(cookie),regsub('(^|; *)%[1]s[^;]*','',g),ltrim('; ')]" if login_host !for_login%[2]s { req.fhdr(cookie) -m sub %[1]s }
    http-request del-header Cookie if { req.fhdr(cookie) -m len 0 } login_host
    use_backend _login if for_login
`, passCookie, except)
	return b.String() + own
}

// backend returns the section of a guard with a Port. Its streams send a line every few seconds, and must end with a lost machine.
func (g Guard) backend(handlers []haproxy.Instance) string {
	var b strings.Builder
	fmt.Fprintf(&b, `
backend %s
    mode http
    balance roundrobin
    option http-server-close
    option http-no-delay
    timeout server 20s
    retries %d
    retry-on conn-failure empty-response 503
    compression algo gzip
    compression type application/json text/javascript text/css
    http-request set-header Host %%[var(txn.host)]
    http-error status 503 content-type text/plain string "No controller answers. Reload this page in a moment.\n"
`, g.Service, len(handlers)-1)
	for _, h := range handlers {
		fmt.Fprintf(&b, "    server %s %s:%d check on-marked-down shutdown-sessions%s\n", h.Name, h.Addr, g.Port, h.TLS())
	}
	return b.String()
}

// backend returns the section with the handlers. One that has no quorum answers with 503, and another one gets the request.
func backend(handlers []haproxy.Instance) string {
	var b strings.Builder
	fmt.Fprintf(&b, `
backend _login
    mode http
    balance roundrobin
    timeout server 14s
    timeout queue 10s
    timeout check 3s
    option httpchk GET %s
    retries %d
    retry-on conn-failure empty-response response-timeout 503
    http-request set-header Host %%[var(txn.host)]
    http-request set-header %s %%[var(txn.service)]
    http-error status 503 content-type text/plain string "The login is not available. Reload this page in a moment.\n"
`, pathAlive, len(handlers)-1, serviceHeader)
	for _, h := range handlers {
		fmt.Fprintf(&b, "    server %s %s:%d check inter 2s maxconn 64%s\n", h.Name, h.Addr, h.Port, h.TLS())
	}
	return b.String()
}
