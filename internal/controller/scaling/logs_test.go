package scaling

import (
	"crypto/tls"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/controller/store"
	"devctl/internal/pki"
	"devctl/test/program"
)

func TestRemovalWaitsForLogs(t *testing.T) {
	t.Parallel()
	address := program.Loopback() + ".1"
	ca, _ := pki.NewAuthority("test", time.Now())
	pair, _ := ca.Issue(pki.Profile{CommonName: "test", Addresses: []string{address}, Server: true, Client: true}, time.Now())
	serverTLS, _ := pki.ServerTLS(ca.Cert, pair)
	clientTLS, _ := pki.ClientTLS(ca.Cert, pair)

	var response atomic.Int32
	agent := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(response.Load()))
	})}
	listener, err := tls.Listen("tcp", nodecall.AgentAt(address), serverTLS)
	if err != nil {
		t.Fatal(err)
	}
	go agent.Serve(listener)
	defer agent.Close()

	h := API{Store: &store.Store{TLS: clientTLS}}
	for name, c := range map[string]struct {
		logs                      *api.LogShipping
		response                  int32
		scalerWaits, commandWaits bool
	}{
		"no log shipping": {response: http.StatusConflict},
		"all is sent":     {logs: &api.LogShipping{}, response: http.StatusNoContent},
		"a short outage": {logs: &api.LogShipping{Problem: "503", Backlog: time.Minute}, response: http.StatusConflict,
			scalerWaits: true, commandWaits: true},
		"a long outage": {logs: &api.LogShipping{Problem: "503", Backlog: time.Hour}, response: http.StatusConflict,
			scalerWaits: true},
	} {
		response.Store(c.response)
		n := api.NodeRecord{Address: address, ID: "machine", Logs: c.logs}
		if got := hasUnsentLogs(t.Context(), h.Store, n); got != c.scalerWaits {
			t.Errorf("%s: the autoscaler waits: %v", name, got)
		}
		if got := h.awaitsLogs(t.Context(), []api.NodeRecord{n}, n.ID); got != c.commandWaits {
			t.Errorf("%s: a command waits: %v", name, got)
		}
	}
}
