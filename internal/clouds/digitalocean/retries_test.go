package digitalocean_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"devctl/internal/clouds/digitalocean"
)

// TestRetriesAndPages uses a cloud that answers each request with 503 at first.
func TestRetriesAndPages(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1)%2 == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, map[string]string{
			"/v2/droplets":                         `{"droplets":[{"id":1}],"links":{"pages":{"next":"/v2/droplets?page=2"}}}`,
			"/v2/droplets2":                        `{"droplets":[{"id":2}],"links":{}}`,
			"/object":                              "text",
			"/v2/reserved_ips/203.0.113.9/actions": `{"action":{"id":1}}`,
			"/metadata/v1/reserved_ip/ipv4/active": "false",
		}[r.URL.Path+r.FormValue("page")])
	}))
	defer s.Close()
	client := digitalocean.Client{API: s.URL, Token: "t0ken"}
	if got, err := client.Droplets(t.Context(), "tag"); err != nil || len(got) != 2 || got[1].ID != 2 {
		t.Errorf("droplets are %v, %v", got, err)
	}
	if err := client.Assign(t.Context(), "203.0.113.9", "1"); err != nil {
		t.Error(err)
	}
	if text, _, err := digitalocean.Read(t.Context(), s.URL+"/object"); text != "text" || err != nil {
		t.Errorf("the object is %q, %v", text, err)
	}
	if _, err := (digitalocean.Metadata{Base: s.URL}).PublicAddress(t.Context()); err != nil {
		t.Error(err)
	}
}
