package haproxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// runningFront is an HAProxy with a front on loopback.
type runningFront struct {
	process      *exec.Cmd
	socket       string
	here         *strings.Replacer // from a node's paths and addresses to those of the test
	at           map[string]string // addresses by the port on a node
	changes      []string          // of the configuration, each old text before its new one
	listeners    []Listener
	certificates map[string]string
	encryption   *tls.Config
}

// startFront starts HAProxy with a front on these ports of loopback. It returns a client that finds all names there.
func startFront(t *testing.T, plain, encrypted int, f Front) (*http.Client, *tls.Config) {
	t.Helper()
	running := runFront(t, plain, encrypted, f)
	return running.client(), running.encryption
}

func runFront(t *testing.T, plain, encrypted int, f Front, listeners ...Listener) *runningFront {
	t.Helper()
	r := prepareFront(t, plain, encrypted, f, listeners...)
	r.start(t, f)
	return r
}

func prepareFront(t *testing.T, plain, encrypted int, f Front, listeners ...Listener) *runningFront {
	t.Helper()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	r := &runningFront{
		socket:       filepath.Join(dir, "master"),
		at:           map[string]string{"80": fmt.Sprint("127.0.0.1:", plain), "443": fmt.Sprint("127.0.0.1:", encrypted)},
		listeners:    listeners,
		certificates: map[string]string{},
		encryption:   &tls.Config{RootCAs: x509.NewCertPool()},
	}
	r.here = strings.NewReplacer(path.Dir(ServicesConfig), dir, VersionSockets, "abns@"+r.at["443"],
		"bind :80", "bind "+r.at["80"], "bind :443", "bind "+r.at["443"], api.Authorities, stackCA().Cert)
	r.encryption.RootCAs.AppendCertsFromPEM([]byte(ca.Cert))
	for _, host := range f.hosts() {
		own, err := ca.Issue(pki.Profile{CommonName: host, Addresses: []string{host}, Server: true}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		r.certificates[host] = own.Cert + own.Key
	}
	return r
}

func (r *runningFront) start(t *testing.T, f Front) {
	t.Helper()
	config := r.configure(t, f)
	r.process = program.Start(t, program.HAProxy(t), "-W", "-db", "-S", r.socket, "-f", r.here.Replace(ServicesConfig))
	poll.Until(t, "HAProxy listens", func() error {
		_, err := switched(t.Context(), r.socket, ConfigID(config))
		return err
	})
}

// configure writes the files of a front, and returns its configuration.
func (r *runningFront) configure(t *testing.T, f Front) string {
	t.Helper()
	f.Certificates = r.certificates
	files := f.ServicesFiles(r.listeners, Servers{})
	for _, file := range files {
		write(t, r.here.Replace(file.Path), r.here.Replace(strings.NewReplacer(r.changes...).Replace(file.Content)))
	}
	program.Must(t, program.HAProxy(t), "-c", "-dW", "-f", r.here.Replace(ServicesConfig)) // fails on warnings
	return files[0].Content
}

// reload returns when only a process with this front accepts connections.
func (r *runningFront) reload(t *testing.T, f Front) {
	t.Helper()
	config := r.configure(t, f)
	if err := r.process.Process.Signal(syscall.SIGUSR2); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "HAProxy has reloaded", func() error {
		_, err := switched(t.Context(), r.socket, ConfigID(config))
		return err
	})
}

// client returns a new client that finds all names at the front.
func (r *runningFront) client() *http.Client {
	dial := func(ctx context.Context, network, to string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(to)
		return new(net.Dialer).DialContext(ctx, network, r.at[port])
	}
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     &http.Transport{TLSClientConfig: r.encryption.Clone(), ForceAttemptHTTP2: true, DialContext: dial},
	}
}

// oldClient is client without HTTP/2.
func (r *runningFront) oldClient() *http.Client {
	c := r.client()
	c.Transport.(*http.Transport).ForceAttemptHTTP2 = false
	return c
}

func instanceAt(address net.Addr) []Instance {
	return []Instance{{Name: "one", Addr: "127.0.0.1", Port: address.(*net.TCPAddr).Port}}
}

// siteWith returns a site whose only instance has this handler.
func siteWith(t *testing.T, service, host, path string, handler http.HandlerFunc) Site {
	app := httptest.NewServer(handler)
	t.Cleanup(app.Close)
	return Site{Host: host, Path: path, Port: 80, Service: service, Instances: instanceAt(app.Listener.Addr())}
}

