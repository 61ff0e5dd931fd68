package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/stacks"
)

// TestPublicClients builds clients as other modules do, and calls a server that requires their certificate.
func TestPublicClients(t *testing.T) {
	t.Parallel()
	ca, err := pki.NewAuthority("shop", time.Now())
	check(t, err)
	controller, err := ca.Issue(pki.Profile{CommonName: "main-1", Addresses: []string{api.ControllerName}, Server: true}, time.Now())
	check(t, err)
	user, err := ca.Issue(pki.Profile{CommonName: "alice", Client: true}, time.Now())
	check(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		api.SetVersion(w.Header())
		fmt.Fprint(w, `{"stack": "shop"}`)
	}))
	server.TLS, err = pki.ServerTLS(ca.Cert, controller)
	check(t, err)
	server.StartTLS()
	defer server.Close()
	controllers := []string{server.Listener.Addr().String()}

	text, err := json.Marshal(api.AccessFile{Stack: "shop", Controllers: controllers, CACert: ca.Cert, Cert: user.Cert, Key: user.Key})
	check(t, err)
	file, err := api.ParseAccess("alice.json", text)
	check(t, err)
	outputs := &stacks.Outputs{Controllers: controllers, CACert: ca.Cert, AdminCert: user.Cert, AdminKey: user.Key}
	for from, build := range map[string]func() (*api.Client, error){"an access file": file.Client, "outputs": outputs.Client} {
		client, err := build()
		check(t, err)
		if status, err := client.Status(t.Context()); err != nil || status.Stack != "shop" {
			t.Errorf("client from %s: stack %q, %v", from, status.Stack, err)
		}
		client.Close()
	}
	file.CACert = ""
	if _, err := file.Client(); err == nil {
		t.Error("a file without an authority gave a client")
	}
}
