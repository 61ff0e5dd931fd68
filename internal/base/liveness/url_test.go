package liveness

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestFetch(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/host":
			fmt.Fprint(w, r.Host)
		case "/visitor":
			fmt.Fprint(w, r.Header.Get("X-Forwarded-Proto"), " ", r.Host)
		case "/ok":
			fmt.Fprint(w, "OK")
		case "/away":
			http.Redirect(w, r, "/ok?token=1", http.StatusFound)
		default:
			http.Error(w, "OK", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	for _, tc := range []struct{ host, path, expect, want string }{
		{"", "/ok", "", ""},
		{"", "/host", "127.0.0.1", ""},
		{"", "/ok", "OK", ""},
		{"", "/ok", "O", `the answer is "OK", expected "O"`},
		{"", "/broken", "", "GET /broken with Host 127.0.0.1: 503 Service Unavailable"},
		{"", "/broken", "OK\n", ""}, // the status does not count
		{"", "/away", "", `302 Found to "/ok"`},
		{"", "/visitor", " 127.0.0.1", ""},
		{"a.test", "/visitor", "https a.test", ""},
		{"*.a.test", "/visitor", "https www.a.test", ""},
		{"a.test", "/broken", "", "GET /broken with Host a.test: 503"},
	} {
		err := Page{URL: server.URL + tc.path, Host: tc.host, Expect: tc.expect}.Fetch(t.Context())
		if got := fmt.Sprint(err); (err == nil) != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s, expecting %q: %v, want %q", tc.path, tc.expect, err, tc.want)
		}
	}
}
