package sso

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"
)

// recheck checks all sessions, and expects that one ends for each reason.
func (l *lab) recheck(reasons ...string) {
	l.t.Helper()
	ended, err := Recheck(l.t.Context(), l)
	l.must(err)
	l.publish()
	if problem := l.view().Sessions.Problem; problem != "" || len(ended) != len(reasons) {
		l.t.Fatalf("%v have ended, with the problem %q; want %q", ended, problem, reasons)
	}
	for i, one := range ended {
		if !strings.Contains(one.Reason, reasons[i]) {
			l.t.Errorf("%v has ended, want the reason %q", one, reasons[i])
		}
	}
}

func TestSecondBrowserWithDex(t *testing.T) {
	t.Parallel()
	l, p := newProviderLab(t, testSite())
	refreshes, removed := 0, false
	p.set(func() {
		routes := p.Server.Handler.(*http.ServeMux)
		routes.HandleFunc("/oidc/auth", p.Authorize)
		routes.HandleFunc("/oidc/keys", p.JWKS)
		p.disturb = func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.FormValue("grant_type") == "refresh_token" {
				refreshes++
			}
			w.Header().Set("Content-Type", "application/json")
			switch {
			case r.URL.Path == mockoidc.DiscoveryEndpoint:
				seen := httptest.NewRecorder()
				next.ServeHTTP(seen, r)
				layout := strings.NewReplacer(mockoidc.AuthorizationEndpoint, "/oidc/auth", mockoidc.JWKSEndpoint, "/oidc/keys")
				_, _ = layout.WriteString(w, seen.Body.String())
			case removed:
				w.WriteHeader(http.StatusInternalServerError)
				_, _ = io.WriteString(w, `{"error": "invalid_request"}`)
			default:
				next.ServeHTTP(w, r)
			}
		}
	})
	laptop := signInTwice(l, p)
	l.recheck()
	laptop.staying().get("https://ci.test/").want(200, "alice")
	p.set(func() {
		if refreshes != 1 {
			t.Errorf("the shared token was used %d times", refreshes)
		}
		removed = true
	})
	l.recheck("status 500", "status 500")
}

func TestSecondBrowserKeepsNoRevokedSession(t *testing.T) {
	t.Parallel()
	l, p := newProviderLab(t, testSite())
	laptop := signInTwice(l, p)
	l.recheck("the provider has refused the user")
	laptop.staying().get("https://ci.test/").want(303, "")
}

// signInTwice signs a user in with two browsers. It returns the first, whose token the provider no longer accepts.
func signInTwice(l *lab, p *provider) user {
	first := l.newUser()
	for _, u := range []user{first, l.newUser()} {
		p.set(func() { clear(p.SessionStore.Store) })
		p.expect("alice@example.com")
		u.get("https://ci.test/").want(200, "alice")
	}
	return first
}

// TestPrivateAccountOfAnOlderSession has a session from a release that did not read the claim hd.
func TestPrivateAccountOfAnOlderSession(t *testing.T) {
	t.Parallel()
	old := Session{Email: "alice@example.com"}
	for hd, ends := range map[string]bool{`"example.com"`: false, "null": true} {
		now := Provider{Issuer: google}.person(claims{"email": []byte(`"alice@example.com"`), "hd": []byte(hd)})
		if reason := (verdict{person: now}).whyEnds(old, time.Now()); (reason != "") != ends {
			t.Errorf("with hd %s, the reason to end is %q", hd, reason)
		}
	}
}
