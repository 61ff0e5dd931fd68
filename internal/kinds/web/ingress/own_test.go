package ingress

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

const wildcard = "*.example.test"

// bought returns a certificate with an RSA key, as most vendors issue them.
func bought(t *testing.T, bits int, life time.Duration, names ...string) pki.Pair {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, bits)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: names, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(life)}
	template.Subject.CommonName = "vendor"
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	return pki.Pair{
		Cert: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		Key:  string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})),
	}
}

// supply gives the first host a certificate of the user.
func (s *stack) supply(text string) {
	name := "app-host-" + api.HashOf(text)
	s.keys[api.SecretsPrefix+name] = []byte(text)
	s.d.Services[0].Sites[0].Certificate = placeholder(name)
	s.pass()
}

func TestCheckCertificate(t *testing.T) {
	t.Parallel()
	good, single, weak := bought(t, 2048, day, wildcard), bought(t, 2048, -time.Minute, wiki), bought(t, 1024, day, wiki)
	for name, tc := range map[string]struct{ text, host, want string }{
		"wildcard":         {good.Cert + good.Key, wildcard, "<nil>"},
		"key first":        {good.Key + good.Cert + single.Cert, wiki, "<nil>"},
		"expired":          {single.Cert + single.Key, wiki, "<nil>"},
		"domain":           {good.Cert + good.Key, "example.test", `for "*.example.test", and not for example.test`},
		"one of all names": {single.Cert + single.Key, wildcard, "and not for *.example.test"},
		"other key":        {good.Cert + single.Key, wiki, "must have the key of its first certificate"},
		"no key":           {good.Cert, wiki, "cat fullchain.pem privkey.pem"},
		"empty":            {"", wiki, "cat fullchain.pem privkey.pem"},
		"no line break":    {strings.TrimSpace(good.Cert) + good.Key, wiki, "on their own lines"},
		"cut chain":        {good.Key + good.Cert + single.Cert[:200], wiki, "must be complete"},
		"passphrase":       {good.Cert + strings.ReplaceAll(good.Key, " RSA ", " ENCRYPTED "), wiki, "passphrase"},
		"short key":        {weak.Cert + weak.Key, wiki, "2048 bits or more"},
	} {
		if got := fmt.Sprint(CheckCertificate(tc.text, tc.host)); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestOwnCertificateExpires(t *testing.T) {
	t.Parallel()
	s := newStack(t, wiki)
	s.d.Endpoint.Platform = "aws"
	first, second := bought(t, 2048, 365*day, wiki), bought(t, 2048, 800*day, wiki)
	s.supply(first.Cert + first.Key)
	if due := orders(s.state()); len(due) > 0 {
		t.Errorf("the stack would order certificates for %q", due)
	}
	for days, warning := range map[time.Duration]string{-1: "not valid before", 334: "", 336: "expires on", 366: "has expired"} {
		s.ahead = days * day
		s.says("1 host with your own certificate, valid until", warning)
	}
	s.ahead = 366 * day
	s.supply(second.Cert + second.Key)
	s.says("1 host with your own certificate", "")

	s.serve(wiki)
	s.pass()
	if s.secret(secretOf(wiki)) != second.Cert+second.Key {
		t.Error("the user's certificate is gone before its successor exists")
	}
	if due := orders(s.state()); !slices.Equal(due, []string{wiki}) {
		t.Errorf("without the user's certificate, the stack orders those of %q", due)
	}
	s.ahead = 801 * day
	s.pass()
	s.must(pki.Pair{Cert: s.secret(secretOf(wiki))}.IssuedBy(s.Authority.Cert))
}

// TestOwnCertificateInProxy pastes a certificate badly, and puts it next to a wildcard with a better type of key.
func TestOwnCertificateInProxy(t *testing.T) {
	t.Parallel()
	s := newStack(t, wiki, wildcard)
	own := bought(t, 2048, day, wiki)
	pasted := strings.ReplaceAll(own.Key+own.Cert, "\n", "\r\n\r\n")
	s.must(CheckCertificate(pasted, wiki))
	s.supply(TidyCertificate(pasted))
	s.says("1/1 certificates from the stack's CA", "")
	s.startProxy("127.0.0.4")
	for name, issuer := range map[string]string{wiki: own.Cert, "other.example.test": s.Authority.Cert} {
		config := &tls.Config{ServerName: name, RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM([]byte(issuer))
		conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.4:", challengePort+1), config)
		s.must(err)
		conn.Close()
	}
}

func TestWildcardsInEnvironments(t *testing.T) {
	t.Parallel()
	s := newStack(t, wildcard)
	s.d.Endpoint.Platform = "aws"
	sites := []api.Site{{Host: "pr1.example.test"}, {Host: "*.pr1.example.test"}}
	s.d.Services = append(s.d.Services, api.Service{Name: "pr1-web", OfEnvironment: "pr1", Sites: sites})
	own := bought(t, 2048, 365*day, wildcard)
	s.supply(own.Cert + own.Key)
	s.says("2 hosts with your own certificate", "*.pr1.example.test has no certificate that browsers trust")
	if got := append(obstacles(s.d, nil), orders(s.state())...); len(got) > 0 {
		t.Errorf("got the obstacles or orders %q", got)
	}
}

func TestViaACME(t *testing.T) {
	t.Parallel()
	s := newStack(t, wiki)
	for platform, want := range map[api.Platform]bool{"": false, "aws": true} {
		s.d.Endpoint.Platform = platform
		var st api.Status
		status(kind.View{Deployment: s.d.Deployment}).AddTo(&st)
		if st.ACME != want {
			t.Errorf("%v: got %t", st.Kinds, !want)
		}
	}
}

func TestEnvironmentTakesNoPathOfTheStack(t *testing.T) {
	t.Parallel()
	got := obstacles(api.Target{Deployment: api.Deployment{Services: []api.Service{
		{Name: "web", Sites: []api.Site{{Host: "www.a.test"}}},
		{Name: "www-web", OfEnvironment: "www", Sites: []api.Site{{Host: "www.a.test", Path: "/login"}}},
	}}}, nil)
	const want = `service "www-web" has www.a.test, which is a host of the stack: environment www needs another name`
	if len(got) != 1 || got[0] != want {
		t.Errorf("got %q", got)
	}
}
