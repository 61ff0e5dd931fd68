package haproxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"devctl/test/poll"
	"devctl/test/program"
)

// inFront starts HAProxy with these listeners, which all lead to one address too. It returns how clients check their certificate.
func inFront(t *testing.T, app net.Addr, listeners ...Listener) *tls.Config {
	t.Helper()
	own, conf := filepath.Join(t.TempDir(), "own.pem"), filepath.Join(t.TempDir(), "haproxy.cfg")
	encryption := certify(t, own)
	for n := range listeners {
		l := &listeners[n]
		l.Service, l.Address, l.Published = "web", "127.0.0.9", []int{l.Port}
		l.Instances = append(l.Instances, Instance{Name: "web-1", Addr: "127.0.0.1", Port: app.(*net.TCPAddr).Port})
	}
	write(t, conf, strings.NewReplacer(CertificateFile("web"), own, "bind :", "bind 127.0.0.1:").Replace(ServicesFiles(listeners, Servers{})[0].Content))
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	poll.Until(t, "HAProxy listens", func() error {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", listeners[len(listeners)-1].Port))
		if err == nil {
			conn.Close()
		}
		return err
	})
	return encryption
}

// sendRaw connects from an address, and sends a text.
func sendRaw(t *testing.T, from, to, text string) net.Conn {
	t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(poll.Limit))
	fmt.Fprint(conn, text)
	return conn
}

func TestForwardedHeaders(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["X-Forwarded-For"], r.Header["X-Forwarded-Proto"])
	}))
	defer app.Close()
	inFront(t, app.Listener.Addr(), Listener{Port: 17500, HTTP: true, Trusted: []string{"127.0.1.0/24"}})
	const claim = "X-Forwarded-For: 192.0.2.1, 192.0.2.2\r\nX-Forwarded-Proto: https\r\n"
	for name, tc := range map[string]struct{ from, to, headers, want string }{
		"client":                  {"127.0.0.2", "127.0.0.1", claim, "[127.0.0.2] [http]"},
		"service":                 {"127.0.0.2", "127.0.0.9", claim, "[192.0.2.1, 192.0.2.2] [https]"},
		"service without headers": {"127.0.0.2", "127.0.0.9", "", "[127.0.0.2] [http]"},
		"proxy":                   {"127.0.1.2", "127.0.0.1", claim, "[192.0.2.1, 192.0.2.2, 127.0.1.2] [https]"},
		"proxy with two lines":    {"127.0.1.2", "127.0.0.1", claim + "X-Forwarded-For: 192.0.2.3\r\n", "[192.0.2.1, 192.0.2.2 192.0.2.3 127.0.1.2] [https]"},
		"proxy without headers":   {"127.0.1.2", "127.0.0.1", "", "[127.0.1.2] [http]"},
	} {
		got, err := io.ReadAll(sendRaw(t, tc.from, tc.to+":17500", "GET / HTTP/1.0\r\n"+tc.headers+"\r\n"))
		if !strings.HasSuffix(string(got), tc.want) {
			t.Errorf("%s: got %q, %v; want %s", name, got, err, tc.want)
		}
	}
}

// expectText reads until a text has arrived.
func expectText(t *testing.T, conn net.Conn, want string) {
	t.Helper()
	var got strings.Builder
	for buffer := make([]byte, 1<<16); !strings.Contains(got.String(), want); {
		n, err := conn.Read(buffer)
		if got.Write(buffer[:n]); err != nil {
			t.Fatalf("got %.300q, %v; want %.300q", got.String(), err, want)
		}
	}
}

