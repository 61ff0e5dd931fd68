package rehearsal

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

const (
	balancerNumber = 60 // on the LAN
	mirrorHost     = "mirror.example.test"
)

// balancer is Debian's HAProxy in the place of a hosting company's load balancer.
type balancer struct {
	*lab.Servers
	ipv4, ipv6   string
	afterFailure string
	process      *exec.Cmd
}

func newBalancer(l *lab.Servers) *balancer {
	b := &balancer{Servers: l, afterFailure: giveUp}
	b.ipv4, b.ipv6 = network.OnLAN(balancerNumber)
	program.Must(l.T, "ip", "address", "replace", b.ipv4+"/32", "dev", "lan")
	program.Must(l.T, "ip", "address", "replace", b.ipv6+"/128", "dev", "lan", "nodad")
	return b
}

const balancerDefaults = `defaults
    mode tcp
    timeout client 5m
    timeout server 5m
    timeout check 2s
    balance roundrobin
    option httpchk GET /
`

// What a balancer does after a failed connection. In planned events, it must not hide a server that leaves too early.
const (
	giveUp     = "    timeout connect 5s\n    retries 0\n"
	tryAnother = "    timeout connect 1s\n    retries 2\n    option redispatch 1\n"
)

// restart gives the balancer the settings of the guide. Its targets are all servers that the stack may get.
func (b *balancer) restart(proxyProtocol bool) {
	b.stop()
	options := fmt.Sprintf("source %s check port %d inter 3s fall 2 rise 1", b.ipv4, externalbalancer.HealthPort)
	if proxyProtocol {
		options += " send-proxy-v2"
	}
	config := balancerDefaults + b.afterFailure
	for _, port := range []int{api.HTTPPort, api.HTTPSPort} {
		config += fmt.Sprintf("listen port-%[1]d\n    bind %[2]s:%[1]d\n    bind [%[3]s]:%[1]d\n", port, b.ipv4, b.ipv6)
		for number := firstServer.Number; number <= extraServer.Number; number++ {
			target, _ := network.OnLAN(number)
			config += fmt.Sprintf("    server server-%d %s:%d %s\n", number, target, port, options)
		}
	}
	file := filepath.Join(b.Whole.TempDir(), "haproxy.cfg")
	b.Check(os.WriteFile(file, []byte(config), 0o600))
	b.process = program.Start(b.Whole, program.HAProxy(b.T), "-db", "-n", "2000", "-f", file)
}

// check returns the status of a server's health port.
func (b *balancer) check(server string) (int, error) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: dialer(b.ipv4).DialContext, DisableKeepAlives: true}}
	answer, err := client.Get(fmt.Sprintf("http://%s:%d/", server, externalbalancer.HealthPort))
	if err != nil {
		return 0, err
	}
	return answer.StatusCode, answer.Body.Close()
}

func (b *balancer) stop() {
	if b.process != nil {
		program.Kill(b.process)
	}
}

// useBalancer puts the stack behind a load balancer, and leaves it there.
func (s *shop) useBalancer() {
	s.startBalancer()
	s.checkVisitorAddresses()
	if report := s.must("verify"); !strings.Contains(report, s.balancer.ipv4+" leads to each server") {
		s.T.Error("verify has not tried the balancer")
	}

	s.balancer.restart(false)
	said, err := s.run("verify")
	s.wantRefusal(said, err, "turn on the PROXY protocol")
	s.balancer.restart(true)
	s.awaitBalancer()
}

// startBalancer changes the spec first and DNS afterwards, as the guide says.
func (s *shop) startBalancer() {
	if s.balancer == nil {
		s.balancer = newBalancer(s.Servers)
	}
	s.balancer.restart(true)
	s.set("endpoint", map[string]any{"balancers": []string{s.balancer.ipv4 + "/32"}})
	s.must("up")
	s.resolveHosts(s.balancer.ipv4)
	s.awaitBalancer()
}

// awaitBalancer waits until the balancer uses exactly the stack's servers. At its start, it takes all targets for healthy.
func (s *shop) awaitBalancer() {
	trial := externalbalancer.Trial{
		Address: net.JoinHostPort(s.balancer.ipv4, "443"), TLS: true, Host: shopHost,
		Servers: slices.Collect(maps.Keys(s.nodes)), Patience: 10 * time.Second,
	}
	s.Until("the balancer", func() error { return trial.Run(s.T.Context()) })
	s.checkOrders(s.balancer.ipv4)
}

