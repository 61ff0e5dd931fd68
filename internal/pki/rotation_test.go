package pki_test

import (
	"errors"
	"testing"
	"time"

	"devctl/internal/pki"
)

// TestRotation takes a stack through two rotations. Machines must work with those of the phase before, and refuse the old
// authority at the end.
func TestRotation(t *testing.T) {
	t.Parallel()
	all := []pki.Authorities{{Pair: authority(t, "prod")}}
	first := pki.Bundle(all[0].Cert)
	if first.Rotated() || first.Phase() != pki.Single || first.Origin() != first.Fingerprint() {
		t.Errorf("a new authority: rotated %v, phase %d, origin %s", first.Rotated(), first.Phase(), first.Origin())
	}
	seen := map[string]bool{first.Fingerprint(): true}
	for i, want := range []pki.Phase{pki.Added, pki.Switched, pki.Single, pki.Added, pki.Switched, pki.Single} {
		before := all[i]
		next, err := before.Advance(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, next)
		b := pki.Bundle(next.Cert)
		if b.Phase() != want || !b.Rotated() || b.Origin() != first.Origin() || seen[b.Fingerprint()] {
			t.Errorf("step %d: phase %d, rotated %v, origin %s, fingerprint %s", i+1, b.Phase(), b.Rotated(), b.Origin(), b.Fingerprint())
		}
		seen[b.Fingerprint()] = true
		if err := errors.Join(connect(t, before.Pair, next.Pair), connect(t, next.Pair, before.Pair)); err != nil {
			t.Errorf("step %d does not work with the previous one: %v", i+1, err)
		}
		if want == pki.Single && connect(t, next.Pair, all[i-1].Pair) == nil { // this client trusts both
			t.Errorf("step %d still accepts the old authority", i+1)
		}
	}
}

// connect connects a client to a server. Each has a certificate from its authorities, and trusts them.
func connect(t *testing.T, server, client pki.Pair) error {
	t.Helper()
	profile := pki.Profile{CommonName: "node", Addresses: []string{"node"}, Server: true, Client: true}
	serverPair, err1 := server.Issue(profile, time.Now())
	clientPair, err2 := client.Issue(profile, time.Now())
	serverTLS, err3 := pki.ServerTLS(server.Cert, serverPair)
	clientTLS, err4 := pki.ClientTLS(client.Cert, clientPair)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	clientTLS.ServerName = "node"
	insist(clientTLS)
	return errors.Join(handshake(t, serverTLS, clientTLS))
}
