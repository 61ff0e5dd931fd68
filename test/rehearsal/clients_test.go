package rehearsal

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
)

// The data of the scenario.
const (
	keys   = 30 // enough for all shards
	server = "cache"
	value  = "written at the start"
)

type outputs struct {
	API      []string
	CA       string
	Endpoint struct{ Address string }
	Redis    struct{ TLSURL string }
}

func readOutputs(l *lab.Lab) outputs {
	o, err := ask[outputs](l, "outputs", "--show-secrets")
	l.Check(err)
	return o
}

func dialer(source string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}, Timeout: 5 * time.Second}
}

func (o outputs) trust() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(o.CA))
	return &tls.Config{RootCAs: roots}
}

// dial connects as a client that trusts the stack's certificate.
func (o outputs) dial(ctx context.Context, protocol, address string) (net.Conn, error) {
	return (&tls.Dialer{NetDialer: dialer(network.Client), Config: o.trust()}).DialContext(ctx, protocol, address)
}

func wantText(got string, err error, want string) error {
	if err == nil && got != want {
		return fmt.Errorf("it is %q, want %q", got, want)
	}
	return err
}

// eachKey calls a function for the keys in the Redis Cluster, with a new client. Without shards, there are none.
func (s *scenario) eachKey(do func(ctx context.Context, c *redis.ClusterClient, key string) error) error {
	if s.shards() == 0 {
		return nil
	}
	o := readOutputs(s.Lab)
	options, err := redis.ParseClusterURL(o.Redis.TLSURL)
	s.Check(err)
	options.Dialer = o.dial
	c := redis.NewClusterClient(options)
	defer func() { _ = c.Close() }()
	for i := range keys {
		if err := do(s.T.Context(), c, strconv.Itoa(i)); err != nil {
			return fmt.Errorf("key %d: %w", i, err)
		}
	}
	return nil
}

// checkCluster reads the keys. Appending nothing shows that their shards accept writes.
func (s *scenario) checkCluster() error {
	return s.eachKey(func(ctx context.Context, c *redis.ClusterClient, key string) error {
		got, err := c.Get(ctx, key).Result()
		return errors.Join(wantText(got, err, value), c.Append(ctx, key, "").Err())
	})
}

func (s *scenario) checkServer() error {
	shown, err := ask[struct{ TLSURL string }](s.Lab, "redis", "show", server, "--show-secrets")
	if err != nil {
		return err
	}
	options, err := redis.ParseURL(shown.TLSURL)
	s.Check(err)
	options.Dialer = readOutputs(s.Lab).dial
	c := redis.NewClient(options)
	defer func() { _ = c.Close() }()
	got, err := c.Get(s.T.Context(), "key").Result()
	return errors.Join(wantText(got, err, value), c.Append(s.T.Context(), "key", "").Err())
}

// checkPage requests a page from the published port.
func checkPage(l *lab.Lab, path, want string) error { return checkPageAt(l, 8080, path, want) }

func checkPageAt(l *lab.Lab, port int, path, want string) error {
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: dialer(network.Client).DialContext, DisableKeepAlives: true}}
	resp, err := client.Get("http://" + net.JoinHostPort(readOutputs(l).Endpoint.Address, strconv.Itoa(port)) + path)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	got, err := io.ReadAll(resp.Body)
	return wantText(string(got), err, want)
}

// checkVolume reads the note, and checks that the service still owns the volume.
func (s *scenario) checkVolume() error {
	if err := checkPage(s.Lab, "/store/note", value); err != nil {
		return err
	}
	owner, err := s.Try("exec", s.volumeNode(), "--", "sh", "-c", "stat --format=%u "+api.VolumesDir+"/*notes/_data")
	return wantText(owner, err, "1000\n")
}

func (s *scenario) writeData() {
	poll.Until(s.T, "write the keys", func() error {
		return s.eachKey(func(ctx context.Context, c *redis.ClusterClient, key string) error {
			return c.Set(ctx, key, value, 0).Err()
		})
	})
	s.Devctl("redis", "send", "--to", server, "SET", "key", value)
	s.Devctl("exec", "store", "--", "/app", "note", value)
	s.checks = map[string]func() error{"the Redis server": s.checkServer, "the volume": s.checkVolume}
	if s.shards() > 0 {
		s.checks["the Redis Cluster"] = s.checkCluster
	}
}

// spoilData deletes the keys and overwrites the note.
func (s *scenario) spoilData() {
	poll.Until(s.T, "delete the keys", func() error {
		return s.eachKey(func(ctx context.Context, c *redis.ClusterClient, key string) error { return c.Del(ctx, key).Err() })
	})
	s.Devctl("redis", "send", "--to", server, "DEL", "key")
	s.Devctl("exec", "store", "--", "/app", "note", "a mistake")
	poll.Until(s.T, "the wrong note", func() error { return checkPage(s.Lab, "/store/note", "a mistake") })
}

// checkFirewall expects silence from closed ports. Without a firewall, a machine would accept or refuse the connection.
func (s *scenario) checkFirewall() {
	const stranger = network.API // in none of the spec's ranges
	o := readOutputs(s.Lab)
	controller, err := url.Parse(o.API[0])
	s.Check(err)
	endpoint, main := o.Endpoint.Address, controller.Hostname()
	type rule struct {
		host             string
		port             int
		allowed, refused string
	}
	rules := []rule{
		{endpoint, 8080, network.Client, stranger},
		{endpoint, 7020, network.Admin, network.Client},
		{endpoint, api.AgentPort, "", network.Admin},
		{main, 22, network.Admin, network.Client},
		{main, api.ControllerPort, network.Admin, network.Client},
		{main, api.EtcdClientPort, "", network.Admin},
	}
	if s.shards() > 0 {
		rules = append(rules, rule{endpoint, 7010, network.Client, stranger})
	}
	for _, c := range rules {
		address := net.JoinHostPort(c.host, strconv.Itoa(c.port))
		connect := func(source string) error {
			d := dialer(source)
			d.Timeout = time.Second
			conn, err := d.Dial("tcp", address)
			if err != nil {
				return err
			}
			return conn.Close()
		}
		if c.allowed != "" {
			poll.Until(s.T, address+" from "+c.allowed, func() error { return connect(c.allowed) })
		}
		if err := connect(c.refused); !os.IsTimeout(err) {
			s.T.Errorf("%s is not closed for %s: %v", address, c.refused, err)
		}
	}

	// Between nodes: the agents only listen to main nodes.
	target := s.node("data-1").Address
	other := "data-2"
	if s.data == 1 {
		other = s.waitHealthy().Endpoint.Holder
	}
	for from, exit := range map[string]string{"main-1": "0\n", other: "124\n"} {
		poll.Until(s.T, "a connection from "+from+" to an agent", func() error {
			got, err := s.Try("exec", from, "--", "sh", "-c", fmt.Sprintf("timeout 3 bash -c ': </dev/tcp/%s/%d'; echo $?", target, api.AgentPort))
			return wantText(got, err, exit)
		})
	}
}
