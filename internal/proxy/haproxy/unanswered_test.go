package haproxy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/test/poll"
	"devctl/test/program"
)

// TestBrokenPostArrivesOnce uses curl, which repeats a request like a browser if the proxy gives it no answer.
func TestBrokenPostArrivesOnce(t *testing.T) {
	t.Parallel()
	var arrived atomic.Int64
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.FormValue("order") != "" && r.URL.Path == "/crash" {
			arrived.Add(1)
			panic(http.ErrAbortHandler)
		}
	}))
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetHTTP1(true)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Start()
	defer app.Close()
	instances := instanceAt(app.Listener.Addr())
	startFront(t, 17320, 17321, Front{Sites: []Site{
		{Host: "host.test", Port: 80, Service: "web", Instances: instances},
		{Host: "h2c.test", Port: 81, Service: "web", Instances: instances, HTTP2: true},
	}})
	inFront(t, app.Listener.Addr(),
		Listener{Port: 17322, Certificate: "PEM", HTTP: true},
		Listener{Port: 17323, Certificate: "PEM", HTTP: true, HTTP2: true})

	for _, address := range []string{"host.test:17321", "h2c.test:17321", "port.test:17322", "h2c.test:17323"} {
		for _, version := range []string{"--http1.1", "--http2"} {
			got := program.Must(t, "curl", "--silent", "--insecure", "--noproxy", "*", version, "--data", "order=1",
				"--resolve", address+":127.0.0.1", "--write-out", "%{http_code} ",
				"https://"+address+"/first", "https://"+address+"/crash")
			const want = "200 The service has given no valid answer.\n502"
			if count := arrived.Swap(0); count != 1 || strings.TrimSpace(got) != want {
				t.Errorf("%s %s: the POST arrived %d times, and curl printed %q", address, version, count, got)
			}
		}
	}
}

// TestBrokenGetArrivesTwice asks for a page that always breaks its connection, and for one that only does so once.
func TestBrokenGetArrivesTwice(t *testing.T) {
	t.Parallel()
	var arrived atomic.Int64
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/first" {
			return
		}
		if count := arrived.Add(1); r.URL.Path == "/always" || count == 1 {
			panic(http.ErrAbortHandler)
		}
	}))
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetHTTP1(true)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Start()
	defer app.Close()
	instances := instanceAt(app.Listener.Addr())
	old := Instance{Name: "old", Addr: instances[0].Addr, Port: instances[0].Port, Outdated: true}
	startFront(t, 17326, 17327, Front{Sites: []Site{
		{Host: "host.test", Port: 80, Service: "web", Instances: instances, Compress: true},
		{Host: "h2c.test", Port: 81, Service: "web", Instances: instances, HTTP2: true},
		{Host: "release.test", Port: 82, Service: "web", Instances: []Instance{instances[0], old}},
	}})
	inFront(t, app.Listener.Addr(),
		Listener{Port: 17328, Certificate: "PEM", HTTP: true},
		Listener{Port: 17329, Certificate: "PEM", HTTP: true, HTTP2: true})

	addresses := []string{"host.test:17327", "h2c.test:17327", "release.test:17327", "port.test:17328", "h2c.test:17329"}
	for _, address := range addresses {
		for _, version := range []string{"--http1.1", "--http2"} {
			for _, tc := range []struct{ paths, want string }{
				{"always", "502"}, {"{first,always}", "502"}, {"once", "200"}, {"{first,once}", "200"},
			} {
				got := program.Must(t, "curl", "--silent", "--insecure", "--noproxy", "*", version, "--max-time", "60",
					"--resolve", address+":127.0.0.1", "--write-out", "%{http_code}", "https://"+address+"/"+tc.paths)
				if count := arrived.Swap(0); count != 2 || !strings.HasSuffix(got, tc.want) {
					t.Errorf("%s %s %s: the GET arrived %d times, and curl printed %q", address, version, tc.paths, count, got)
				}
			}
		}
	}
}

// TestRefusedRequestsWait starts the only instance after more retries than a delivered request gets.
func TestRefusedRequestsWait(t *testing.T) {
	t.Parallel()
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 17332}
	site := Site{Host: "a.test", Port: 80, Service: "web", Instances: instanceAt(address)}
	front := runFront(t, 17330, 17331, Front{Sites: []Site{site}})
	answers := make(chan string, 3)
	go func() { answers <- answer(front.client(), "GET", "https://a.test/", "") }()
	go func() { answers <- answer(front.oldClient(), "GET", "https://a.test/", "") }()
	go func() { answers <- answer(front.client(), "POST", "https://a.test/", "") }()
	time.Sleep(4 * time.Second) // the instance boots
	listener, err := net.ListenTCP("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	app := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go app.Serve(listener)
	defer app.Close()
	for range cap(answers) {
		if got := <-answers; got != "200 " {
			t.Errorf("got %.100q", got)
		}
	}
}

// TestEarlyAnswerArrives uses Node.js, which resets the connection after an answer that ends it.
func TestEarlyAnswerArrives(t *testing.T) {
	t.Parallel()
	const script = `require("http").createServer((_, answer) => answer.writeHead(413, {Connection: "close"}).end())
		.listen(17335, "127.0.0.1")`
	program.Start(t, "node", "-e", script)
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 17335}
	site := Site{Host: "a.test", Port: 80, Service: "web", Instances: instanceAt(address)}
	startFront(t, 17333, 17334, Front{Sites: []Site{site}})
	inFront(t, address, Listener{Port: 17336, Certificate: "PEM", HTTP: true})
	upload := filepath.Join(t.TempDir(), "upload")
	write(t, upload, strings.Repeat("x", 20<<20))
	for _, address := range []string{"a.test:17334", "port.test:17336"} {
		for range 10 {
			got := program.Must(t, "curl", "--silent", "--insecure", "--noproxy", "*", "--http1.1", "--header", "Expect:",
				"--upload-file", upload, "--resolve", address+":127.0.0.1", "--write-out", "%{http_code}", "https://"+address)
			if got != "413" {
				t.Errorf("%s: curl printed %q", address, got)
			}
		}
	}
}

// TestIdleClientsHoldNoInstance checks what a drain relies on: each connection to an instance soon ends after its request.
func TestIdleClientsHoldNoInstance(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	app := httptest.NewUnstartedServer(http.NotFoundHandler())
	app.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	app.Start()
	defer app.Close()
	site := Site{Host: "a.test", Port: 80, Service: "web", Instances: instanceAt(app.Listener.Addr())}
	client, _ := startFront(t, 17324, 17325, Front{Sites: []Site{site}})
	for _, method := range []string{"GET", "POST", "GET"} {
		if got := answer(client, method, "https://a.test/", ""); !strings.HasPrefix(got, "404 404") {
			t.Fatalf("%s: got %q", method, got)
		}
	}
	poll.Until(t, "the instance has no connections", func() error {
		if count := open.Load(); count > 0 {
			return fmt.Errorf("it has %d", count)
		}
		return nil
	})
}
