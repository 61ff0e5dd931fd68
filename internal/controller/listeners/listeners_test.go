package listeners

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"testing"
	"time"

	"devctl/internal/pki"
	"devctl/test/poll"
)

// serve starts a server on the loopback interface. get asks it with a certificate, from 127.0.0.1.
func serve(t *testing.T, wrap func(*http.Server, net.Listener, *tls.Config) net.Listener) (address string, get func() error) {
	t.Helper()
	ca, _ := pki.NewAuthority("test", time.Now())
	own, _ := ca.Issue(pki.Profile{CommonName: "test", Addresses: []string{"127.0.0.1"}, Server: true, Client: true}, time.Now())
	config, err := pki.ServerTLS(ca.Cert, own)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.NotFoundHandler(), ErrorLog: log.New(io.Discard, "", 0)}
	t.Cleanup(func() { srv.Close() })
	go srv.Serve(wrap(srv, l, config))
	config, _ = pki.ClientTLS(ca.Cert, own)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: poll.Limit}
	return l.Addr().String(), func() error {
		resp, err := client.Get("https://" + l.Addr().String())
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
}

func TestSilentClientsKeepNoUserOut(t *testing.T) {
	t.Parallel()
	address, get := serve(t, func(srv *http.Server, l net.Listener, config *tls.Config) net.Listener {
		return BoundHandshakes(srv, l, config, "192.0.2.1")
	})
	dial := func(host int) net.Conn {
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(host))}}).Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	closed := func(what string, conn net.Conn) {
		_ = conn.SetDeadline(time.Now().Add(poll.Limit))
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("%s was not closed: %v", what, err)
		}
	}
	var silent []net.Conn
	for i := range maxWaiting {
		silent = append(silent, dial(1+i/maxPerAddress))
	}
	closed("one more connection of an address", dial(1))
	for range 2 * maxPerAddress {
		if err := get(); err != nil {
			t.Fatal(err)
		}
	}
	closed("the oldest connection", silent[0])
}
