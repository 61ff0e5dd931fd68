package sso

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/browser"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

const realAccounts = `{
	"alice": {"email": "alice@example.com", "email_verified": true, "groups": ["viewer"]},
	"mallory": {"email": "mallory@other.test", "email_verified": true},
	"root": {"email": "root@example.com", "email_verified": true, "groups": ["admin"]},
	"eve": {"email": "alice@example.com", "email_verified": false}
}`

// newRealProviderLab returns a lab whose users sign in at npm's oidc-provider, and a way to replace its accounts.
func newRealProviderLab(t *testing.T, clientScopes string) (l *lab, setAccounts func(json string)) {
	t.Helper()
	l = newLab(t, Site{Guards: testSite().Guards, Host: "open.test"})
	accounts := filepath.Join(t.TempDir(), "accounts.json")
	setAccounts = func(json string) { l.must(os.WriteFile(accounts, []byte(json), 0o600)) }
	setAccounts(realAccounts)
	socket, address := l.listen()
	p := Provider{Issuer: "http://" + address, ClientID: "devctl", ClientSecret: "secret", GroupsClaim: "groups"}
	program.StartWith(t, []*os.File{socket}, "node", "testdata/provider.mjs", p.Issuer, accounts, clientScopes)
	poll.Until(t, "the provider from `make test-tools`", func() error { return p.Check(t.Context()) })
	l.set(func() { l.site.Provider = p })
	return l, setAccounts
}

// signInAt fills in the provider's form in a new browser, and confirms its pages of consent.
func signInAt(l *lab, name string, consents int) *browser.Tab {
	p := browser.Start(l.t, l.address, browser.AnyCertificate).Open(l.t, "https://wiki.test/page?a=b", 1000)
	fillIn(p, name, consents)
	return p
}

// fillIn signs in on the provider's form, and confirms its pages of consent.
func fillIn(p *browser.Tab, name string, consents int) {
	p.Shows("Sign-in")
	p.Fill("[name=login]", name)
	p.Fill("[name=password]", "any")
	for range consents {
		p.Eval(`document.querySelector("h1").remove()`) // the next page may have the same title
		p.Activate("[type=submit]")
		p.Shows("Authorize")
	}
	p.Activate("[type=submit]")
}

func TestRealProvider(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a provider and browsers")
	l, setAccounts := newRealProviderLab(t, "openid email groups offline_access")
	signInAt(l, "eve", 1).Shows("Your address is not verified")
	l.wantLog(`user=alice@example.com reason="the address is not verified: the provider marks it`)

	p := signInAt(l, "alice", 2) // the second page is for offline_access
	p.Shows("GET wiki.test/page?a=b ", asAlice)
	p.Go("https://ci.test/")
	p.Shows("GET ci.test/ ", asAlice)
	for range 2 {
		before := l.view().Sessions.All[0].Grant.RefreshToken
		l.recheck()
		if l.view().Sessions.All[0].Grant.RefreshToken == before {
			t.Fatalf("the refresh token is still %q", before)
		}
	}

	setAccounts(strings.Replace(realAccounts, "viewer", "admin", 1))
	l.recheck("groups have changed")
	p.Go("https://wiki.test/vault")
	p.Shows("Authorize")
	p.Activate("[type=submit]")
	p.Shows("GET wiki.test/vault ", "X-Forwarded-Groups: admin")

	setAccounts("{}")
	l.recheck("invalid_grant")
	p.Eval(`fetch("/", {method: "POST"}).then(answer => document.body.innerText = "status " + answer.status)`)
	p.Shows("status 401")
}

// TestRealProviderRefusesAScope has a provider that offers more scopes than its client has, as Keycloak does.
func TestRealProviderRefusesAScope(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a provider and a browser")
	l, _ := newRealProviderLab(t, "openid email offline_access")
	signInAt(l, "alice", 2).Shows("X-Forwarded-Email: alice@example.com\nX-Forwarded-User: alice@example.com")
	l.wantLog("without=[groups]")
	l.recheck()

	l.set(func() { l.site.Provider.Scopes = []string{"groups"} })
	l.newUser().get("https://wiki.test/").want(403, "invalid_scope")
	l.wantLog("the provider answered invalid_scope: requested scope is not allowed")
}

