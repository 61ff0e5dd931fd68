package controller

import (
	"context"
	"crypto/x509"
	"net/http"

	"devctl/api"
	"devctl/internal/console"
	"devctl/internal/kinds/web/login"
	"devctl/internal/proxy/signin"
)

// visitorKey is the key of a user's name in the context of a request that the console has admitted. A client cannot set it.
type visitorKey struct{}

// visitorOf returns the user who has sent a request through the console's host.
func visitorOf(r *http.Request) (name string, found bool) {
	name, found = r.Context().Value(visitorKey{}).(string)
	return name, found
}

// certificateOf returns the verified certificate of a request's sender. Visitors have none.
func certificateOf(r *http.Request) *x509.Certificate {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil
	}
	return r.TLS.VerifiedChains[0][0]
}

// consolePage serves the console to the workers' proxies. Its requests pass the same checks as those with a user's certificate.
func (c *controller) consolePage() http.Handler {
	return console.Handler(func(r *http.Request) (console.Session, http.Handler, error) {
		name, role, err := login.ConsoleUser(r.Context(), c.forKeepers(), r)
		plain(&name)
		return console.Session{Stack: c.self.Stack, User: name, Role: role, Logout: signin.LogoutPath}, c.apiFor(name), err
	})
}

// apiFor returns the API for the requests of a visitor.
func (c *controller) apiFor(visitor string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(context.WithValue(r.Context(), visitorKey{}, visitor))
		api.SetVersion(r.Header)
		r.Header.Set(api.CallerHeader, "console at "+r.Host)
		c.serveHTTP(w, r)
	})
}
