package sso

import (
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/size"
)

func TestLinkInABrowser(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a browser")
	l := newLab(t, testSite())
	b := browser.Start(t, l.address, browser.AnyCertificate)
	p := b.Open(t, "https://wiki.test/page", 1000)
	p.Shows("Sign in with a link")
	p.Picture("needs-link")
	link := l.link("alice@example.com", api.Viewer, "wiki.test")
	p.Go(link)
	p.Shows("Sign in as alice@example.com")
	p.Picture("link")
	p.Press("Tab", "Enter")
	p.Shows("GET wiki.test/ ", asAlice)
	p.Go("https://ci.test/builds")
	p.Shows("GET ci.test/builds ", asAlice)

	phone := b.Open(t, "https://wiki.test/vault", 360)
	phone.Call("Emulation.setEmulatedMedia", browser.Object{"features": []browser.Object{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	phone.Shows("You have no access")
	phone.Picture("forbidden")
	phone.Click("button")
	phone.Shows("You are signed out")
	phone.Picture("signed-out")
	phone.Go(link)
	phone.Shows("This link no longer works")
	phone.Picture("used-link")
	l.publish()

	// The first tab still has a form.
	p.Call("Page.bringToFront", nil, nil)
	p.Eval(`document.body.innerHTML = '<form method="post" action="/save"><input name="text" value="an hour of work"><button>Save</button></form>'`)
	p.Click("button")
	p.Shows("Sign in to send this")
	p.Picture("not-sent")
	other := b.Open(t, l.link("alice@example.com", api.Viewer, "ci.test"), 1000)
	other.Shows("Sign in as")
	other.Click("button")
	other.Shows(asAlice)
	p.Call("Page.bringToFront", nil, nil)
	p.Call("Page.reload", nil, nil)
	p.Shows("POST ci.test/save with 20 bytes", asAlice)
}

func TestProviderInABrowser(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts a browser")
	l, provider := newProviderLab(t, testSite())
	provider.QueueUser(&mockoidc.MockUser{Subject: "alice", Email: "alice@example.com"})
	p := browser.Start(t, l.address, browser.AnyCertificate).Open(t, "https://wiki.test/page?a=b", 1000)
	p.Shows("Your address is not verified")
	p.Picture("unverified")
	provider.expect("alice@example.com", "viewer")
	p.Click(".button")
	p.Shows("GET wiki.test/page?a=b ", asAlice)
	provider.set(func() { provider.disturb = outage })
	p.Go("https://ci.test/")
	p.Shows("GET ci.test/ ", asAlice)
	p.Go("https://ci.test" + pathLogout)
	p.Shows("This signs alice@example.com out of all hosts")
	p.Picture("logout")
	p.Click("button")
	p.Shows("You are signed out")
	p.Click(".button")
	p.Shows("The provider does not work")
	p.Picture("provider-down")
}
