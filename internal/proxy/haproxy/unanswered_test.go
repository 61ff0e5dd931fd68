package haproxy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/api"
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
		{Site: api.Site{Host: "host.test", Port: 80}, Service: "web", Instances: instances},
		{Site: api.Site{Host: "h2c.test", Port: 81}, Service: "web", Instances: instances, HTTP2: true},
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
	site := Site{Site: api.Site{Host: "a.test", Port: 80}, Service: "web", Instances: instanceAt(app.Listener.Addr())}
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
