package host

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/pki"
	"devctl/test/browser"
	"devctl/test/program"
	"devctl/test/size"
)

func TestHostsFile(t *testing.T) {
	t.Parallel()
	const own, ours = "127.0.0.1 localhost # a.test\n", "10.0.0.1 a.test # devctl trust: dev\n"
	const other = "10.0.0.2 b.test # devctl trust: dev2\n"
	for before, want := range map[string]string{
		strings.TrimSpace(own):                            own + ours,
		"10.0.0.9 old.test # devctl trust: dev\n" + other: other + ours,
		"10.0.0.2 a.test # devctl trust: dev2\n" + own:    own + ours,
		"10.0.0.3 b.test A.test\n":                        "already leads a.test to 10.0.0.3: remove that line",
	} {
		got, err := Sites{Stack: "dev", Address: "10.0.0.1", Hosts: []string{"a.test", "a.localhost"}}.into(before)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q became %q, want %q", before, got, want)
		}
	}
}

// TestBrowserTrusts gives a stack a new CA, opens its host in Chromium, and removes it all. The system's store is not among the files.
func TestBrowserTrusts(t *testing.T) {
	size.Long(t, "it starts Chromium")
	trust := Trust{Root: t.TempDir(), Home: t.TempDir()}
	t.Setenv("HOME", trust.Home)
	const before = "127.0.0.1 localhost\n"
	if err := os.Mkdir(filepath.Dir(trust.hostsFile()), 0o755); err != nil {
		t.Fatal(err)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.WriteFile(trust.hostsFile(), []byte(before), 0o644))
	var ca pki.Pair
	for range 2 {
		var err error
		ca, err = pki.NewAuthority("dev", time.Now())
		must(err)
		sites := Sites{Stack: "dev", Address: "127.0.0.1", Hosts: []string{"wiki.test"}}
		sites.CA, err = ca.Limited(sites.Hosts, []netip.Addr{netip.MustParseAddr(sites.Address)}, time.Now())
		must(err)
		if must(trust.Set(t.Context(), sites)); !trust.Has(sites) || !trust.Knows("dev") {
			t.Error("the names are missing")
		}
	}
	own, err := ca.Issue(pki.Profile{CommonName: "wiki.test", Organization: "devctl:host", Addresses: []string{"wiki.test"}, Server: true}, time.Now())
	must(err)
	pair, err := tls.X509KeyPair([]byte(own.Cert), []byte(own.Key))
	must(err)
	site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "the wiki") }))
	site.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	site.StartTLS()
	defer site.Close()
	browser.Start(t, site.Listener.Addr().String()).Open(t, "https://wiki.test/", 800).Shows("the wiki")

	must(trust.Set(t.Context(), Sites{Stack: "dev"}))
	if text, _ := os.ReadFile(trust.hostsFile()); string(text) != before {
		t.Errorf("the hosts file has %q", text)
	}
	if left := program.Must(t, "certutil", "-L", "-d", "sql:"+filepath.Join(trust.Home, chromeStore)); strings.Contains(left, "devctl") {
		t.Errorf("the browser still has a CA:\n%s", left)
	}
}