// answer returns the status, the location and the body of an answer, or the error.
func answer(c *http.Client, method, url, host string) string {
	req, _ := http.NewRequest(method, url, nil)
	if method == http.MethodPost {
		req.Body = io.NopCloser(strings.NewReader("Go cannot send this twice"))
	}
	req.Host, req.Header = host, http.Header{"X-Forwarded-For": {"192.0.2.1"}, "X-Forwarded-Host": {"other"}, "X-Forwarded-Proto": {"ftp"}}
	return send(c, req)
}

// send is answer for any request.
func send(c *http.Client, req *http.Request) string {
	resp, err := c.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Location"), string(body))
}

func TestFrontRoutes(t *testing.T) {
	t.Parallel()
	site := func(service, host, path string) Site {
		return siteWith(t, service, host, path, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, service, " ", r.Host, r.RequestURI, " ", r.Header["X-Forwarded-For"], r.Header["X-Forwarded-Proto"], r.Header["X-Forwarded-Host"], r.Header["Gate"])
		})
	}
	client, _ := startFront(t, 17300, 17301, Front{
		Sites: []Site{
			site("web", "a.test", ""), site("api", "a.test", "/api"), site("v2", "a.test", "/api/v2"), site("docs", "b.test", "/docs"),
			site("tenants", "*.w.test", ""), site("files", "*.w.test", "/files"),
			site("admin", "admin.w.test", ""), site("help", "www.w.test", "/help"),
			{Host: "stopped.test", Port: 80, Service: "stopped"},
		},
		Challenges: Challenges{Thumbprint: "print", Tokens: "to-ken_1\ntoken"},
		Admission:  Admission{Rules: "    http-request set-header Gate %[var(txn.service)]@%[var(txn.host)]\n"},
	})
	const challenge = "/.well-known/acme-challenge/"
	for _, tc := range []struct{ method, url, host, want string }{
		{"GET", "https://a.test/?q=/api", "", "200 web a.test/?q=/api [127.0.0.1] [https] [] [web@a.test]"},
		{"POST", "https://a.test/api", "", "200 api a.test/api [127.0.0.1] [https] [] [api@a.test]"},
		{"GET", "https://a.test/api/x", "A.Test:8443", "[api@a.test]"},
		{"GET", "https://a.test/apiary", "", "200 web "},
		{"GET", "https://a.test/api/v2/x?y", "", "200 v2 a.test/api/v2/x?y "},
		{"GET", "https://b.test/docs/", "", "200 docs "},
		{"GET", "https://b.test/", "", "404 No service has this address.\n"},
		{"POST", "https://a.test/", "a.test.other", "404 "},
		{"GET", "http://a.test/", "a.test:1,b", "400 "},
		{"GET", "https://stopped.test/", "", "503 "},
		{"GET", "https://one.w.test/", "One.W.test:443", "[tenants@one.w.test]"},
		{"POST", "https://two.w.test/files/x", "", "200 files two.w.test/files/x "},
		{"GET", "https://admin.w.test/files", "", "200 admin "},
		{"GET", "https://www.w.test/help", "", "200 help "},
		{"GET", "https://www.w.test/", "", "200 tenants "},
		{"GET", "https://one.w.test/", "w.test", "404 "},
		{"GET", "https://one.w.test/", "a.one.w.test", "404 "},
		{"GET", "https://a.one.w.test/", "", "unrecognized name"},
		{"GET", "https://c.test/", "", "unrecognized name"},
		{"POST", "http://a.test/x?y=z", "a.test:80", "308 https://a.test/x?y=z"},
		{"GET", "http://a.test" + challenge + "to-ken_1", "", "200 to-ken_1.print"},
		{"GET", "http://a.test" + challenge + "a.html", "", "308 "},
		{"GET", "https://a.test" + challenge + "token", "", "200 token.print"},
		{"GET", "https://a.test" + challenge + "a.html", "", "200 web "},
		{"GET", "http://a.test" + challenge + "of-the-app", "", "308 https://a.test" + challenge + "of-the-app"},
		{"GET", "https://a.test" + challenge + "of-the-app", "", "200 web "},
		{"GET", "https://a.test./api", "", "200 api a.test./api [127.0.0.1] [https] [] [api@a.test]"},
		{"GET", "https://one.w.test/", "one.w.test.:443", "[tenants@one.w.test]"},
		{"GET", "http://a.test./x", "", "308 https://a.test/x"},
	} {
		if got := answer(client, tc.method, tc.url, tc.host); !strings.Contains(got, tc.want) {
			t.Errorf("%s %s %s: got %q, want %q", tc.method, tc.url, tc.host, got, tc.want)
		}
	}
}