// TestUnusualHTTP checks that what stands between « and » arrives unchanged. Client and service take turns.
func TestUnusualHTTP(t *testing.T) {
	t.Parallel()
	app, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	inFront(t, app.Addr(), Listener{Port: 17501, HTTP: true})
	const rest, ok = " HTTP/1.1\r\nHost: web\r\n", "HTTP/1.1 200 OK\r\n"
	const get, fine, upgrade = "GET /" + rest, "«" + ok + "»\r\n", "Connection: Upgrade\r\nUpgrade: "
	long := strings.Repeat("x", maxHeaderBytes-50)
	many := strings.Repeat("x-a: "+long[:58]+"\r\n", maxHeaders)
	for name, turns := range map[string][]string{
		"long URL":       {"GET «/?" + long + "»" + rest + "\r\n", ok + "«Location: /" + long + "»\r\n\r\n"},
		"large cookie":   {get + "«Cookie: " + long + "»\r\n\r\n", ok + "«Set-Cookie: " + long + "»\r\n\r\n"},
		"many headers":   {get + "«" + many + "»\r\n", ok + "«" + many + "»\r\n"},
		"odd URL":        {"GET «//größe/../%zz?q={\"a\":[1|2]}^\\#top»" + rest + "\r\n", fine},
		"odd headers":    {get + "«a_b[c]: größe»\r\n\r\n", ok + "«a b/c: größe»\r\n\r\n"},
		"odd method":     {"«VERSION-CONTROL /»" + rest + "\r\n", "«HTTP/1.1 999 Odd»\r\n\r\n"},
		"GET with body":  {"GET / HTTP/1.0\r\nContent-Length: 4\r\n\r\n«body»", fine},
		"continue":       {"«PUT /»" + rest + "Expect: 100-continue\r\nContent-Length: 4\r\n\r\n", "«HTTP/1.1 100 Continue»\r\n\r\n", "«body»", fine},
		"streams":        {"POST /" + rest + "Transfer-Encoding: chunked\r\n\r\n3\r\n«one»\r\n", ok + "Transfer-Encoding: chunked\r\n\r\n3\r\n«two»\r\n", "3\r\n«six»\r\n", "0\r\n«x-sum: 1»\r\n\r\n"},
		"other upgrades": {get + upgrade + "«tcp»\r\n\r\n", "HTTP/1.1 101 OK\r\n" + upgrade + "«tcp»\r\n\r\n", "«ping»", "«pong»"},
		"WebSocket": {
			get + upgrade + "websocket\r\n«Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==»\r\n\r\n",
			"HTTP/1.1 101 OK\r\n" + upgrade + "websocket\r\n«Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=»\r\n\r\n", "«" + long + long + "»", "«pong»",
		},
	} {
		t.Run(name, func(t *testing.T) {
			plain := strings.NewReplacer("«", "", "»", "").Replace
			from := sendRaw(t, "127.0.0.1", "127.0.0.1:17501", plain(turns[0]))
			_ = app.SetDeadline(time.Now().Add(poll.Limit))
			to, err := app.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer to.Close()
			_ = to.SetDeadline(time.Now().Add(poll.Limit))
			for n, text := range turns {
				if n > 0 {
					fmt.Fprint(from, plain(text))
				}
				expectText(t, to, plain(text[strings.Index(text, "«"):strings.Index(text, "»")]))
				from, to = to, from
			}
		})
	}
	for _, header := range []string{"Content-Length : 4", "Cookie: " + long + long[:20000]} {
		line, err := bufio.NewReader(sendRaw(t, "127.0.0.1", "127.0.0.1:17501", get+header+"\r\n\r\n")).ReadString('\n')
		if !strings.HasPrefix(line, "HTTP/1.1 4") {
			t.Errorf("%.20s: got %q, %v; want a refusal", header, line, err)
		}
	}
}

func TestHTTP2(t *testing.T) {
	t.Parallel()
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Large", r.Header.Get("Large"))
		w.Header().Set("Got", r.Proto)
	}))
	var open atomic.Int64
	app.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetHTTP1(true)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Start()
	defer app.Close()
	encryption := inFront(t, app.Listener.Addr(), Listener{Port: 17502, Certificate: "PEM"}, Listener{Port: 17503, Certificate: "PEM", HTTP: true},
		Listener{Port: 17504, Certificate: "PEM", HTTP: true, HTTP2: true})
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: encryption, ForceAttemptHTTP2: true}, Timeout: poll.Limit}
	large := strings.Repeat("x", maxHeaderBytes-200)
	for port, want := range map[int]string{17502: "HTTP/1.1 HTTP/1.1", 17503: "HTTP/2.0 HTTP/1.1", 17504: "HTTP/2.0 HTTP/2.0"} {
		req, _ := http.NewRequest(http.MethodGet, fmt.Sprint("https://127.0.0.1:", port), nil)
		req.Header.Set("Large", large)
		req.Header.Set("Content-Type", "application/grpc-web")
		resp, err := browser.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Proto + " " + resp.Header.Get("Got"); got != want || resp.Header.Get("Large") != large {
			t.Errorf("port %d: %s, %s and a header of %d bytes; want %s", port, resp.Status, got, len(resp.Header.Get("Large")), want)
		}
	}
	poll.Until(t, "only the port without HTTP keeps its connection to the instance", func() error {
		if n := open.Load(); n != 1 {
			return fmt.Errorf("%d are open", n)
		}
		return nil
	})
}

func TestGRPC(t *testing.T) {
	t.Parallel()
	app, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, states := grpc.NewServer(), health.NewServer()
	healthpb.RegisterHealthServer(server, states)
	go server.Serve(app)
	defer server.Stop()
	listeners := []Listener{
		{Port: 17505}, {Port: 17506, HTTP: true}, {Port: 17507, Certificate: "PEM"}, {Port: 17508, Certificate: "PEM", HTTP: true},
		{Port: 17509, HTTP: true, HTTP2: true, Instances: []Instance{{Name: "stopped", Addr: "127.0.0.8", Port: 17509}}},
	}
	encryption := inFront(t, app.Addr(), listeners...)
	for _, l := range listeners {
		t.Run(fmt.Sprint(l.Port), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
			defer cancel()
			security := insecure.NewCredentials()
			if l.Certificate != "" {
				security = credentials.NewTLS(encryption)
			}
			conn, err := grpc.NewClient(fmt.Sprint("127.0.0.1:", l.Port), grpc.WithTransportCredentials(security))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			client := healthpb.NewHealthClient(conn)
			for range 150 { // they stay open; HAProxy's own limit is 100
				stream, err := client.Watch(ctx, &healthpb.HealthCheckRequest{})
				if err == nil {
					_, err = stream.Recv()
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			for service, want := range map[string]codes.Code{"": codes.OK, strings.Repeat("x", 1<<20): codes.NotFound} {
				if _, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: service}); status.Code(err) != want {
					t.Errorf("got %v, want %v", err, want)
				}
			}
		})
	}
}

func TestServersLeavePublishedPorts(t *testing.T) {
	t.Parallel()
	got := Servers{First: 30000, Last: 30009, Published: []int{80, 30005, 30000, 30006, 40000}}.binds()
	if want := "    bind :30001-30004\n    bind :30007-30009\n"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
