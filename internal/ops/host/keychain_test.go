package host

import (
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"devctl/internal/pki"
)

// TestKeychain checks the order of the calls of macOS' security, for which a script stands in.
func TestKeychain(t *testing.T) {
	trust := Trust{Root: t.TempDir()}
	t.Setenv("PATH", trust.Root)
	err := os.CopyFS(trust.Root, fstest.MapFS{
		"Library/Keychains/System.keychain": {},

		keychainCopies: {Mode: fs.ModeDir},
		"etc/hosts":    {},
		"sudo":         {Mode: 0o755, Data: []byte("#!/bin/sh\nshift; exec \"$@\"")},
		"security":     {Mode: 0o755, Data: []byte("#!/bin/sh\nprintf '%s ' $1 >>$PATH/calls; exit $STATUS")},
	})
	if err != nil {
		t.Fatal(err)
	}
	ca, err := pki.NewAuthority("dev", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	sites := Sites{Stack: "dev", Hosts: []string{"a.localhost"}}
	if sites.CA, err = ca.Limited(sites.Hosts, []netip.Addr{netip.IPv6Loopback()}, time.Now()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("STATUS", "1")
	if err := trust.Set(t.Context(), sites); err == nil || trust.Has(sites) {
		t.Errorf("a cancelled dialog counts as trust: %v", err)
	}
	t.Setenv("STATUS", "0")
	if err := trust.Set(t.Context(), sites); err != nil || !trust.Has(sites) || !trust.Knows("dev") {
		t.Errorf("the CA is missing: %v", err)
	}
	if err := trust.Set(t.Context(), Sites{Stack: "dev"}); err != nil || trust.Knows("dev") {
		t.Errorf("the CA is left: %v", err)
	}
	const want = "add-trusted-cert add-trusted-cert verify-cert remove-trusted-cert delete-certificate"
	if calls, _ := os.ReadFile(filepath.Join(trust.Root, "calls")); strings.TrimSpace(string(calls)) != want {
		t.Errorf("the calls are %s, want %s", calls, want)
	}
}
