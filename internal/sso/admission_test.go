package sso

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

const asAlice = "X-Forwarded-Email: alice@example.com\nX-Forwarded-Groups: viewer\nX-Forwarded-User: alice@example.com\n"

func TestOneLinkOpensAllHosts(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	alice, link := l.newUser(), l.link("alice@example.com", api.Viewer, "wiki.test")
	alice.get("https://wiki.test/").want(401, "Sign in with a link")
	alice.get("https://wiki.test/hooks").is("GET wiki.test/hooks with 0 bytes\n")
	l.newUser().get(link).want(200, "Sign in as alice@example.com") // as a chat program does
	alice.do("POST", link, "", "Sec-Fetch-Site: cross-site").want(404, "")
	alice.do("POST", link, "").is("GET wiki.test/ with 0 bytes\n" + asAlice)
	alice.get("https://CI.test:443/a%2Fb?c=d&e").want(200, "/a%2Fb?c=d&e with 0 bytes\n"+asAlice)
	alice.get("https://wiki.test/vault").want(403, "alice@example.com may not use this page")
	alice.get("https://wiki.test/hooks").is("GET wiki.test/hooks with 0 bytes\n")
	alice.get("https://wiki.test/", "Cookie: a=1; b=2").is("GET wiki.test/ with 0 bytes\nCookie: a=1; b=2\n" + asAlice)
	l.newUser().do("POST", link, "").want(410, "This link no longer works")

	bob := l.signedIn("bob", api.Admin)
	bob.get("https://wiki.test/vault/x").is("GET wiki.test/vault/x with 0 bytes\nX-Forwarded-Groups: admin,operator,viewer\nX-Forwarded-User: bob\n")
	bob.get("https://wiki.test/").want(403, "You have no access")

	alice.do("POST", l.link("carol@example.com", api.Viewer, "ci.test"), "").want(200, "User: carol")
	l.publish()
	alice.get("https://wiki.test/").want(200, "User: carol")

	replaced, late := l.link("dave", api.Viewer, "ci.test"), l.link("dave", api.Viewer, "ci.test")
	l.newUser().do("POST", replaced, "").want(410, "")
	l.set(func() { l.ahead = linkTime })
	l.newUser().do("POST", late, "").want(410, "")
}

func TestOtherSpellingsNeedTheLogin(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	stranger, alice := l.newUser(), l.signedIn("alice@example.com", api.Viewer)
	stranger.get("https://wiki.test/hooks/a%2Fb%20c").is("GET wiki.test/hooks/a%2Fb%20c with 0 bytes\n")
	stranger.get("https://wiki.test/%68ooks/").want(401, "Sign in")
	stranger.get("https://wiki.test/hooks/%2e%2e/vault").want(404, "No service has this address")
	alice.get("https://wiki.test/caf%C3%A9").is("GET wiki.test/caf%C3%A9 with 0 bytes\n" + asAlice)
	alice.get("https://wiki.test/%76ault/").want(403, "may not use this page")
	l.signedIn("bob", api.Admin).get("https://wiki.test/%76ault/").want(200, "GET wiki.test/%76ault/ ")
}

// A process from before a reload passes on what it cannot deliver. It may have taken the host for an open one.
func TestSecondPassNeedsALogin(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	toSuccessor := func(context.Context, string, string) (net.Conn, error) {
		name := "@" + l.dir + "_successor"
		return net.Dial("unix", name+strings.Repeat("\x00", socketNameSize-len(name))) // HAProxy pads the name
	}
	former := user{&http.Client{Transport: &http.Transport{DialContext: toSuccessor, DisableKeepAlives: true}}, t}
	former.get("http://open.test/").is("GET open.test/ with 0 bytes\n")
	former.get("http://ci.test/").want(503, "")
	former.get("http://ci.test/", "X-Forwarded-User: bob").is("GET ci.test/ with 0 bytes\nX-Forwarded-User: bob\n")
}

const socketNameSize = 108

// withHTTP1 returns the user with a client for HTTP/1.1.
func (u user) withHTTP1() user {
	c, transport := *u.Client, u.Transport.(*http.Transport).Clone()
	transport.ForceAttemptHTTP2, transport.TLSNextProto, transport.TLSClientConfig = false, nil, &tls.Config{InsecureSkipVerify: true}
	c.Transport = transport
	u.t.Cleanup(transport.CloseIdleConnections)
	return user{&c, u.t}
}

