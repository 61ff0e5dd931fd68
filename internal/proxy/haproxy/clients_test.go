package haproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"devctl/test/poll"
)

func TestOneClientLeavesConnectionsForOthers(t *testing.T) {
	t.Parallel()
	const plain, encrypted, published = "127.0.0.1:17820", "127.0.0.1:17821", "127.0.0.1:17822"
	const proxy, balancer = "127.0.1.1", "127.0.2.1"
	site := siteWith(t, "web", "a.test", "", func(http.ResponseWriter, *http.Request) {})
	listener := Listener{Service: "web", Address: "127.0.0.9", Port: 17822, Published: []int{17822}, Instances: site.Instances}
	front := Front{Sites: []Site{site}, Trusted: []string{proxy + "/32"}, External: External{Ranges: []string{balancer + "/32"}}}

	r := prepareFront(t, 17820, 17821, front, listener)
	r.changes = []string{fmt.Sprint("gt ", clientConnections), "gt 2", "bind :17822", "bind " + published, "bind :7030", "bind 127.0.0.1:17823"}
	r.start(t, front)

	const request = "GET / HTTP/1.1\r\nHost: a.test\r\n\r\n"
	visitor := func(address string) string { return "PROXY TCP4 " + address + " 127.0.0.1 1024 80\r\n" }
	connect := func(from, to, text string) (net.Conn, error) { // the proxy may reset it at once
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", to)
		if err != nil {
			return nil, err
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(poll.Limit))
		if text != "" {
			fmt.Fprint(conn, text)
			_, err = io.ReadFull(conn, make([]byte, len("HTTP")))
		}
		return conn, err
	}
	for _, tc := range []struct {
		name, from, to, header string
		want                   int // of three connections
	}{
		{"a client", "127.0.0.2", plain, "", 2},
		{"that client at another port", "127.0.0.2", published, "", 0},
		{"another client", "127.0.0.3", published, "", 2},
		{"a service", "127.0.0.3", "127.0.0.9:17822", "", 3},
		{"a trusted proxy", proxy, plain, "", 3},
		{"a visitor of the load balancer", balancer, plain, visitor("192.0.2.1"), 2},
		{"another visitor", balancer, plain, visitor("192.0.2.2"), 2},
		{"a trusted proxy before the load balancer", balancer, plain, visitor(proxy), 3},
	} {
		served := 0
		for range 3 {
			if _, err := connect(tc.from, tc.to, tc.header+request); err == nil {
				served++
			}
		}
		if served != tc.want {
			t.Errorf("%s has %d connections, want %d", tc.name, served, tc.want)
		}
	}

	var silent []net.Conn
	poll.Until(t, "connections without a handshake count", func() error {
		if conn, err := connect("127.0.0.4", encrypted, ""); err == nil {
			silent = append(silent, conn)
		}
		if conn, err := connect("127.0.0.4", plain, request); err == nil {
			conn.Close()
			return errors.New("one more is served")
		}
		return nil
	})

	for _, conn := range silent {
		conn.Close()
	}
	poll.Until(t, "closed connections make room", func() error {
		_, err := connect("127.0.0.4", plain, request)
		return err
	})
}
