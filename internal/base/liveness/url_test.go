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
		case "/ok":
			fmt.Fprint(w, "OK")
		case "/away":
			http.Redirect(w, r, "/ok", http.StatusFound)
		default:
			http.Error(w, "OK", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	for _, tc := range []struct{ path, expect, want string }{
		{"/ok", "", ""},
		{"/host", "127.0.0.1", ""},
		{"/ok", "OK", ""},
		{"/ok", "O", `the answer is "OK", expected "O"`},
		{"/broken", "", "503 Service Unavailable"},
		{"/broken", "OK\n", ""}, // the status does not count
		{"/away", "", "302 Found"},
	} {
		err := Fetch(t.Context(), server.URL+tc.path, tc.expect)
		if got := fmt.Sprint(err); (err == nil) != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s, expecting %q: %v, want %q", tc.path, tc.expect, err, tc.want)
		}
	}
}
