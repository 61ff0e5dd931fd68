package haproxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/test/poll"
)

// TestAppLearnsThatAClientHasLeft closes whole connections, as a browser or curl does.
func TestAppLearnsThatAClientHasLeft(t *testing.T) {
	t.Parallel()
	arrived, left := make(chan string, 8), make(chan string, 8)
	quiet := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/first" {
			return
		}
		if r.URL.Path == "/events" {
			w.Header().Set("Content-Type", "text/event-stream")
			_ = http.NewResponseController(w).Flush()
		}
		arrived <- r.URL.Path
		select {
		case <-r.Context().Done():
			left <- r.URL.Path
		case <-t.Context().Done():
		}
	}
	site := siteWith(t, "web", "web.test", "", quiet)
	site.Compress = true
	old := site.Instances[0]
	old.Name = "old"
	old.Outdated = true
	port := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), HTTP: true, Instances: site.Instances}
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{site, siteOf("release.test", 1, site.Instances[0], old)}}, port)

	for _, url := range []string{"https://web.test", "https://release.test", fmt.Sprint("http://127.0.0.1:", port.Port)} {
		for _, request := range []string{"GET /events", "GET /poll", "GET /later", "POST /order"} {
			for _, http2 := range []bool{false, true} {
				var conn net.Conn
				transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: r.encryption.RootCAs}, ForceAttemptHTTP2: http2}
				transport.DialContext = func(_ context.Context, network, to string) (_ net.Conn, err error) {
					if conn != nil {
						return nil, net.ErrClosed
					}
					if strings.HasSuffix(to, ":443") {
						to = r.at["443"]
					}
					conn, err = net.Dial(network, to)
					return conn, err
				}
				c := &http.Client{Transport: transport}
				method, path, _ := strings.Cut(request, " ")
				if path == "/later" {
					visit(c, url+"/first")
				}
				req, _ := http.NewRequest(method, url+path, nil)
				go send(c, req)

				<-arrived
				conn.Close()
				select {
				case <-left:
				case <-time.After(poll.Limit):
					t.Fatalf("%s at %s, with HTTP/2 %t: the request is still open", request, url, http2)
				}
				if len(arrived) > 0 {
					t.Fatalf("%s at %s, with HTTP/2 %t: %s has arrived again", request, url, http2, <-arrived)
				}
			}
		}
	}

	r.awaitSessions(t, "no session is left", 0, func(session) bool { return true })
	stats, err := AskSiteStats(t.Context(), r.socket)
	if err != nil || stats.OwnErrors["web"]+stats.OwnErrors["release"] > 0 {
		t.Errorf("clients that leave count as errors: %v, %v", stats.OwnErrors, err)
	}
}

// TestStreamsAreMarked reads the mark from the first packet of each connection.
func TestStreamsAreMarked(t *testing.T) {
	t.Parallel()
	type markKey struct{}
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Context().Value(markKey{}))
	}))
	control := func(socket syscall.Conn, use func(fd int)) {
		raw, _ := socket.SyscallConn() // it is open
		_ = raw.Control(func(fd uintptr) { use(int(fd)) })
	}
	control(app.Listener.(*net.TCPListener), func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_SAVE_SYN, 1) })
	app.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		control(conn.(*net.TCPConn), func(fd int) {
			if packet, _ := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_SAVED_SYN); len(packet) > 1 { // it ends before a zero
				ctx = context.WithValue(ctx, markKey{}, fmt.Sprintf("%#x", packet[1]))
			}
		})
		return ctx
	}
	app.Start()
	defer app.Close()

	instances := instanceAt(app.Listener.Addr())
	port := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), HTTP: true, Instances: instances}
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{siteOf("web.test", 1, instances...)}}, port)
	const marked, plain = "200 " + StreamTOS, "200 <nil>"
	for _, url := range []string{"https://web.test", fmt.Sprint("http://127.0.0.1:", port.Port)} {
		c := r.oldClient()
		if strings.HasPrefix(url, "http:") {
			c = http.DefaultClient
		}
		for _, tc := range []struct {
			method string
			header http.Header
			want   string
		}{
			{"GET", http.Header{}, plain},
			{"GET", http.Header{"Accept": {"text/event-stream"}}, marked},
			{"GET", http.Header{"Accept": {"text/html, text/event-stream"}}, plain},
			{"POST", http.Header{"Accept": {"text/event-stream"}}, plain},
			{"GET", http.Header{"Connection": {"Upgrade"}, "Upgrade": {"WebSocket"}, "Sec-Websocket-Key": {socketKey}}, marked},
			{"GET", http.Header{"Connection": {"Upgrade"}, "Upgrade": {"h2c"}}, plain},
		} {
			req, _ := http.NewRequest(tc.method, url, nil)
			req.Header = tc.header
			if got := send(c, req); got != tc.want {
				t.Errorf("%s %s with %v: got %q, want %q", tc.method, url, tc.header, got, tc.want)
			}
		}
	}
}
