package haproxy

import (
	"net/http"
	"strings"
	"testing"

	"devctl/api"
)

func TestRedirectsAndErrorPages(t *testing.T) {
	t.Parallel()
	stopped := func(name, page string) Site {
		return Site{Host: name + ".test", Port: 80, Service: name, Front: api.Front{ErrorPage: page}}
	}
	busy := siteWith(t, "busy", "busy.test", "", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "mine", http.StatusServiceUnavailable) })
	large := strings.Repeat("100% ü\n", 4<<10)
	client, _ := startFront(t, 17390, 17391, Front{Challenges: Challenges{Thumbprint: "print", Tokens: "token"}, Sites: []Site{
		stopped("plain", ""), stopped("own", large), busy,
		{Host: "www.own.test", Redirect: "own.test", Service: "own"},
	}})
	for url, want := range map[string]string{
		"https://plain.test":         "503 " + defaultErrorPage,
		"https://own.test":           "503 " + large,
		"https://busy.test":          "503 mine\n",
		"https://www.own.test/a?b=c": "308 https://own.test/a?b=c",
		"http://www.own.test/a":      "308 https://own.test/a",

		"http://www.own.test/.well-known/acme-challenge/token": "200 token.print",
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if got := answer(client, method, url, ""); got != want {
				t.Errorf("%s %s: got %.80q, want %.80q", method, url, got, want)
			}
		}
	}
}
