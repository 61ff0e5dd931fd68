package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
)

// Network is one of Docker's networks.
type Network struct {
	ID     string
	Name   string
	Labels map[string]string
	IPAM   struct{ Config []struct{ Subnet string } }
}

// Subnets returns the network's ranges of IPv4 addresses.
func (n Network) Subnets() (all []netip.Prefix) {
	for _, config := range n.IPAM.Config {
		if p, err := netip.ParsePrefix(config.Subnet); err == nil && p.Addr().Is4() {
			all = append(all, p.Masked())
		}
	}
	return all
}

// Networks lists all networks. Docker's client cannot do that: an engine such as Debian 13's adds a prefix length to
// the gateway of an IPv6 network, and the client then refuses the whole list.
func (e *Engine) Networks(ctx context.Context) (all []Network, err error) {
	transport := &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return e.API.Dialer()(ctx) },
		DisableKeepAlives: true,
	}

	err = e.Call(ctx, "list Docker's networks", func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker/networks", nil)
		if err != nil {
			return err
		}
		answer, err := transport.RoundTrip(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()

		if answer.StatusCode != http.StatusOK {
			return fmt.Errorf("the engine answered %s", answer.Status)
		}
		return json.NewDecoder(answer.Body).Decode(&all)
	})
	return all, err
}