func TestRealProviderWithoutRefreshTokens(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a provider and a browser")
	l, setAccounts := newRealProviderLab(t, "openid email groups")
	l.set(func() { l.site.Provider.Scopes = []string{"groups"} })
	signInAt(l, "alice", 1).Shows(asAlice)
	l.recheck()

	setAccounts("{}")
	l.recheck("the access token has ended")
}

// TestOrdinaryBrowsing uses other hosts than the login's own, with a provider that remembers its user.
func TestOrdinaryBrowsing(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a provider and a browser")
	l, _ := newRealProviderLab(t, "openid email groups")
	l.set(func() {
		l.site.Provider.Scopes = []string{"groups"}
		l.site.Guards[0].Auth.Domains = []string{"example.com"}
	})
	l.startProxy()
	b := browser.Start(t, l.address, browser.AnyCertificate)
	p := b.Open(t, "https://wiki.test/page", 1000)

	// A refused user chooses another account.
	fillIn(p, "mallory", 1)
	p.Shows("mallory@other.test may not use wiki.test")
	p.Picture("stranger")
	p.Activate(".button")
	fillIn(p, "alice", 1)
	p.Shows("GET wiki.test/page ", asAlice)

	// So does one whom a single service refuses.
	p.Go("https://wiki.test/vault")
	p.Shows("You have no access")
	p.Activate("button")
	p.Shows("You are signed out")
	p.Activate(".button")
	fillIn(p, "root", 1)
	p.Shows("GET wiki.test/ ", "User: root@example.com")

	p.Go("https://ci.test./dot")
	p.Shows("GET ci.test/dot ", "User: root@example.com")

	// After a logout in another tab, a script learns that the session has ended.
	signOutAt(l, b, "wiki.test")
	p.Eval(`fetch("/api").then(answer => "status " + answer.status, String).then(text => document.body.innerText = text)`)
	p.Shows("status 401")

	// A restored browser opens its tabs together, and one logout ends them all.
	var cookies struct {
		Cookies []struct{ Name, Domain string }
	}
	p.Call("Storage.getCookies", nil, &cookies)
	for _, cookie := range cookies.Cookies {
		if strings.HasPrefix(cookie.Name, passCookie) {
			p.Call("Network.deleteCookies", browser.Object{"name": cookie.Name, "domain": cookie.Domain}, nil)
		}
	}
	pages := []string{"wiki.test/1", "ci.test/2", "wiki.test/3", "ci.test/4", "wiki.test/5", "ci.test/6"}
	var tabs []*browser.Tab
	for _, page := range pages {
		tab := b.Open(t, "https://open.test/", 1000)
		tab.Shows("GET open.test/ ")
		tab.Eval(fmt.Sprintf(`window.start = new BroadcastChannel("start"); start.onmessage = () => location = "https://%s"; 0`, page))
		tabs = append(tabs, tab)
	}
	tabs[0].Eval(`new BroadcastChannel("start").postMessage("")`)
	for i, tab := range tabs {
		tab.Shows("GET "+pages[i]+" ", "User: root@example.com")
	}
	signOutAt(l, b, "ci.test")
	if left := l.view().Sessions.All; len(left) > 0 {
		t.Errorf("the logout has left %d sessions", len(left))
	}
}

// signOutAt signs out in a new tab.
func signOutAt(l *lab, b *browser.Browser, host string) {
	tab := b.Open(l.t, "https://"+host+pathLogout, 1000)
	tab.Shows("This signs")
	tab.Activate("button")
	tab.Shows("You are signed out")
	tab.Close()
	l.publish()
}
