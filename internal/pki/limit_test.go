package pki

import (
	"crypto/x509"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"devctl/test/program"
)

// TestLimited asks Go and OpenSSL which servers they accept with a limited authority.
func TestLimited(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := NewAuthority("dev", time.Now())
	check(err)
	limited, err := ca.Limited([]string{"shop.test"}, []netip.Addr{netip.MustParseAddr("198.18.0.10")}, time.Now())
	check(err)
	file, roots := filepath.Join(t.TempDir(), "ca.pem"), x509.NewCertPool()
	check(os.WriteFile(file, []byte(limited), 0o600))
	roots.AppendCertsFromPEM([]byte(limited))
	for name, want := range map[string]bool{
		"shop.test": true, "pr1.shop.test": true, "198.18.0.10": true,
		"myshop.test": false, "example.com": false, "192.0.2.1": false, "::1": false,
	} {
		server, err := ca.Issue(Profile{CommonName: "server", Addresses: []string{name}, Server: true}, time.Now())
		check(err)
		cert, err := server.certificate()
		check(err)
		if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); (err == nil) != want {
			t.Errorf("%s: Go says %v", name, err)
		}
		if _, err := program.Feed(server.Cert, "openssl", "verify", "-CAfile", file); (err == nil) != want {
			t.Errorf("%s: OpenSSL says %v", name, err)
		}
		if len(cert.DNSNames) > 0 && Vouches(limited, ca.Cert, cert.DNSNames) != want {
			t.Errorf("%s: Vouches says %v", name, !want)
		}
	}
	if Vouches(ca.Cert, ca.Cert, []string{"shop.test"}) {
		t.Error("an authority without limits needs no replacement")
	}
	next, err := NewAuthority("dev", time.Now())
	check(err)
	if Vouches(limited, next.Cert, nil) {
		t.Error("it vouches for a new stack of the same name")
	}
}