func TestFrontBehindProxy(t *testing.T) {
	t.Parallel()
	client, _ := startFront(t, 17306, 17307, Front{Trusted: []string{"127.0.0.0/8"}, Sites: []Site{siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["X-Forwarded-For"], r.Header["X-Forwarded-Host"])
	})}})
	if got, want := answer(client, "GET", "https://a.test/", ""), "200 [192.0.2.1, 127.0.0.1] []"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFrontDoesNotLoop sends what a proxy does that passes requests on to port 80.
func TestFrontDoesNotLoop(t *testing.T) {
	t.Parallel()
	sites := []Site{siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "web") })}
	for port, trusted := range map[int][]string{17308: nil, 17312: {"127.0.0.0/8"}} {
		client, _ := startFront(t, port, port+1, Front{Trusted: trusted, Sites: sites, Challenges: Challenges{Thumbprint: "print", Tokens: "token"}})
		for _, tc := range []struct{ url, proto, want string }{
			{"http://a.test/", "https", "400 The proxy in front of this site must use HTTPS and port 443."},
			{"http://a.test/", "http", "308 "},
			{"https://a.test/", "https", "200 web"},
			{"http://a.test/.well-known/acme-challenge/token", "https", "200 token.print"},
		} {
			req, _ := http.NewRequest(http.MethodGet, tc.url, nil)
			req.Header.Set("X-Forwarded-Proto", tc.proto)
			if got := send(client, req); !strings.HasPrefix(got, tc.want) {
				t.Errorf("%s for %s, trusting %v: got %q, want %q", tc.url, tc.proto, trusted, got, tc.want)
			}
		}
	}
}

// TestFrontConnections checks that only requests that change nothing share connections, and that they survive the end of one.
func TestFrontConnections(t *testing.T) {
	t.Parallel()
	connections := make(chan string, 1)
	broken := make(chan bool, 1)
	client, _ := startFront(t, 17302, 17303, Front{Sites: []Site{siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-broken:
			panic(http.ErrAbortHandler)
		default:
			connections <- r.RemoteAddr
		}
	})}})
	from := func(method string) string {
		if got := answer(client, method, "https://a.test/", ""); got != "200 " {
			t.Fatalf("%s: got %q", method, got)
		}
		return <-connections
	}
	poll.Until(t, "two GET requests share a connection", func() error {
		if first, second := from("GET"), from("GET"); first != second {
			return fmt.Errorf("they came from %s and %s", first, second)
		}
		return nil
	})
	if get, first, second := from("GET"), from("POST"), from("POST"); first == get || first == second {
		t.Errorf("GET, POST and POST came from %s, %s and %s", get, first, second)
	}
	broken <- true
	from("GET") // the client sends it again
	client.CloseIdleConnections()
	broken <- true
	from("GET") // HAProxy does
	broken <- true
	if got := answer(client, "POST", "https://a.test/", ""); got == "200 " || len(connections) > 0 {
		t.Errorf("a broken POST was sent again: got %q", got)
	}
}

func TestFrontProtocols(t *testing.T) {
	t.Parallel()
	calls, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go func() { _ = server.Serve(calls) }()
	defer server.Stop()
	_, encryption := startFront(t, 17304, 17305, Front{Sites: []Site{
		{Host: "grpc.test", Port: 80, Service: "grpc", Instances: instanceAt(calls.Addr())},
		siteWith(t, "chat", "chat.test", "", echoUpgrade),
	}})

	encryption.ServerName = "grpc.test"
	conn, err := grpc.NewClient("127.0.0.1:17305", grpc.WithTransportCredentials(credentials.NewTLS(encryption)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}); err != nil {
		t.Errorf("gRPC: %v", err)
	}

	encryption.ServerName = "chat.test"
	chat := tls.Client(sendRaw(t, "127.0.0.1", "127.0.0.1:17305", ""), encryption)
	fmt.Fprint(chat, "GET / HTTP/1.1\r\nHost: chat.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: "+socketKey+"\r\n\r\n")
	expectText(t, chat, "101 ")
	fmt.Fprint(chat, "hello")
	expectText(t, chat, "hello")
}
