package sso

import (
	"crypto/rand"
	_ "embed"
	"fmt"
	"html/template"
	"net/http"
	"sync"
)

//go:embed page.html
var pageText string

var pageTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("page").Parse(pageText)) })

// page is what the login shows to a user.
type page struct {
	status  int
	Title   string
	Text    string
	Command string
	Button  button
}

// button opens a URL, or sends a form to it.
type button struct {
	Label, URL   string
	Post, NewTab bool
}

func (v visit) show(p page) {
	nonce := rand.Text()
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.Header().Set("Content-Security-Policy", "default-src 'none'; img-src data:; style-src 'nonce-"+nonce+"'; base-uri 'none'; frame-ancestors 'none'")
	v.w.WriteHeader(p.status)
	_ = pageTemplate().Execute(v.w, struct { // it only fails if the browser is gone
		page
		Host, Nonce string
	}{p, v.r.Host, nonce})
}

var (
	notFound    = page{status: http.StatusNotFound, Title: "Page not found", Text: "This host has no such page."}
	unavailable = page{status: http.StatusServiceUnavailable, Title: "The login is not available",
		Text: "Reload this page in a moment. If that does not help, an admin can see why with:", Command: "devctl status"}
	usedLink = page{status: http.StatusGone, Title: "This link no longer works",
		Text: "A link works once, and for one hour. Ask an admin for a new one:", Command: "devctl access link NAME"}
	signOut = button{Label: "Sign out", URL: pathLogout, Post: true}
)

func tryAgain(to place) button { return button{Label: "Try again", URL: to.url()} }

func signInAgain(url string) button { return button{Label: "Sign in again", URL: url} }

func needsLink(to place) page {
	return page{status: http.StatusUnauthorized, Title: "Sign in with a link", Command: "devctl access link NAME", Button: tryAgain(to),
		Text: to.Host + " needs a login. Open your one-time link in this browser. An admin creates it with:"}
}

func confirmLink(link Link) page {
	return page{status: http.StatusOK, Title: "Sign in as " + link.Access.Name, Button: button{Label: "Sign in", Post: true},
		Text: "This signs in this browser, and leads to " + link.Host + ". The link works once."}
}

func needsLogin(to place) page {
	return page{status: http.StatusUnauthorized, Title: "Sign in first", Text: "You are not signed in.", Button: button{Label: "Sign in", URL: to.url()}}
}

func notSent(host string) page {
	return page{status: http.StatusUnauthorized, Title: "Sign in to send this", Button: button{Label: "Sign in", URL: place{host, "/"}.url(), NewTab: true},
		Text: "You are not signed in, so nothing was sent. Keep this tab open while you sign in. Then reload this tab to send your data."}
}

func interrupted(to place) page {
	return page{status: http.StatusBadRequest, Title: "The login was interrupted", Button: tryAgain(to),
		Text: "It took too long, started in another browser, or this browser blocks cookies."}
}

func declined(reason, again string) page {
	return page{status: http.StatusForbidden, Title: "The provider did not sign you in", Button: signInAgain(again),
		Text: fmt.Sprintf("Its reason is %.40q.", reason)}
}

func unverified(again string) page {
	return page{status: http.StatusForbidden, Title: "Your address is not verified", Button: signInAgain(again),
		Text:    "Verify the email address of your account at the provider. If that does not help, an admin can see why with:",
		Command: "devctl logs devctl-controller"}
}

func providerDown(to place) page {
	return page{status: http.StatusBadGateway, Title: "The provider does not work", Command: "devctl logs devctl-controller", Button: tryAgain(to),
		Text: "The login provider does not respond, or has refused this login. An admin can see why with:"}
}

func stranger(p Person, host, again string) page {
	return page{status: http.StatusForbidden, Title: "You have no access", Button: signInAgain(again),
		Text: p.Name + " may not use " + host + ". Ask an admin for access, or sign in with another account."}
}

func forbidden(p Person, host string) page {
	return page{status: http.StatusForbidden, Title: "You have no access", Button: signOut,
		Text: p.Name + " may not use this page of " + host + ". Ask an admin for access, or sign in as another user."}
}

func confirmLogout(p Person) page {
	return page{status: http.StatusOK, Title: "Sign out", Text: "This signs " + p.Name + " out of all hosts, in this browser.", Button: signOut}
}

func signedOut(again string) page {
	return page{status: http.StatusOK, Title: "You are signed out", Text: "Your session in this browser has ended.", Button: signInAgain(again)}
}
