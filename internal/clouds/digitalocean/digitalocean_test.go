package digitalocean_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/clouds/digitalocean"
)

func TestOpen(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/images/redis-1.tar.gz" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, strings.Repeat("layer ", 1<<20)) // more than Read accepts
	}))
	defer s.Close()
	resp, err := digitalocean.Open(t.Context(), s.URL+"/images/redis-1.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if n, err := io.Copy(io.Discard, resp.Body); n != 6<<20 || err != nil {
		t.Errorf("%d bytes came, error %v", n, err)
	}
	if _, err := digitalocean.Open(t.Context(), s.URL+"/none"); err == nil || err.Error() != "403 Forbidden" {
		t.Errorf("error = %v, want 403 Forbidden", err)
	}
	s.Close()
	if _, err := digitalocean.Open(t.Context(), s.URL+"/images/web-1.tar.gz?Signature=geheim"); err == nil || strings.Contains(err.Error(), "geheim") {
		t.Errorf("error = %v, want one without the URL", err)
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/registry/mains.env":
			_, _ = io.WriteString(w, "DEVCTL_MAINS=x\n")
		case "/forbidden":
			w.WriteHeader(http.StatusForbidden)
		case "/broken":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			http.NotFound(w, r)
		}
	}))
	defer s.Close()
	for path, want := range map[string]struct {
		text  string
		found bool
		err   string
	}{
		"/registry/mains.env": {"DEVCTL_MAINS=x\n", true, ""},
		"/none":               {"", false, ""},
		"/forbidden":          {"", false, ""},
		"/broken":             {"", false, ": 503 Service Unavailable"},
	} {
		text, found, err := digitalocean.Read(t.Context(), s.URL+path)
		if text != want.text || found != want.found || (err == nil) != (want.err == "") || err != nil && !strings.HasSuffix(err.Error(), want.err) {
			t.Errorf("%s = %q, %v, %v", path, text, found, err)
		}
	}
}

func TestAssign(t *testing.T) {
	t.Parallel()
	status, answer := http.StatusCreated, `{"action":{"id":1,"status":"in-progress"}}`
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got map[string]any
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
		if d := cmp.Diff(map[string]any{"type": "assign", "droplet_id": float64(412345678)}, got); d != "" {
			t.Errorf("order (-want +got):\n%s", d)
		}
		if r.Method != http.MethodPost || r.URL.Path != "/v2/reserved_ips/203.0.113.9/actions" || r.Header.Get("Authorization") != "Bearer t0ken" {
			t.Errorf("%s %s with %q", r.Method, r.URL.Path, r.Header.Get("Authorization"))
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answer)
	}))
	defer s.Close()
	client := digitalocean.Client{API: s.URL, Token: "t0ken"}
	if err := client.Assign(t.Context(), "203.0.113.9", "412345678"); err != nil {
		t.Error(err)
	}
	status, answer = http.StatusUnprocessableEntity, `{"id":"unprocessable_entity","message":"The reserved IP already has a pending event."}`
	for droplet, want := range map[string]string{
		"412345678": "422 Unprocessable Entity: The reserved IP already has a pending event.",
		"i-0123":    `strconv.ParseInt: parsing "i-0123": invalid syntax`,
	} {
		err := client.Assign(t.Context(), "203.0.113.9", droplet)
		if want = "assign the reserved IP 203.0.113.9 to droplet " + droplet + ": " + want; err == nil || err.Error() != want {
			t.Errorf("error = %v\nwant    %s", err, want)
		}
		if err != nil && strings.Contains(err.Error(), "t0ken") {
			t.Errorf("the error quotes the token: %v", err)
		}
	}
}

func TestDroplets(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch call := r.Method + " " + r.URL.Path; {
		case r.Header.Get("Authorization") != "Bearer t0ken":
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"id":"Unauthorized","message":"Unable to authenticate you"}`)
		case call == "GET /v2/droplets" && r.URL.Query().Get("tag_name") == "devctl-prod-main":
			_, _ = io.WriteString(w, `{"droplets":[{"id":412345678,"name":"devctl-prod-main-1","vpc_uuid":"5f0c"}],"links":{},"meta":{"total":1}}`)
		case call == "DELETE /v2/droplets/412345678":
			w.WriteHeader(http.StatusNoContent)
		case call == "GET /v2/droplets/autoscale":
			_, _ = io.WriteString(w, `{"autoscale_pools":[{"id":"0d3d","name":"devctl-prod-worker","droplet_template":{"vpc_uuid":"5f0c"}}],"meta":{"total":1}}`)
		case call == "DELETE /v2/droplets/autoscale/0d3d/dangerous" && r.Header.Get("X-Dangerous") == "true":
			w.WriteHeader(http.StatusAccepted)
		default:
			http.NotFound(w, r)
		}
	}))
	defer s.Close()
	client := digitalocean.Client{API: s.URL, Token: "t0ken"}
	got, err := client.Droplets(t.Context(), "devctl-prod-main")
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]digitalocean.Droplet{{ID: 412345678, Name: "devctl-prod-main-1", Network: "5f0c"}}, got); d != "" {
		t.Errorf("droplets (-want +got):\n%s", d)
	}
	for _, id := range []int64{412345678, 7} { // the second one is already gone
		if err := client.Remove(t.Context(), id); err != nil {
			t.Error(err)
		}
	}
	pools, err := client.Pools(t.Context())
	if err != nil || len(pools) != 1 || pools[0].Name != "devctl-prod-worker" || pools[0].Template.Network != "5f0c" {
		t.Fatalf("pools are %+v, %v", pools, err)
	}
	if err := client.RemovePool(t.Context(), pools[0].ID); err != nil {
		t.Error(err)
	}
	client.Token = "old"
	const want = "list the droplets: 401 Unauthorized: Unable to authenticate you"
	if _, err := client.Droplets(t.Context(), "x"); err == nil || err.Error() != want {
		t.Errorf("error = %v\nwant    %s", err, want)
	}
}
