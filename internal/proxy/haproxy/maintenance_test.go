package haproxy

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"devctl/api"
)

func TestMaintenanceMode(t *testing.T) {
	t.Parallel()
	site := func(service, host string) Site {
		return siteWith(t, service, host, "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, service) })
	}
	styled := site("blog", "blog.test")
	styled.Front.ErrorPage = "<h1>Back at 100%</h1>"
	f := Front{
		Sites:      []Site{site("shop", "shop.test"), styled, site("tenants", "*.w.test"), site("admin", "admin.w.test")},
		Challenges: Challenges{Thumbprint: "print", Tokens: "token"},
	}
	r := runFront(t, freePort(), freePort(), f)
	c := r.client()
	expect := func(c *http.Client, method, url, status, text string) {
		t.Helper()
		if got := answer(c, method, url, ""); !strings.HasPrefix(got, status+" ") || !strings.Contains(got, text) {
			t.Errorf("%s %s: got %q, want %s with %q", method, url, got, status, text)
		}
	}
	idle := r.oldClient()
	expect(idle, "GET", "https://shop.test/", "200", "shop")
	r.reloadAgain(t, f)

	hash := fmt.Sprintf("%x", sha256.Sum256([]byte("KEY")))
	page := api.MaintenancePage{KeyHash: hash}
	told := api.MaintenancePage{KeyHash: hash, Message: "Größe <b>&</b>  %[src]; ${secret:x}\nquit"}
	f.Maintenance = Maintenance{"shop.test": told, "blog.test": page, "*.w.test": page}
	r.change(t, f)
	expect(idle, "POST", "https://shop.test/order", "503", "")
	for _, when := range []string{"while it runs", "after a reload"} {
		t.Log(when)
		expect(c, "GET", "https://shop.test/", "503", "<p>Größe &lt;b&gt;&amp;&lt;/b&gt;  %[src]; ${secret:x} quit</p>")
		expect(c, "POST", "https://shop.test/order", "503", "temporarily unavailable")
		expect(c, "GET", "https://blog.test/", "503", styled.Front.ErrorPage)
		expect(c, "GET", "https://one.w.test/", "503", "Please try again")
		expect(c, "GET", "https://admin.w.test/", "200", "admin")
		expect(c, "GET", "http://shop.test"+ChallengePath+"token", "200", "token.print")
		expect(c, "GET", "https://shop.test"+ChallengePath+"token", "200", "token.print")

		team := withCookies(r.client())
		expect(team, "GET", "https://shop.test"+MaintenancePath+"?other", "503", "")
		expect(team, "GET", "https://shop.test"+MaintenancePath+"?"+hash, "503", "")
		expect(team, "GET", "https://shop.test"+MaintenancePath+"?KEY", "303", "/")
		expect(team, "POST", "https://shop.test/order", "200", "shop")
		if stats, err := AskSiteStats(t.Context(), r.socket); err != nil || stats.OwnErrors["shop"] != 0 {
			t.Errorf("the pages count as errors: %v, %v", stats.OwnErrors, err)
		}
		r.reloadAgain(t, f)
		c = r.client()
	}

	f.Maintenance = Maintenance{"blog.test": told}
	r.change(t, f)
	expect(c, "GET", "https://shop.test/", "200", "shop")
	expect(c, "GET", "https://blog.test/", "503", "Größe")
}
