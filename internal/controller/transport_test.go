package controller

import (
	"testing"

	"devctl/internal/controller/controllertest"
)

// TestLeaderMarksTLS starts with the step of a snapshot that was taken while a stack switched to TLS.
func TestLeaderMarksTLS(t *testing.T) {
	t.Parallel()
	term := controllertest.Lead(t)
	controllertest.PutJSON(t, term.Etcd, transportKey, transport{Begun: true, Step: "clients"})

	if err := markTLS(t.Context(), term); err != nil {
		t.Fatal(err)
	}
	const want = `{"begun":true,"step":""}`
	if got := controllertest.Get(t, term.Etcd, "/devctl/v1/transport"); got != want {
		t.Errorf("a controller of 0.7.0 reads %s, want %s", got, want)
	}
}
