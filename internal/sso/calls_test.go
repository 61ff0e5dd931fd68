package sso

import (
	"fmt"
	"slices"
	"testing"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/size"
)

// shopSite has its home in another domain than the shop.
func shopSite(callers ...string) Site {
	return Site{Host: "ci.test", Guards: []Guard{
		{Service: "ci", Hosts: []string{"ci.test"}},
		{Service: "shop", Hosts: []string{"admin.shop.test", "api.shop.test", "shop.other.test"}},
		{Service: "stock", Hosts: []string{"stock.shop.test"}, Auth: api.Auth{Callers: callers}},
	}}
}

func TestCallees(t *testing.T) {
	t.Parallel()
	for from, want := range map[string][]string{
		"admin.shop.test": {"api.shop.test", "stock.shop.test"},
		"stock.shop.test": nil, "shop.other.test": nil, "ci.test": nil, "unknown.shop.test": nil,
	} {
		if got := shopSite("shop", "ci").callees(from); !slices.Equal(got, want) {
			t.Errorf("%s may call %v, want %v", from, got, want)
		}
	}
	if rules, files := testSite().callRules(); rules != "" || files != nil {
		t.Errorf("a site without callers has the rules\n%s", rules)
	}
}

func TestOnlyCallersMayCall(t *testing.T) {
	t.Parallel()
	l := newLab(t, shopSite())
	for _, c := range []struct {
		method, origin, to string
		status             int
		allowed            bool
	}{
		{"OPTIONS", "https://admin.shop.test", "api.shop.test", 204, true},
		{"GET", "https://admin.shop.test", "api.shop.test", 401, true},
		{"OPTIONS", "http://admin.shop.test", "api.shop.test", 401, false},
		{"OPTIONS", "https://stock.shop.test", "api.shop.test", 401, false},
		{"OPTIONS", "https://admin.shop.test", "stock.shop.test", 401, false},
		{"OPTIONS", "null", "api.shop.test", 401, false},
	} {
		got := l.newUser().do(c.method, "https://"+c.to+"/x", "", "Origin: "+c.origin, "Access-Control-Request-Method: PUT")
		if got.StatusCode != c.status || (got.Header.Get("Access-Control-Allow-Origin") == c.origin) != c.allowed {
			t.Errorf("%+v: got %d with %v", c, got.StatusCode, got.Header)
		}
	}
	l.newUser().get("https://admin.shop.test"+pathCallees).want(401, "Sign in first")
	l.newUser().get("https://api.shop.test"+pathJoin+"?from=admin.shop.test").want(404, "")
	alice := l.signedIn("alice@example.com", api.Viewer)
	alice.get("https://admin.shop.test/").want(200, asAlice)
	alice.get("https://admin.shop.test"+pathLogin+"?host=stock.shop.test").want(404, "")
	alice.get("https://api.shop.test"+pathJoin+"?from=other.test").want(404, "")
}

func TestPageCallsAnotherHost(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a browser")
	l := newLab(t, shopSite())
	b := browser.Start(t, l.address, browser.AnyCertificate)
	p := b.Open(t, l.link("alice@example.com", api.Viewer, "admin.shop.test"), 1000)
	call := func(host string, want ...string) {
		t.Helper()
		p.Eval(fmt.Sprintf(`document.body.innerText = ""
			fetch("https://%s/x", {method: "PUT", body: "{}", credentials: "include", headers: {"Content-Type": "application/json"}})
				.then(answer => answer.text(), String).then(text => document.body.innerText = text)`, host))
		p.Shows(want...)
	}
	deploy := func(site Site) {
		l.set(func() { l.site = site })
		l.startProxy()
	}
	p.Shows("Sign in as")
	p.Click("button")
	p.Shows("GET admin.shop.test/ with 0 bytes\n" + asAlice)
	call("api.shop.test", "PUT api.shop.test/x with 2 bytes", "User: alice")

	deploy(shopSite("shop")) // the session is older than this callee
	p.Go("https://admin.shop.test/orders#7")
	p.Shows("GET admin.shop.test/orders ")
	p.Until(`location.hash == "#7"`)
	call("stock.shop.test", "PUT stock.shop.test/x with 2 bytes", "User: alice")

	limited := shopSite("shop")
	limited.Guards[2].Auth.Groups = []string{"viewer"}
	deploy(limited) // the pass does not meet this rule
	call("stock.shop.test", "PUT stock.shop.test/x with 2 bytes", "User: alice")

	for _, h := range l.handlers {
		h.Close()
	}
	deploy(shopSite())
	p.Go("https://admin.shop.test/alone")
	p.Shows("GET admin.shop.test/alone ")
	call("api.shop.test", "PUT api.shop.test/x with 2 bytes", "User: alice")
}
