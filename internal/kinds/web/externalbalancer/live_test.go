package externalbalancer

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

func tellClient(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header["X-Forwarded-For"]) }

func TestVisitorsKeepTheirAddresses(t *testing.T) {
	t.Parallel()
	l := newLab(t, "127.0.8", 2, tellClient)
	// Not every machine has IPv6 on loopback.
	const withIPv6 = "tcp-request connection set-src ipv6(2001:db8::7)\n  tcp-request connection set-dst ipv6(2001:db8::9)"
	l.startBalancer(
		l.listen("127.0.8.9:17401", tlsPort, fromBalancer+" send-proxy"),
		l.listen("127.0.8.9:17402", tlsPort, fromBalancer+" send-proxy-v2"),
		l.listen("127.0.8.9:17403", tlsPort, fromBalancer+" send-proxy", withIPv6),
		l.listen("127.0.8.9:17404", tlsPort, fromBalancer+" send-proxy-v2", withIPv6),
		l.listen("127.0.8.9:17405", plainPort, fromBalancer+" send-proxy-v2"),
		l.listen("127.0.8.9:17406", plainPort, " send-proxy"))
	const page = "https://" + host
	const challenge = "http://" + host + "/.well-known/acme-challenge/token"
	for name, tc := range map[string]struct{ address, url, want string }{
		"version 1":           {"127.0.8.9:17401", page, "200 [" + visitorSource + "]"},
		"version 2":           {"127.0.8.9:17402", page, "200 [" + visitorSource + "]"},
		"version 1 with IPv6": {"127.0.8.9:17403", page, "200 [2001:db8::7]"},
		"version 2 with IPv6": {"127.0.8.9:17404", page, "200 [2001:db8::7]"},
		"a direct client":     {"127.0.8.1:17443", page, "200 [" + visitorSource + "]"},
		"a challenge":         {"127.0.8.9:17405", challenge, "200 token.print"},
	} {
		if got := send(visitor(tc.address, true), tc.url); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}

	other, err := net.Dial("tcp", "127.0.8.9:17406") // it is refused before it has sent a request
	must(t, err)
	defer other.Close()
	must(t, other.SetDeadline(time.Now().Add(poll.Limit)))
	if got, err := io.ReadAll(other); !strings.HasPrefix(string(got), "HTTP/1.1 400 ") {
		t.Errorf("a header from others: got %q, %v; want status 400", got, err)
	}
}

func TestHealthPort(t *testing.T) {
	t.Parallel()
	l := newLab(t, "127.0.9", 2, tellClient)
	first := l.servers[0]
	want := func(state haproxy.HealthState, status string) {
		t.Helper()
		if got, err := first.health.State(t.Context()); got != state || err != nil {
			t.Errorf("the state is %+v, %v; want %+v", got, err, state)
		}
		const version2 = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
		for _, header := range []string{"", "PROXY TCP4 192.0.2.1 192.0.2.2 1 7030\r\n", version2} {
			conn, err := net.Dial("tcp", first.address+":7030")
			must(t, err)
			fmt.Fprint(conn, header, "GET / HTTP/1.1\r\nHost: any\r\n\r\n")
			answer, err := io.ReadAll(conn)
			conn.Close()
			if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 "+status) {
				t.Errorf("after %q: got %q, %v; want %s", header, answer, err, status)
			}
		}
	}
	ctx := t.Context()
	process := haproxy.Worker(ctx, string(first.health))

	want(haproxy.HealthState{}, "503")
	must(t, first.health.Pass(ctx, first.name))
	want(haproxy.HealthState{Serving: true}, "200")
	must(t, first.health.SetCutOff(ctx, true))
	want(haproxy.HealthState{Serving: true, CutOff: true}, "200")
	must(t, first.health.Withdraw(ctx))
	want(haproxy.HealthState{CutOff: true}, "503")
	must(t, first.health.SetCutOff(ctx, false))
	must(t, first.health.Fail(ctx))
	must(t, first.health.Pass(ctx, first.name))
	want(haproxy.HealthState{Serving: true, Leaving: true}, "503")
	if now := haproxy.Worker(ctx, string(first.health)); now != process {
		t.Errorf("the proxy has reloaded: process %q became %q", process, now)
	}

	must(t, first.health.Drain(ctx)) // it reloads
	want(haproxy.HealthState{Serving: true, Leaving: true}, "503")
}

