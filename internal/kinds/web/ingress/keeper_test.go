package ingress

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/internal/proxy/haproxy"
	"devctl/test/acme"
	"devctl/test/knot"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/units"
)

const (
	wiki = "wiki.example.test"
	day  = 24 * time.Hour
)

// stack is a leader with its keys in a map, its own clock, and one proxy that always has the deployment.
type stack struct {
	*testing.T
	kind.Leader
	keeper  keeper
	sockets map[string]string // of the running proxies, by their directory
	holder  string            // the address of the last one
	keys    map[string][]byte
	ahead   time.Duration
	d       api.Target
}

func newStack(t *testing.T, hosts ...string) *stack {
	s := &stack{T: t, keys: map[string][]byte{}, sockets: map[string]string{}}
	s.serve(hosts...)
	s.newAuthority()
	s.Leader.Log, s.Now = slog.New(slog.DiscardHandler), func() time.Time { return time.Now().Add(s.ahead) }
	s.Look = func(context.Context) (kind.State, error) { return s.state(), nil }
	s.Secret = func(_ context.Context, name string) (string, error) { return s.secret(name), nil }
	s.keys[api.SecretsPrefix+api.SecretBackupKey] = []byte(rand.Text())
	s.CreateSecret = func(context.Context, string) error { return nil }
	s.Store = func(_ context.Context, key string, change func([]byte) ([]byte, error)) error {
		text, err := change(s.keys[key])
		if err == nil {
			s.keys[key] = text
		}
		if key == api.SecretsPrefix+tokensSecret {
			s.giveTokens()
		}
		return err
	}
	return s
}

// giveTokens does what agents do.
func (s *stack) giveTokens() {
	for dir, socket := range s.sockets {
		file := path.Join(dir, path.Base(haproxy.TokensFile))
		poll.Until(s.T, "HAProxy has the tokens", func() error {
			return haproxy.SetPatterns(s.Context(), socket, file, strings.Fields(s.secret(tokensSecret)))
		})
	}
}

func (s *stack) must(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *stack) newAuthority() {
	ca, err := pki.NewAuthority("test", time.Now())
	s.must(err)
	s.Authority = ca
}

func (s *stack) serve(hosts ...string) {
	s.d.Services = []api.Service{{Name: "web"}}
	for _, host := range hosts {
		s.d.Services[0].Sites = append(s.d.Services[0].Sites, api.Site{Host: host})
	}
}

// use makes a server the issuer, and its DNS server the leader's.
func (s *stack) use(server *acme.Server) {
	s.d.Settings = map[string]json.RawMessage{}
	for key, value := range map[string]string{directoryKey: server.Directory, rootsKey: server.CA, emailKey: "ops@example.test"} {
		s.d.Settings[key], _ = json.Marshal(value)
	}
	s.keeper.network = networkOf(server.DNS, server.DNS)
}

// networkOf returns a network with a resolver, and the name server of the zone "test".
func networkOf(resolver, zone *knot.Server) network {
	dial := func(ctx context.Context, protocol, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, protocol, resolver.Address())
	}
	port, _ := strconv.Atoi(zone.Port)
	return network{resolver: &net.Resolver{PreferGo: true, Dial: dial}, dnsPort: port, httpPort: challengePort}
}

func (s *stack) secret(name string) string { return string(s.keys[api.SecretsPrefix+name]) }

func (s *stack) files() []api.File {
	f := haproxy.Front{Certificates: Certificates(s.d.Deployment), Challenges: Challenges(s.d.Deployment)}
	for _, site := range s.d.Services[0].Sites {
		f.Sites = append(f.Sites, haproxy.Site{Site: site, Service: "web"})
	}
	return f.ServicesFiles(nil, haproxy.Servers{})
}