// cutLinks separates one server from the others, and then all. Only in the first case may a health port fail.
func (s *shop) cutLinks() {
	third := s.nodes["main-3"]
	func() {
		defer s.closeLinks(third)()
		s.awaitHealthPort(third, http.StatusServiceUnavailable)
		s.checkOrders(s.balancer.ipv4)
	}()
	s.awaitHealthPort(third, http.StatusOK)
	s.waitHealthy()

	func() {
		for _, server := range s.nodes {
			defer s.closeLinks(server)()
		}
		s.watchHealthPorts()
	}()
	s.waitHealthy()
	s.stopChecks()
}

// stopChecks stops the balancer until the status warns of it.
func (s *shop) stopChecks() {
	warns := func(st api.Status) bool {
		return slices.ContainsFunc(st.Notes, func(note string) bool { return strings.Contains(note, "has not checked port") })
	}

	s.balancer.stop()
	s.waitFor("a warning about the missing checks", warns)

	s.balancer.restart(true)
	s.waitFor("the end of that warning", func(st api.Status) bool { return !warns(st) })
	s.awaitBalancer()
}

func (s *shop) awaitHealthPort(server *machine.Server, want int) {
	s.Until(fmt.Sprint("status ", want, " at the health port of ", server.IPv4), func() error {
		got, err := s.balancer.check(server.IPv4)
		return wantText(fmt.Sprint(got), err, fmt.Sprint(want))
	})
}

// watchHealthPorts requires that one port passes at all times while no server has a link, and in the end all of them.
func (s *shop) watchHealthPorts() {
	// That covers a server that withdraws, waits a minute to join, and withdraws again.
	ctx, cancel := context.WithTimeout(s.T.Context(), 90*time.Second)
	defer cancel()

	passes := func(server *machine.Server) bool {
		status, err := s.balancer.check(server.IPv4)
		return err == nil && status == http.StatusOK
	}
	servers := slices.Collect(maps.Values(s.nodes))
	for range backoff.Ticks(ctx, 500*time.Millisecond) {
		if !slices.ContainsFunc(servers, passes) {
			s.T.Fatal("all health ports fail while no server has a link")
		}
	}

	for _, server := range servers {
		s.awaitHealthPort(server, http.StatusOK)
	}
}

func (s *shop) resolveHosts(address string) {
	for _, host := range []string{shopHost, appHost, mirrorHost, poolHost} {
		s.Net.Resolve(host, address)
	}
	s.issuer.Resolve(s.T, address)
}

// checkVisitorAddresses adds a service for a while. Its host gets a certificate through the balancer.
func (s *shop) checkVisitorAddresses() {
	before := s.composeFile()
	program.Build(s.T, filepath.Join(s.Dir, "mirror", "mirror"), "./testdata/mirror")
	s.Write("mirror/Dockerfile", "FROM scratch\nCOPY mirror /\nENTRYPOINT [\"/mirror\"]\n")
	const service = "services:\n  mirror: {build: mirror, expose: [8080], x-devctl: {host: " + mirrorHost + "}}\n"
	s.Write("compose.yaml", strings.Replace(before, "services:\n", service, 1))
	s.must("deploy")

	_, clientIPv6 := network.OnLAN(network.RouterOnLAN)
	for _, way := range []struct{ from, to string }{
		{network.Client, s.balancer.ipv4},
		{clientIPv6, s.balancer.ipv6},
		{network.Client, s.nodes["main-2"].IPv4},
	} {
		visitor := newCustomerOf(mirrorHost, s.issuer.Roots)
		visitor.client.Transport.(*http.Transport).DialContext = dialer(way.from).DialContext
		s.Until("the visitor's address at "+way.to, func() error {
			got, err := visitor.request(s.T.Context(), http.MethodGet, "https://"+net.JoinHostPort(way.to, "443"))
			return wantText(got, err, way.from)
		})
	}

	s.Write("compose.yaml", before)
	s.must("deploy")
}