// TestLeaveFailsNoRequest kills a proxy as soon as it has left. Clients write meanwhile, and keep their connections.
func TestLeaveFailsNoRequest(t *testing.T) {
	size.Long(t, "a server waits for its load balancer")
	t.Parallel()
	l := newLab(t, "127.0.10", 2, func(w http.ResponseWriter, r *http.Request) {
		wait, _ := time.ParseDuration(r.FormValue("wait"))
		time.Sleep(wait) // a slow request
	})
	l.join()
	const address = "127.0.10.9:17401"
	l.startBalancer(l.listen(address, tlsPort, right))

	var clients sync.WaitGroup
	stop := make(chan struct{})
	for _, wait := range []string{"0s", "300ms", "18s"} {
		for number := range 4 {
			client := visitor(address, number < 2)
			clients.Go(func() {
				for {
					if got := send(client, "https://"+host+"/?wait="+wait); got != "200 " {
						t.Errorf("client %d, whose requests take %s: %s", number, wait, got)
						return
					}
					select {
					case <-stop:
						return
					case <-time.After(50 * time.Millisecond):
					}
				}
			})
		}
	}
	first := l.servers[0]
	must(t, first.leave(t.Context(), first.address, l.log()))
	program.Kill(first.process)
	for range 10 {
		if got := send(visitor(address, true), "https://"+host); got != "200 " {
			t.Errorf("a new client: %s", got)
		}
	}
	close(stop)
	clients.Wait()
}

func TestTrialNamesWrongSettings(t *testing.T) {
	size.Long(t, "a missing server shows after a wait")
	t.Parallel()
	l := newLab(t, "127.0.11", 2, tellClient)
	l.join()
	trial := func(port int, encrypted bool) error {
		return Trial{
			Address: fmt.Sprint("127.0.11.9:", port), TLS: encrypted, Host: host,
			Servers: []string{"main-1", "main-2"}, Patience: 5 * time.Second,
		}.Run(t.Context())
	}
	wantFix := func(name string, err error, want string) {
		t.Helper()
		if fault, is := errors.AsType[*Fault](err); !is || !strings.Contains(fault.Fix, want) {
			t.Errorf("%s: got %#v, want a fault with %q", name, err, want)
		}
	}

	l.startBalancer(l.listen("127.0.11.9:17400", tlsPort, fromBalancer+" send-proxy"))
	l.passing() // the questions of other servers are not checks
	wantFix("no checks", trial(17400, true), useHealthPort)

	const proxyOn = fromBalancer + " send-proxy"
	cases := []struct {
		name          string
		encrypted     bool
		bind          string
		port          int
		options, more string
		want          string
	}{
		{name: "right for HTTP", port: plainPort, options: right},
		{name: "right for HTTPS", encrypted: true, port: tlsPort, options: right + " check-send-proxy"},
		{name: "PROXY off", port: plainPort, options: fromBalancer, want: useProxy},
		{name: "PROXY off for HTTPS", encrypted: true, port: tlsPort, options: fromBalancer, want: useProxy},
		{name: "another address", port: plainPort, options: " send-proxy", want: Setting},
		{name: "both", encrypted: true, port: tlsPort, options: " source 127.0.7.3", want: useRange},
		{name: "from its public address", port: plainPort, options: " source 127.0.11.9", want: "add 127.0.11.9/32"},
		{name: "it keeps the visitor's address", port: plainPort, options: " send-proxy-v2", want: useOwnAddress},
		{name: "it keeps it for HTTPS", encrypted: true, port: tlsPort, options: " send-proxy-v2", want: useOwnAddress},
		{name: "HTTP mode", port: plainPort, options: proxyOn, more: "mode http\n  option forwardfor", want: useTCP},
		{name: "it ends TLS", encrypted: true, bind: " ssl crt " + l.certificate, port: plainPort, options: proxyOn, want: useTCP},
		{name: "it ends TLS, for 443", encrypted: true, bind: " ssl crt " + l.certificate, port: tlsPort, options: proxyOn,
			more: "mode http", want: useTCP},
		{name: "443 to 80", encrypted: true, port: plainPort, options: proxyOn, want: usePorts},
		{name: "80 to 443", port: tlsPort, options: proxyOn, want: "the same port"},
		{name: "a server is missing", port: plainPort, options: right, more: "balance first", want: "all servers as targets"},
	}
	var sections []string
	for i, tc := range cases {
		sections = append(sections, l.listen(fmt.Sprint("127.0.11.9:", 17401+i, tc.bind), tc.port, tc.options, tc.more))
	}
	l.startBalancer(sections...)
	for i, tc := range cases {
		err := trial(17401+i, tc.encrypted)
		if tc.want != "" {
			wantFix(tc.name, err, tc.want)
		} else if err != nil {
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}