func TestForgedHeadersNeverArrive(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	alice, bob, nobody := l.signedIn("alice@example.com", api.Viewer), l.signedIn("bob", api.Viewer), newLab(t, Site{}).newUser()
	for _, name := range []string{"X-Forwarded-User", "x-FORWARDED-email", "X-Forwarded-Groups", "X_Forwarded_User", "X-Forwarded_Email", "x_forwarded-groups", "X.Forwarded.User", "Remote-User", "REMOTE_USER"} {
		forged := []string{name + ": root", name + ": admin"}
		for _, u := range []user{alice, alice.withHTTP1()} {
			u.get("https://ci.test/", forged...).is("GET ci.test/ with 0 bytes\n" + asAlice)
			u.get("https://open.test/", forged...).is("GET open.test/ with 0 bytes\n")
		}
		bob.get("https://ci.test/", forged...).is("GET ci.test/ with 0 bytes\nX-Forwarded-Groups: viewer\nX-Forwarded-User: bob\n")
		nobody.get("https://open.test/", forged...).is("GET open.test/ with 0 bytes\n")
		l.newUser().get("https://ci.test/", forged...).want(401, "Sign in")
	}
	alice.get("https://ci.test/", "Remote.User: root").want(400, "")
	alice.get("https://open.test/", "api_key: 1").is("GET open.test/ with 0 bytes\nApi_key: 1\n")
	alice.get("https://wiki.test/vault", serviceHeader+": ci").want(403, "")
}

func TestProxyChecksThePass(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	l.signedIn("gone", api.Admin)
	l.signedIn("alice@example.com", api.Viewer)
	v := l.view()
	gone, good := v.Sessions.All[0], v.passFor(v.Sessions.All[1], "ci.test")
	l.must(l.Change(t.Context(), func(all *Sessions) error {
		all.End(func(one Session) bool { return one.Name == gone.Name })
		return nil
	}))
	l.publish()
	for _, h := range l.handlers {
		h.Close()
	}
	sign := func(key Key, change func(*pass)) string {
		p := good
		change(&p)
		text, err := key.sign(p)
		l.must(err)
		return text
	}
	valid := sign(testKey, func(*pass) {})
	send := func(text string) answer {
		return l.newUser().get("https://ci.test/", "Cookie: a=1; "+passCookie+"="+text+"; "+flowCookie+"=x; b=2")
	}
	send(valid).is("GET ci.test/ with 0 bytes\nCookie: a=1; b=2\n" + asAlice) // without any controller
	parts := strings.Split(valid, ".")
	for name, text := range map[string]string{
		"empty":           "",
		"no token":        "x.y.z",
		"no signature":    base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + parts[1] + ".",
		"short signature": valid[:len(valid)-4],
		"other content":   parts[0] + "." + strings.Split(sign(testKey, func(p *pass) { p.Name = "root" }), ".")[1] + "." + parts[2],
		"other key":       sign("other", func(*pass) {}),
		"expired":         sign(testKey, func(p *pass) { p.Expires = time.Now().Unix() - 1 }),
		"other host":      sign(testKey, func(p *pass) { p.Host = "wiki.test" }),
		"other rule":      sign(testKey, func(p *pass) { p.Rules = v.Guards[1].ruleID() }),
		"ended session":   sign(testKey, func(p *pass) { p.Session = gone.Number }),
	} {
		if got := send(text); got.StatusCode != 503 || !strings.Contains(got.text, "The login is not available") {
			t.Errorf("%s: got %d: %s", name, got.StatusCode, got.text)
		}
	}
}

// TestUsersShareAConnection sends all requests as a CDN does.
func TestUsersShareAConnection(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	l.signedIn("alice@example.com", api.Viewer)
	v := l.view()
	cookie := func(key Key, name string) string {
		p := v.passFor(v.Sessions.All[0], "ci.test")
		p.Name, p.Email, p.Groups = forHeader(name), "", ""
		text, err := key.sign(p)
		l.must(err)
		return "Cookie: " + passCookie + "=" + text
	}
	const page, as = "https://ci.test/", "GET ci.test/ with 0 bytes\nX-Forwarded-User: "
	alice, connections := cookie(testKey, "alice"), []user{l.newUser(), l.newUser().withHTTP1()}
	for _, cdn := range connections {
		cdn.Jar = nil
		for _, bad := range []string{
			"Cookie: a=1", "Cookie: " + passCookie + "=", cookie("other", "alice"), alice[:len(alice)-4], alice + "&x",
		} {
			cdn.get(page, cookie(testKey, "b&b")).is(as + "b%26b\n")
			cdn.get(page, alice).is(as + "alice\n")
			cdn.get(page, bad).want(401, "Sign in")
			cdn.get(page, alice).is(as + "alice\n")
		}
	}
	l.must(l.Change(t.Context(), func(all *Sessions) error {
		all.End(func(Session) bool { return true })
		return nil
	}))
	l.publish()
	for _, cdn := range connections {
		cdn.get(page, alice).want(401, "Sign in")
	}
}

