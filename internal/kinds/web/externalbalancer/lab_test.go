package externalbalancer

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
	"devctl/test/program"
)

const (
	host = "shop.test"
	// Connections from these addresses are from the load balancer, and from a visitor.
	balancerSource = "127.0.7.1"
	visitorSource  = "127.0.7.2"
	// The servers have these ports instead of 80 and 443.
	plainPort = 17480
	tlsPort   = 17443
)

// lab has servers on loopback, whose proxies lead to the same app.
type lab struct {
	t           *testing.T
	certificate string // the file with that of the host
	servers     []*server
	app         *httptest.Server
}

type server struct {
	proxy
	name    string
	address string
	process *exec.Cmd
	port    gate
	// linkDown is set while the server has no link to the others.
	linkDown atomic.Bool
}

// newLab starts servers in a network such as 127.0.8. Their health ports do not pass yet.
func newLab(t *testing.T, network string, servers int, app http.HandlerFunc) *lab {
	t.Helper()
	ca, err := pki.NewAuthority("test", time.Now())
	must(t, err)
	pair, err := ca.Issue(pki.Profile{CommonName: host, Addresses: []string{host}, Server: true}, time.Now())
	must(t, err)
	instance := httptest.NewServer(app)
	t.Cleanup(instance.Close)
	front := haproxy.Front{
		Sites: []haproxy.Site{{
			Host: host, Port: 80,
			Service:   "web",
			Instances: []haproxy.Instance{{Name: "web-1", Addr: "127.0.0.1", Port: instance.Listener.Addr().(*net.TCPAddr).Port}},
		}},
		Certificates: map[string]string{host: pair.Cert + pair.Key},
		Challenges:   haproxy.Challenges{Thumbprint: "print", Tokens: "token"},
		External:     haproxy.External{Ranges: []string{"192.0.2.0/24", balancerSource + "/32"}},
	}
	l := &lab{t: t, app: instance, certificate: filepath.Join(t.TempDir(), "host.pem")}
	must(t, os.WriteFile(l.certificate, []byte(pair.Cert+pair.Key), 0o600))

	all := peers{Host: host}
	for number := 1; number <= servers; number++ {
		all.Addresses = append(all.Addresses, fmt.Sprint(network, ".", number))
	}
	text, err := json.Marshal(all)
	must(t, err)
	file := filepath.Join(t.TempDir(), "balancer.json")
	must(t, os.WriteFile(file, text, 0o600))

	for i, address := range all.Addresses {
		s := l.startServer(fmt.Sprint("main-", i+1), address, front)
		s.peersFile = file
		s.balancerOf = func(string) string { return network + ".9:17401" }
		s.isSilent = func(_ context.Context, other string) bool {
			return s.linkDown.Load() || l.servers[slices.Index(all.Addresses, other)].linkDown.Load()
		}
	}
	return l
}

func (l *lab) startServer(name, address string, front haproxy.Front) *server {
	dir := l.t.TempDir()
	here := strings.NewReplacer(
		path.Dir(haproxy.ServicesConfig), dir,
		path.Dir(api.ServicesProxySocket), dir,
		haproxy.VersionSockets, "abns@"+address,
		"bind :80", fmt.Sprintf("bind %s:%d", address, plainPort),
		"bind :443", fmt.Sprintf("bind %s:%d", address, tlsPort),
		"bind :", "bind "+address+":",
	)
	for _, file := range front.ServicesFiles(nil, haproxy.Servers{}) {
		must(l.t, os.WriteFile(here.Replace(file.Path), []byte(here.Replace(file.Content)), 0o600))
	}
	s := &server{name: name, address: address}
	s.health = haproxy.Health(here.Replace(api.ServicesProxySocket))
	s.process = program.Start(l.t, program.HAProxy(l.t), "-W", "-dW", "-db", "-S", string(s.health), "-f", here.Replace(haproxy.ServicesConfig))
	poll.Until(l.t, name+" runs", func() error {
		_, err := s.health.State(l.t.Context())
		return err
	})
	l.servers = append(l.servers, s)
	return s
}

// join lets all health ports pass.
func (l *lab) join() {
	for _, s := range l.servers {
		must(l.t, s.health.Pass(l.t.Context(), s.name))
	}
}

// look does what the agent of a server does every few seconds.
func (l *lab) look(s *server) {
	l.t.Helper()
	others, _ := s.others(s.address)
	node := kind.Node{Name: s.name, Address: s.address, Log: l.log()}
	must(l.t, s.adjust(l.t.Context(), node, others, &s.port))
}

// passing returns the servers whose health port passes.
func (l *lab) passing() (names []string) {
	for _, s := range l.servers {
		if (peers{Addresses: []string{s.address}}).anyServes(l.t.Context()) {
			names = append(names, s.name)
		}
	}
	return names
}

func (l *lab) log() *slog.Logger { return slog.New(slog.NewTextHandler(l.t.Output(), nil)) }

// Options of the load balancer's servers.
const (
	fromBalancer = " source " + balancerSource
	checks       = " check port 7030 inter 500ms fall 3 rise 1"
	right        = fromBalancer + checks + " send-proxy-v2"
)

// listen returns a section for the load balancer, which leads to a port of all servers.
func (l *lab) listen(bind string, port int, options string, more ...string) string {
	text := fmt.Sprintf("listen %s\n  bind %s\n  option httpchk\n", strings.Fields(bind)[0], bind)
	for _, line := range more {
		text += "  " + line + "\n"
	}
	for _, s := range l.servers {
		text += fmt.Sprintf("  server %s %s:%d%s\n", s.name, s.address, port, options)
	}
	return text
}

// startBalancer returns when it listens for all sections. It never tries another server, so each mistake shows.
func (l *lab) startBalancer(sections ...string) {
	const defaults = "defaults\n  timeout connect 5s\n  timeout client 1m\n  timeout server 1m\n  retries 0\n"
	file := filepath.Join(l.t.TempDir(), "balancer.cfg")
	must(l.t, os.WriteFile(file, []byte(defaults+strings.Join(sections, "")), 0o600))
	program.Start(l.t, program.HAProxy(l.t), "-db", "-n", "200", "-f", file)
	poll.Until(l.t, "the load balancer listens", func() error {
		last := strings.Fields(sections[len(sections)-1])[1] // HAProxy opens them in their order
		conn, err := net.Dial("tcp", last)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// visitor returns a client that finds all names at an address.
func visitor(address string, http2 bool) *http.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(visitorSource)}}
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, address)
		},
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		ForceAttemptHTTP2: http2,
	}}
}

// send returns the status and the body of an answer, or the error. Go never sends such a request twice.
func send(client *http.Client, url string) string {
	resp, err := client.Post(url, "text/plain", io.NopCloser(strings.NewReader("order")))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(resp.StatusCode, " ", string(body))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