func (s *stack) state() kind.State {
	values := kind.Values{}
	s.must(key.Decode(values, s.keys[key.String()]))
	return kind.State{
		Time: s.Now(), Deployment: &s.d.Deployment, Values: values,
		Secrets:     map[string]string{thumbprintSecret: s.secret(thumbprintSecret), tokensSecret: s.secret(tokensSecret)},
		Nodes:       kind.Nodes{{Name: "worker-1", Address: s.holder, HoldsEndpoint: true}},
		Assignments: []api.Assignment{{Node: "worker-1", Unit: units.ServicesProxyName, Service: api.ServiceProxy, Files: s.files()}},
		Units:       kind.Units{"worker-1": {units.ServicesProxyName: {Active: "active"}}},
	}
}

func (s *stack) pass() {
	s.Helper()
	_, err := s.keeper.pass(s.Context(), s.Leader, s.state())
	s.must(err)
}

// after lets time pass and the leader work. It returns the wiki's certificate.
func (s *stack) after(wait time.Duration) string {
	s.Helper()
	s.ahead += wait
	s.pass()
	s.must(s.keeper.round(s.Context(), s.Leader))
	return s.secret(secretOf(wiki))
}

// says checks the status and the warnings.
func (s *stack) says(row, warning string) {
	s.Helper()
	now := s.state()
	rows, all := status(kind.View{Deployment: s.d.Deployment, Values: now.Values}).Rows, warnings(now).Sentences()
	if !strings.Contains(fmt.Sprint(rows), row) || !strings.Contains(fmt.Sprint(all), warning) || warning == "" && len(all) > 0 {
		s.Fatalf("got %v and %q, want %q and %q", rows, all, row, warning)
	}
}

// startProxy starts HAProxy with the current files. It answers challenges at the address, on challengePort.
func (s *stack) startProxy(address string) {
	at := func(port int) string { return fmt.Sprint(address, ":", port) }
	dir, err := os.MkdirTemp("", "front") // the path of a socket must be short
	s.must(err)
	s.Cleanup(func() { _ = os.RemoveAll(dir) })
	here := strings.NewReplacer(path.Dir(haproxy.ServicesConfig), dir, haproxy.VersionSockets, "abns@"+at(challengePort),
		"bind :80", "bind "+at(challengePort), "bind :443", "bind "+at(challengePort+1))
	for _, f := range s.files() {
		for key, value := range s.keys {
			f.Content = strings.ReplaceAll(f.Content, placeholder(strings.TrimPrefix(key, api.SecretsPrefix)), string(value))
		}
		s.must(os.WriteFile(here.Replace(f.Path), []byte(here.Replace(f.Content)), 0o600))
	}
	socket := path.Join(dir, "master")
	program.Start(s.T, program.HAProxy(s.T), "-W", "-db", "-S", socket, "-f", here.Replace(haproxy.ServicesConfig))
	if Challenges(s.d.Deployment).Tokens != "" {
		s.sockets[dir] = socket
	}
	s.holder = address
	poll.Until(s.T, "HAProxy answers", func() error {
		conn, err := tls.Dial("tcp", at(challengePort+1), &tls.Config{ServerName: wiki, InsecureSkipVerify: true})
		if err == nil {
			conn.Close()
		}
		return err
	})
}

const challengePort = 17310

func TestOwnAuthority(t *testing.T) {
	t.Parallel()
	s := newStack(t, wiki)
	first := s.after(0)
	s.must(pki.Pair{Cert: first}.IssuedBy(s.Authority.Cert))
	s.says("1/1 certificates from the stack's CA", "")
	if s.after(200*day) != first || s.after(100*day) == first {
		t.Error("the certificate was not renewed in the last third of its time")
	}
	s.newAuthority()
	s.must(pki.Pair{Cert: s.after(0)}.IssuedBy(s.Authority.Cert))
	if s.serve(); s.after(0) != "" || len(key.In(s.state().Values)) > 0 {
		t.Error("a former host still has a certificate")
	}
	if s.secret(accountSecret) != "" || len(archives(s.d.Deployment)) > 0 {
		t.Error("the stack has an ACME account, or an archive")
	}
}

