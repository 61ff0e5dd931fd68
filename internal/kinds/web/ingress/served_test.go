package ingress

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/acme"
	"devctl/test/size"
)

// notes checks the problems that do not change the verdict.
func (s *stack) notes(want string) {
	s.Helper()
	if got := notes(s.state()); !strings.Contains(fmt.Sprint(got), want) || want == "" && len(got) > 0 {
		s.Errorf("got the notes %q, want %q", got, want)
	}
}

func TestTrustedCertificateStays(t *testing.T) {
	size.Long(t, "it orders several certificates")
	t.Parallel()
	server, s := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
	s.useThrough(server, "staging")
	staging := maps.Clone(s.d.Settings)
	s.pass()
	s.startProxy("127.0.0.25")
	server.Resolve(t, "127.0.0.25")

	// The status names a certificate from staging, also after a switch that fails.
	trial := s.after(0)
	s.notes(wiki + " has no certificate that browsers trust yet: ")
	g := s.useThrough(server, "real")
	production := maps.Clone(s.d.Settings)
	g.answerWith(503, "", "")
	if s.after(0) != trial {
		t.Error("a failed order has replaced the certificate")
	}
	s.says("0/1 certificates", wiki+" has no certificate that browsers trust yet: ")

	// The user's certificate stays after its removal, until an order has worked.
	own := bought(t, 2048, 30*day, wiki)
	s.supply(own.Cert + own.Key)
	s.serve(wiki)
	if s.after(0) != own.Cert+own.Key {
		t.Error("the user's certificate is gone before its successor exists")
	}
	s.says("0/1 certificates", wiki+" still has its previous certificate, which expires on")
	g.refuse.Store(nil)
	first := s.after(time.Minute)
	s.says("1/1 certificates", "")
	s.notes("")

	// Staging does not replace it, and it returns from any other detour without an order.
	g.answerWith(429, "rateLimited", "86400")
	s.d.Settings = staging
	if s.after(0) != first {
		t.Error("a certificate from staging has replaced a trusted one")
	}
	s.notes(wiki + " still has its previous certificate")
	for name, leave := range map[string]func(){
		"the stack's CA":         func() { s.d.Settings = nil },
		"another issuer":         func() { s.use(server) },
		"the user's certificate": func() { s.supply(own.Cert + own.Key) },
	} {
		leave()
		if s.after(0) == first {
			t.Errorf("%s has not replaced the certificate", name)
		}
		s.serve(wiki)
		s.d.Settings = production
		if s.after(0) != first {
			t.Errorf("after %s, the certificate is gone", name)
		}
		s.says("1/1 certificates", "")
	}

	s.d.Settings = staging
	s.after(70 * day)
	s.says("0/1 certificates", "is a staging server")
	s.serve()
	s.after(30 * day)
	if s.secret(secretOf(wiki))+s.secret(spareOf(wiki)) != "" {
		t.Error("a former host keeps expired certificates")
	}
}

func TestMissingIntermediate(t *testing.T) {
	size.Long(t, "it orders a certificate")
	t.Parallel()
	server, old := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
	old.use(server)
	old.pass()
	old.startProxy("127.0.0.26")
	server.Resolve(t, "127.0.0.26")
	fullchain := old.after(0)
	leaf, _ := pem.Decode([]byte(fullchain))
	alone := string(pem.EncodeToMemory(leaf)) + fullchain[strings.Index(fullchain, "-----BEGIN EC"):]

	const warning = "clients cannot verify your certificate of " + wiki
	s := newStack(t, wiki)
	s.supply(fullchain)
	s.says("your own certificate", "")
	s.supply(alone + server.CA)
	s.says("your own certificate", warning)
	s.supply(alone)
	s.says("your own certificate", warning)
	if _, found := warnings(s.state()).Find(wiki, api.CodeHTTPSIncomplete); !found {
		t.Error("commands do not find the warning")
	}
	s.d.Endpoint.TrustedProxies = []string{"192.0.2.0/24"}
	s.says("your own certificate", "")

	origin := &x509.Certificate{}
	origin.Issuer.OrganizationalUnit = []string{"CloudFlare Origin SSL Certificate Authority"}
	if !IsOriginCertificate(origin) {
		t.Error("Cloudflare's origin certificate is not recognized")
	}
}
