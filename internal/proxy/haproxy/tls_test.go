package haproxy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// certify writes a certificate for 127.0.0.1 and its key to a file. It returns how clients check the certificate.
func certify(t *testing.T, path string) *tls.Config {
	t.Helper()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	own, err := ca.Issue(pki.Profile{CommonName: "endpoint", Addresses: []string{"127.0.0.1"}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, own.Cert+own.Key)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(ca.Cert))
	return &tls.Config{RootCAs: roots}
}

// TestTLSRequired checks that only health checks of the same machine need no TLS.
func TestTLSRequired(t *testing.T) {
	t.Parallel()
	sock, conf, encryption := configure(t, api.BalancerSpec{Port: 17013, StatsPort: 17023, TLS: api.TLSRequired})
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	poll.Until(t, "HAProxy answers", func() error {
		_, err := Reconcile(t.Context(), sock, nil)
		return err
	})
	encryption.ServerName = "127.0.0.1" // for which the certificate is valid
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: encryption}}
	for url, want := range map[string]int{
		"http://127.0.0.1:17023/livez": http.StatusOK, "https://127.0.0.2:17023/livez": http.StatusOK, "http://127.0.0.2:17023/livez": 0,
	} {
		got := 0
		if resp, err := client.Get(url); err == nil {
			resp.Body.Close()
			got = resp.StatusCode
		}
		if got != want {
			t.Errorf("%s: status %d, want %d", url, got, want)
		}
	}
	conn, err := tls.Dial("tcp", "127.0.0.2:17013", encryption)
	if err != nil {
		t.Fatalf("the port for Redis clients: %v", err)
	}
	conn.Close()
}

// TestServerTLS connects to a Redis server on request, with and without TLS, and to a service with a certificate.
func TestServerTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	own, conf := filepath.Join(dir, "endpoint.pem"), filepath.Join(dir, "haproxy.cfg")
	encryption := certify(t, own)
	program.Start(t, "redis-server", "--port", "17035", "--save", "", "--dir", dir)
	instances := []Instance{{Name: "cache-1", Addr: "127.0.0.1", Port: 17035}}
	route := Route{Copies: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:17035")}}
	files := ServicesFiles([]Listener{{Service: "store", Port: 6379, Published: []int{17036}, Certificate: "PEM", Instances: instances}},
		Servers{First: 17037, Last: 17039, TLS: api.TLSRequired, Plain: []int{17038},
			Internal: []int{17039}, Insiders: []string{"127.0.0.3"}, Routes: map[int]Route{17037: route, 17038: route, 17039: route}})
	write(t, conf, strings.NewReplacer(files[1].Path, own, files[2].Path, own).Replace(files[0].Content))
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	from := net.IPv4(127, 0, 0, 2)
	ping := func(port int, config *tls.Config) error {
		outside := &net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}
		dial := outside.DialContext
		if config != nil {
			dial = (&tls.Dialer{NetDialer: outside, Config: config}).DialContext
		}
		client := goredis.NewClient(&goredis.Options{Addr: fmt.Sprint("127.0.0.1:", port), Protocol: 2, DisableIdentity: true, Dialer: dial})
		defer client.Close()
		return client.Ping(t.Context()).Err()
	}
	poll.Until(t, "a client without TLS is served", func() error { return ping(17038, nil) })
	for _, port := range []int{17038, 17036, 17037} {
		if err := ping(port, encryption); err != nil {
			t.Errorf("port %d with TLS: %v", port, err)
		}
	}
	for _, port := range []int{17036, 17037, 17039} {
		if err := ping(port, nil); err == nil {
			t.Errorf("port %d accepts clients without TLS", port)
		}
	}
	from = net.IPv4(127, 0, 0, 3)
	if named, other := ping(17039, nil), ping(17037, nil); named != nil || other == nil {
		t.Errorf("without TLS, a service gets %v from its server, and %v from another one", named, other)
	}
}

// TestFullBalancer checks that clients leave room for the check that keeps the address on this node.
func TestFullBalancer(t *testing.T) {
	t.Parallel()
	for i, mode := range []string{"", api.TLSOptional} {
		spec := api.BalancerSpec{Port: 17090 + i, StatsPort: 17092 + i, TLS: mode}
		sock, conf, encryption := configure(t, spec)
		text, err := os.ReadFile(conf)
		if err != nil {
			t.Fatal(err)
		}
		// Clients wait for a server for ever.
		write(t, conf, strings.NewReplacer("maxconn 8000", "maxconn 12", fmt.Sprint(" ", maxClients), " 6", "inspect-delay 2s", "inspect-delay 1h").Replace(string(text)))
		program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
		poll.Until(t, "HAProxy answers", func() error {
			_, err := Reconcile(t.Context(), sock, nil)
			return err
		})
		for range 6 { // 12 connections if they are encrypted
			for range map[string]int{"": 2, api.TLSOptional: 1}[mode] {
				conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", spec.Port))
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				if mode != "" {
					encryption.ServerName = "127.0.0.1"
					_ = conn.SetDeadline(time.Now().Add(poll.Limit))
					_ = tls.Client(conn, encryption).Handshake() // the later ones are refused
				}
			}
		}
		poll.Until(t, "the clients have arrived, and the check passes", func() error {
			info, err := ask(t.Context(), sock, "show info")
			if open, _ := strconv.Atoi(restOfLine(info, "\nCurrConns: ")); open < 6 {
				return fmt.Errorf("%d connections, %v", open, err)
			}
			return Serves(fmt.Sprint(spec.StatsPort))(t.Context())
		})
	}
}