func TestGroupsStayText(t *testing.T) {
	t.Parallel()
	site := Site{Guards: []Guard{{Service: "ci", Auth: api.Auth{Groups: []string{"${secret:a}\n    b"}}}}}
	if rules, want := site.Admission(nil).Rules, "    # ci admits the group %24{secret:a}%0A    b\n"; !strings.Contains(rules, want) {
		t.Errorf("no %q in\n%s", want, rules)
	}
}

func TestLostHandler(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	l.handlers[0].Close()
	for range 3 {
		l.signedIn("alice@example.com", api.Viewer).get("https://wiki.test/").want(200, asAlice)
	}
}

func TestUploadsAreNotLost(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	upload := strings.Repeat("x", 5_000_000)
	alice := l.signedIn("alice@example.com", api.Viewer)
	for i, u := range []user{alice, alice.withHTTP1(), alice, alice.withHTTP1()} {
		u.get("https://wiki.test/").want(200, asAlice)
		l.set(func() { // the pass does not meet this rule
			l.site.Guards = slices.Clone(l.site.Guards)
			l.site.Guards[1].Auth.Groups = []string{strings.Repeat("g", i+1)}
		})
		l.startProxy()
		u.CloseIdleConnections()
		u.do("PUT", "https://wiki.test/file?a=b", upload).is("PUT wiki.test/file?a=b with 5000000 bytes\n" + asAlice)
		u.CloseIdleConnections()
	}
	for _, u := range []user{l.newUser(), l.newUser().withHTTP1()} {
		for range 5 {
			u.do("PUT", "https://wiki.test/file", upload).want(401, "Then reload this tab to send your data.")
		}
	}
}

func TestLogout(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	alice, phone := l.signedIn("alice@example.com", api.Viewer), l.signedIn("alice@example.com", api.Viewer)
	alice.get("https://wiki.test"+pathLogout).want(200, "This signs alice@example.com out") // before it has this host's pass
	alice.get("https://wiki.test/").want(200, asAlice)
	alice.do("POST", "https://wiki.test"+pathLogout, "", "Sec-Fetch-Site: same-site").want(404, "")
	alice.get("https://ci.test/").want(200, asAlice)
	alice.do("POST", "https://wiki.test"+pathLogout, "").want(200, "You are signed out")
	alice.get("https://wiki.test/").want(401, "Sign in with a link")
	l.publish()
	alice.get("https://ci.test/").want(401, "Sign in with a link")
	phone.get("https://wiki.test/").want(200, asAlice)
}

func TestNoOpenRedirect(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	alice := l.signedIn("alice@example.com", api.Viewer)
	alice.get("https://wiki.test//other.test/").want(200, "GET wiki.test//other.test/ ")
	login := func(host, path string) answer {
		return alice.get("https://ci.test" + pathLogin + "?" + url.Values{"host": {host}, "path": {path}}.Encode())
	}
	for _, host := range []string{"", "other.test", "open.test", "wiki.test.other.test", "wiki.test@other.test", "wiki.test:1"} {
		login(host, "/").want(404, "Page not found")
	}
	for _, path := range []string{"", "@other.test", ".other.test", ":1", "https://other.test/", "/\r\nX: y", "/" + strings.Repeat("x", maxPathBytes)} {
		login("wiki.test", path).want(200, "GET wiki.test/ ")
	}
}

// TestTicketIsForOneBrowser checks that a URL in a log or in a message signs no other browser in.
func TestTicketIsForOneBrowser(t *testing.T) {
	t.Parallel()
	l := newLab(t, testSite())
	alice, other := l.signedIn("alice@example.com", api.Viewer), l.newUser()
	enter := alice.next(alice.next("https://wiki.test/page"))
	other.get(enter).want(400, "The login was interrupted")
	other.get("https://wiki.test/").want(401, "") // now it has its own flow
	other.get(enter).want(401, "Sign in with a link")
	alice.get(strings.Replace(enter, "wiki.test", "ci.test", 1)).want(400, "The login was interrupted")
	alice.get(enter).want(200, "GET wiki.test/page ")
}