// TestACME follows a certificate from its first order to a restore, with Pebble, Knot and HAProxy.
func TestACME(t *testing.T) {
	size.Long(t, "it orders several certificates")
	t.Parallel()
	server, s := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
	s.use(server)
	s.pass()
	own := s.secret(secretOf(wiki))
	s.startProxy("127.0.0.2")

	if s.after(0) != own {
		t.Fatal("a name without a DNS record has a new certificate")
	}
	s.says("0/1 certificates", wiki+" has no certificate that browsers trust yet")
	blind := knot.Start(t, "127.0.0.1")
	s.keeper.network = networkOf(blind, blind) // so only the pauses lead to orders
	server.Resolve(t, "127.0.0.2")
	if s.after(-time.Minute) != own { // the test itself takes time
		t.Fatal("the order was repeated without a pause")
	}
	first := s.after(2 * time.Minute)
	s.says("1/1 certificates from 127.0.0.1", "")
	pair, err := tls.X509KeyPair([]byte(first), []byte(first))
	s.must(err)
	chain := x509.NewCertPool()
	chain.AppendCertsFromPEM([]byte(first))
	_, err = pair.Leaf.Verify(x509.VerifyOptions{DNSName: wiki, Roots: server.Roots, Intermediates: chain})
	s.must(err)

	server.Resolve(t, "127.0.0.3") // the address is on its way to a proxy that knows nothing of earlier orders
	if s.after(59*day) != first || s.after(2*day) != first {
		t.Fatal("the certificate has changed too early, or after a failed renewal")
	}
	s.says("1/1 certificates", "the certificate of "+wiki+" was not renewed, and expires on")
	s.startProxy("127.0.0.3")
	second := s.after(time.Minute)
	if s.says("1/1 certificates", ""); second == first {
		t.Fatal("the certificate was not renewed")
	}

	var file bytes.Buffer
	s.must(save(t.Context(), s.Controller, &file))
	if strings.Contains(file.String(), "KEY") {
		t.Error("the archive is not encrypted")
	}
	next := newStack(t)
	next.use(server)
	refused := func(text []byte, want string) {
		if err := restore(t.Context(), next.Controller, bytes.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(file.Bytes(), "the key of another stack")
	next.keys[api.SecretsPrefix+api.SecretBackupKey] = []byte(s.secret(api.SecretBackupKey))
	refused(file.Bytes()[:file.Len()/2], "cannot read")
	s.must(restore(t.Context(), next.Controller, bytes.NewReader(file.Bytes())))
	refused(file.Bytes(), "last as long")
	next.pass() // without services, as in a recovery
	if next.serve(wiki); next.after(0) != second {
		t.Error("the restored certificate was replaced")
	}
	if next.serve(); next.after(91*day) != "" {
		t.Error("an expired certificate of a former host stays")
	}

	s.d.Settings = nil
	s.must(pki.Pair{Cert: s.after(0)}.IssuedBy(s.Authority.Cert))
}

func TestObstacles(t *testing.T) {
	t.Parallel()
	cloud := api.EndpointSpec{Platform: "aws"}
	setting := func(key, value string) map[string]json.RawMessage {
		return map[string]json.RawMessage{key: json.RawMessage(`"` + value + `"`)}
	}
	with := func(site api.Site) []api.Service { return []api.Service{{Name: "web", Sites: []api.Site{site}}} }
	for want, d := range map[string]api.Deployment{
		"must have port 443":              {Endpoint: cloud, Settings: setting(directoryKey, "https://ca.test:9000/dir")},
		"no valid certificate":            {Settings: setting(rootsKey, "-----BEGIN CERTIFICATE-----")},
		"or list each name":               {Endpoint: cloud, Services: with(api.Site{Host: "*.a.test"})},
		"must be a DNS name":              {Services: with(api.Site{Host: "a.test }"})},
		"must not end in .devctl":         {Services: with(api.Site{Host: api.ControllerName})},
		"must have a plain path":          {Services: with(api.Site{Host: "a.test", Path: "/ x"})},
		"which the service does not have": {Services: with(api.Site{Host: "a.test", Port: 81})},
		"[]":                              {Endpoint: cloud, Services: with(api.Site{Host: "a.test"})},
	} {
		if got := fmt.Sprint(obstacles(api.Target{Deployment: d}, nil)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
