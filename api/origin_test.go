package api

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"
)

// TestOriginsAndOlderControllers checks that controllers that do not know origins still get the services.
func TestOriginsAndOlderControllers(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	c := NewClient([]string{ca.serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte(`"origin"`)) {
			http.Error(w, `{"error": "cannot read the request: json: unknown field \"origin\""}`, http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"changed": %t}`, bytes.Contains(body, []byte("db:1")))
	})}, ca.client)
	defer c.Close()
	d := Deployment{Services: []Service{{Image: "db:1", Origin: &Origin{Sources: "1"}}}}
	if field := c.UnknownField(t.Context(), d); field != "" {
		t.Errorf("%q would stop an upgrade", field)
	}
	if got, err := c.Deploy(t.Context(), DeployRequest{Deployment: d}); err != nil || !got.Changed {
		t.Errorf("an admin gets %+v, %v", got, err)
	}
	if got, err := c.DeployServices(t.Context(), ServicesRequest{Services: d.Services}); err != nil || !got.Changed {
		t.Errorf("an operator gets %+v, %v", got, err)
	}
	if d.Services[0].Origin == nil {
		t.Error("the caller has lost its origin")
	}
}
