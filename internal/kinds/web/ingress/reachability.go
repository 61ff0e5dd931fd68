package ingress

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

// checkTimeout limits one step of a check. A firewall may drop its packets.
const checkTimeout = 3 * time.Second

// reachability is what the leader sees of the way to a host. Each half works alone: a cloud's firewall lets no
// request out to port 80, and the addresses of a CDN or a load balancer are not the stack's.
type reachability struct {
	Resolves bool `json:"resolves,omitempty"` // DNS only has the stack's addresses
	Answers  bool `json:"answers,omitempty"`  // a challenge gets the stack's answer
}

// network is how the leader finds and reaches hosts.
type network struct {
	resolver *net.Resolver
	dnsPort  int // of the name servers of zones
	httpPort int
}

var systemNetwork = network{resolver: net.DefaultResolver, dnsPort: 53, httpPort: api.HTTPPort}

// check goes the way of an issuer's challenge. own are the stack's public addresses.
func (n network) check(ctx context.Context, host string, own []string, thumbprint string) reachability {
	addresses := n.lookup(ctx, host)
	isForeign := func(address string) bool { return !slices.Contains(own, address) }
	seen := reachability{Resolves: len(addresses) > 0 && !slices.ContainsFunc(addresses, isForeign)}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for _, address := range addresses {
		answer, err := n.challenge(ctx, address, host, checkToken)
		switch {
		case err != nil: // this machine may lack IPv6
		case answer == checkToken+"."+thumbprint:
			seen.Answers = true
		default:
			seen.Answers = false
			return seen
		}
	}
	return seen
}

// challenge returns the start of the answer to a challenge at one address of a host.
func (n network) challenge(ctx context.Context, address, host, token string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+haproxy.ChallengePath+token, nil)
	if err != nil {
		return "", err
	}

	dial := func(ctx context.Context, protocol, to string) (net.Conn, error) {
		port := n.httpPort
		if strings.HasSuffix(to, ":443") {
			port = api.HTTPSPort
		}
		return new(net.Dialer).DialContext(ctx, protocol, net.JoinHostPort(address, strconv.Itoa(port)))
	}
	client := http.Client{
		// A CDN may redirect to HTTPS. Issuers do not verify its certificate either, and the request has no secret.
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if len(via) > 2 || next.URL.RequestURI() != req.URL.RequestURI() {
				return http.ErrUseLastResponse
			}
			return nil
		},
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()

	const maxAnswerBytes = 1 << 10
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes))
	return strings.TrimSpace(string(answer)), err
}
