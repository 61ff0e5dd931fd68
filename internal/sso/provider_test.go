package sso

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"devctl/api"
)

func TestProvider(t *testing.T) {
	t.Parallel()
	site := testSite()
	site.Guards[0].Auth = api.Auth{Emails: []string{"bob@example.org"}, Groups: []string{"zz"}}
	l, p := newProviderLab(t, site)
	alice := l.newUser()
	p.expect("Alice@Example.com", "admin", `a,b "ü" <\`)
	const headers = "X-Forwarded-Email: alice@example.com\nX-Forwarded-Groups: a%2Cb %22%C3%BC%22 %3C%5C,admin\nX-Forwarded-User: alice@example.com\n"
	alice.get("https://wiki.test/page?a=b").want(200, "GET wiki.test/page?a=b with 0 bytes\n"+headers)
	alice.get("https://wiki.test/vault").is("GET wiki.test/vault with 0 bytes\n" + headers)
	alice.get("https://ci.test/").want(403, "alice@example.com may not use")
	alice.get("https://open.test/").is("GET open.test/ with 0 bytes\n")

	p.expect("bob@example.org")
	l.newUser().get("https://ci.test/").want(200, "X-Forwarded-User: bob@example.org")
	many := []string{"zz"}
	for i := range 500 {
		many = append(many, fmt.Sprint("department-", i))
	}
	p.expect("carol@example.net", many...)
	l.newUser().get("https://ci.test/").want(200, ",zz\n")

	before := len(l.view().Sessions.All)
	for _, email := range []string{"eve@example.com.test", "eve@sub.example.com", "eve@badexample.com", "example.com@other.test", "<b>@other.test"} {
		p.expect(email)
		l.newUser().get("https://wiki.test/").want(403, strings.NewReplacer("<", "&lt;", ">", "&gt;").Replace(email)+" may not use wiki.test")
	}
	p.QueueUser(&mockoidc.MockUser{Subject: "eve", Email: "alice@example.com"})
	l.newUser().get("https://wiki.test/").want(403, "Your address is not verified")
	l.wantLog(`user=eve@badexample.com reason="no rule admits`)
	l.wantLog(`user=alice@example.com reason="the address is not verified`)
	if now := len(l.view().Sessions.All); now != before {
		t.Errorf("refused users have %d sessions", now-before)
	}
}

func TestOnlyPagesGoToTheProvider(t *testing.T) {
	t.Parallel()
	l, _ := newProviderLab(t, testSite())
	u := l.newUser()
	for _, mode := range []string{"no-cors", "cors", "same-origin"} {
		u.get("https://ci.test/favicon.ico", "Sec-Fetch-Mode: "+mode).want(401, "Sign in first")
	}
	u.get("https://ci.test/", "Sec-Fetch-Mode: navigate").want(200, "X-Forwarded-User: jane.doe@example.com")
	u.get("https://wiki.test/plan.png", "Sec-Fetch-Mode: no-cors").want(200, "X-Forwarded-User: jane.doe@example.com")
}

func TestScriptsGetNoRedirect(t *testing.T) {
	t.Parallel()
	withProvider, _ := newProviderLab(t, testSite())
	for _, l := range []*lab{withProvider, newLab(t, testSite())} {
		u := l.newUser().withHTTP1().staying()
		for _, page := range []string{"https://ci.test/api", "https://wiki.test/api"} {
			u.get(page, "Sec-Fetch-Mode: cors", "Accept: text/html").want(401, "Sign in first")
			u.get(page, "Sec-Fetch-Mode: same-origin").want(401, "Sign in first")
			u.get(page, "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==").want(401, "Sign in first")
			u.get(page, "Sec-Fetch-Mode: same-origin", "Accept: text/html").want(303, "")
		}
	}
}

// TestTabsThatStartTogether lets each tab set its cookies without those of the others, and return before any is signed in.
func TestTabsThatStartTogether(t *testing.T) {
	t.Parallel()
	l, _ := newProviderLab(t, testSite())
	home := &url.URL{Scheme: "https", Host: "open.test"}
	var callbacks []string
	var cookies []*http.Cookie
	for _, page := range []string{"https://wiki.test/1", "https://ci.test/2", "https://wiki.test/3"} {
		tab := l.newUser()
		callbacks = append(callbacks, tab.next(tab.next(tab.next(page))))
		cookies = append(cookies, tab.Jar.Cookies(home)...)
	}
	for _, cookie := range cookies {
		cookie.Path = "/"
	}

	for i, callback := range callbacks {
		tab := l.newUser()
		tab.Jar.SetCookies(home, cookies)
		tab.get(callback).want(200, fmt.Sprintf(".test/%d with 0 bytes", i+1))
	}
	if all := l.view().Sessions.All; len(all) != 1 {
		t.Errorf("one browser has %d sessions, and a logout would end one", len(all))
	}
}

func TestPrompt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		issuer  string
		listed  []string
		attempt attempt
		want    string
	}{
		{issuer: "https://id.test"},
		{issuer: "https://id.test", attempt: attempt{Choose: true}, want: "login"},
		{issuer: "https://id.test", listed: []string{"select_account"}, attempt: attempt{Choose: true}, want: "select_account"},
		{issuer: microsoft + "tenant/v2.0", attempt: attempt{Choose: true}, want: "select_account"},
		{issuer: google, want: "consent"},
		{issuer: google, attempt: attempt{Choose: true}, want: "select_account consent"},
	} {
		if got := (client{Provider: Provider{Issuer: c.issuer}, prompts: c.listed}).prompt(c.attempt); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAnswerIsForOneLogin(t *testing.T) {
	t.Parallel()
	l, p := newProviderLab(t, testSite())
	// callback returns where the provider sends a user whose request to it was changed.
	callback := func(u user, change func(url.Values)) string {
		at, err := url.Parse(u.next(u.next("https://ci.test/")))
		l.must(err)
		query := at.Query()
		if query.Get("code_challenge_method") != "S256" || query.Get("redirect_uri") != "https://open.test/.devctl/callback" {
			t.Errorf("the provider gets %v", query)
		}
		change(query)
		at.RawQuery = query.Encode()
		return u.next(at.String())
	}
	u, other := l.newUser(), l.newUser()
	u.get(callback(u, func(q url.Values) { q.Set("nonce", "other") })).want(502, "The provider does not work")
	u.get(callback(u, func(q url.Values) { q.Set("code_challenge", "other") })).want(502, "The provider does not work")
	u.get(callback(u, func(q url.Values) { q.Set("state", "other") })).want(400, "The login was interrupted")
	good := callback(u, func(url.Values) {})
	other.get(good).want(400, "The login was interrupted")
	callback(other, func(url.Values) {})
	other.get(good).want(400, "The login was interrupted")
	u.get(good+"&error=access_denied").want(403, "access_denied")
	l.set(func() { l.ahead = loginTime })
	u.get(good).want(400, "The login was interrupted")
	if all := l.view().Sessions.All; len(all) > 0 {
		t.Errorf("there are sessions: %v", all)
	}
	l.set(func() { l.ahead = 0 })
	u.get(good).want(200, "X-Forwarded-User: jane.doe@example.com")
	p.set(func() { p.disturb = outage })
	other.get("https://ci.test/").want(502, "The provider does not work")
}

func outage(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	http.Error(w, "<html>\n"+strings.Repeat("down ", 1000), http.StatusBadGateway)
}

// blocking answers for one endpoint of the provider, as a firewall or a gateway in front of it does.
func blocking(path string, status int, contentType, body string) func(*lab, *provider, *mockoidc.MockUser) {
	return func(_ *lab, p *provider, _ *mockoidc.MockUser) {
		p.disturb = func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != path {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", contentType)
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}
	}
}

// withoutRefreshTokens removes them from the provider's answers.
func withoutRefreshTokens(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if r.URL.Path != mockoidc.TokenEndpoint {
		next.ServeHTTP(w, r)
		return
	}
	seen, fields := httptest.NewRecorder(), map[string]json.RawMessage{}
	next.ServeHTTP(seen, r)
	_ = json.Unmarshal(seen.Body.Bytes(), &fields)
	delete(fields, "refresh_token")
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(seen.Code)
	_ = json.NewEncoder(w).Encode(fields)
}

func TestRecheck(t *testing.T) {
	t.Parallel()
	revoke := func(_ *lab, p *provider, _ *mockoidc.MockUser) { clear(p.SessionStore.Store) }
	const token, userInfo = mockoidc.TokenEndpoint, mockoidc.UserinfoEndpoint
	const html, blocked = "text/html", "<html>Your request was blocked.</html>"
	for _, c := range []struct {
		name      string
		noRefresh bool
		change    func(*lab, *provider, *mockoidc.MockUser)
		ends      bool
		problem   string
	}{
		{name: "revoked", change: revoke, ends: true},
		{name: "revoked, without refresh tokens", noRefresh: true, change: blocking(userInfo, 401, "application/json", `{"error": "invalid_token"}`), ends: true},
		{name: "left a group", change: func(_ *lab, _ *provider, u *mockoidc.MockUser) { u.Groups = nil }, ends: true},
		{name: "left a group, without refresh tokens", noRefresh: true, change: func(_ *lab, _ *provider, u *mockoidc.MockUser) { u.Groups = nil }, ends: true},
		{name: "another address", change: func(_ *lab, _ *provider, u *mockoidc.MockUser) { u.Email = "a@example.org" }, ends: true},
		{name: "outage", change: func(_ *lab, p *provider, _ *mockoidc.MockUser) { p.disturb = outage }, problem: "502 Bad Gateway"},
		{name: "firewall", change: blocking(token, 403, html, blocked), problem: "status 403"},
		{name: "gateway", change: blocking(token, 401, "application/json", `{"error": "Unauthorized"}`), problem: "status 401"},
		{name: "busy", change: blocking(token, 400, "application/json", `{"error": "temporarily_unavailable"}`), problem: "temporarily"},
		{name: "blocked user", change: blocking(token, 403, "application/json", `{"error": "access_denied"}`), ends: true},
		{name: "firewall, without refresh tokens", noRefresh: true, change: blocking(userInfo, 403, html, blocked), problem: "403 Forbidden"},
		{name: "outage, without refresh tokens", noRefresh: true, change: blocking(userInfo, 503, html, blocked), problem: "503"},
		{name: "maintenance, without refresh tokens", noRefresh: true, change: blocking(userInfo, 200, html, blocked), problem: "about a user"},
		{name: "wrong client secret", change: func(_ *lab, p *provider, _ *mockoidc.MockUser) { p.ClientSecret = "new" }, problem: "invalid_client"},
		{name: "long outage", ends: true, problem: "502 Bad Gateway", change: func(l *lab, p *provider, _ *mockoidc.MockUser) {
			p.disturb = outage
			l.set(func() { l.ahead += Patience + time.Second })
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l, p := newProviderLab(t, testSite())
			if c.noRefresh {
				p.set(func() { p.disturb = withoutRefreshTokens })
			}
			alice, account := l.newUser(), p.expect("alice@example.com", "admin")
			alice.get("https://ci.test/").want(200, "alice")
			check := func(ends bool, problem string) {
				t.Helper()
				ended, err := Recheck(t.Context(), l)
				l.must(err)
				l.publish()
				v := l.view()
				if got := v.Sessions.Problem; !strings.Contains(got, problem) || (got == "") != (problem == "") || len(got) > 400 || strings.Contains(got, v.Provider.ClientSecret) {
					t.Errorf("the problem is %q, want %q", got, problem)
				}
				if status := alice.staying().get("https://ci.test/").StatusCode; (status != 200) != ends || (len(ended) > 0) != ends {
					t.Errorf("alice gets %d, and %d sessions have ended; want an end: %v", status, len(ended), ends)
				}
			}
			l.set(func() { l.ahead = 2 * Patience }) // a check that works starts the time again
			check(false, "")
			p.set(func() { c.change(l, p, account) })
			check(c.ends, c.problem)
		})
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	l, _ := newProviderLab(t, testSite())
	issuer := l.view().Provider.Issuer
	for url, want := range map[string]string{issuer: "<nil>", issuer + "/": "did not match", issuer + "/x": "404 Not Found", l.app.URL: "reach the login provider " + l.app.URL} {
		if got := fmt.Sprint(Provider{Issuer: url}.Check(t.Context())); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
