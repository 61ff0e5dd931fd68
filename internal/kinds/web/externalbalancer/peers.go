package externalbalancer

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/lists"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// peersFile is a file of the proxy, so the agent has it without etcd. It only exists behind a load balancer.
var peersFile = units.Config(units.ServicesProxyName, "balancer.json")

// peers is the content of the peersFile.
type peers struct {
	Host      string   `json:"host"`      // one of the stack's, or "" if it has none
	Addresses []string `json:"addresses"` // of all servers, in their own network
}

// Files returns what a server needs to ask the others whether they serve.
func Files(d api.Deployment) []api.File {
	if !Used(d) {
		return nil
	}

	host, _ := lists.Find(d.Hosts(), func(host string) bool { return !api.IsWildcard(host) })
	addresses := lists.Map(d.Nodes, func(n api.Identity) string { return n.Address })
	text, _ := json.Marshal(peers{Host: host, Addresses: addresses}) // it is plain data
	return []api.File{{Path: peersFile, Mode: 0o444, Content: string(text) + "\n", Live: true}}
}

// proxy is the HAProxy in front of a server's services, and its ways to the other servers.
type proxy struct {
	health    haproxy.Health
	peersFile string
	// isSilent reports whether the link to a server is down.
	isSilent func(ctx context.Context, address string) bool
	// balancerOf returns where the load balancer takes HTTPS for a host.
	balancerOf func(host string) string
}

var thisProxy = proxy{
	health:     haproxy.Health(api.ServicesProxySocket),
	peersFile:  peersFile,
	isSilent:   nodecall.IsSilent,
	balancerOf: func(host string) string { return net.JoinHostPort(host, strconv.Itoa(api.HTTPSPort)) },
}

// others returns the peers of the server with this address. It reports whether the stack has a load balancer.
func (p proxy) others(address string) (peers, bool) {
	var all peers
	text, _ := os.ReadFile(p.peersFile) // most stacks have none
	if json.Unmarshal(text, &all) != nil {
		return peers{}, false
	}

	all.Addresses = lists.Without(all.Addresses, []string{address})
	return all, true
}

// isCutOff reports whether there are other servers, and this one reaches none of them.
func (p proxy) isCutOff(ctx context.Context, others peers) bool {
	responds := func(ctx context.Context, i int) bool { return !p.isSilent(ctx, others.Addresses[i]) }
	return len(others.Addresses) > 0 && !anySucceeds(ctx, len(others.Addresses), responds)
}

// anyServes reports whether the health port of one of the peers passes. It asks through the links between the servers.
func (others peers) anyServes(ctx context.Context) bool {
	return anySucceeds(ctx, len(others.Addresses), func(ctx context.Context, i int) bool {
		address := net.JoinHostPort(others.Addresses[i], strconv.Itoa(HealthPort))
		request := nodecall.Request{URL: "http://" + address + haproxy.ProbePath}
		resp, err := request.Expect(ctx, &http.Transport{DisableKeepAlives: true}, http.StatusOK)
		return err == nil && resp.Body.Close() == nil
	})
}

// requestsPerServer lets one request reach each server, also while visitors take turns in the round robin.
const requestsPerServer = 3

// balancerFindsLinked reports whether the load balancer leads to another server that serves, and is not cut off.
func (p proxy) balancerFindsLinked(ctx context.Context, self string, others peers) bool {
	if others.Host == "" {
		return false
	}

	trial := Trial{Address: p.balancerOf(others.Host), TLS: true, Host: others.Host}
	return anySucceeds(ctx, requestsPerServer*(len(others.Addresses)+1), func(ctx context.Context, _ int) bool {
		arrival, err := trial.probe(ctx)
		return err == nil && arrival.Server != "" && arrival.Server != self && !arrival.CutOff
	})
}

// peerTimeout is how long a busy server may take to respond.
const peerTimeout = 3 * time.Second

// anySucceeds runs attempts at the same time, so that a dead server delays none. It returns with the first success.
func anySucceeds(ctx context.Context, attempts int, attempt func(ctx context.Context, i int) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()

	results := make(chan bool, attempts)
	for i := range attempts {
		go func() { results <- attempt(ctx, i) }()
	}

	for range attempts {
		if <-results {
			return true
		}
	}
	return false
}
