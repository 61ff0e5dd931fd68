package ingress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/miekg/dns"
)

// maxAliases limits a chain of CNAME records.
const maxAliases = 8

// lookup returns the addresses of a host, or none. Like an issuer, it asks the name servers of the host's zone, because
// a resolver remembers an old or missing record for up to hours. It only uses the resolver if they do not answer.
func (n network) lookup(ctx context.Context, host string) []string {
	name := dns.Fqdn(host)
	if addresses, err := n.lookupAtSource(ctx, name); err == nil {
		return addresses
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	addresses, _ := n.resolver.LookupHost(ctx, name) // the issuer's error is more exact
	return addresses
}

func (n network) lookupAtSource(ctx context.Context, name string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for range maxAliases {
		records, err := n.askZone(ctx, name)
		if err != nil {
			return nil, err
		}

		var addresses []string
		var alias string
		for _, record := range records {
			switch record := record.(type) {
			case *dns.A:
				addresses = append(addresses, record.A.String())
			case *dns.AAAA:
				addresses = append(addresses, record.AAAA.String())
			case *dns.CNAME:
				alias = record.Target
			}
		}
		if len(addresses) > 0 || alias == "" {
			return addresses, nil
		}
		name = alias
	}
	return nil, errors.New("too many CNAME records")
}

// askZone returns the answers of a name's zone about its IPv4 and IPv6 addresses.
func (n network) askZone(ctx context.Context, name string) (records []dns.RR, _ error) {
	server, err := n.nameServer(ctx, name)
	if err != nil {
		return nil, err
	}

	client := dns.Client{Dialer: &net.Dialer{Resolver: n.resolver}}
	for _, recordType := range []uint16{dns.TypeA, dns.TypeAAAA} {
		question := new(dns.Msg).SetQuestion(name, recordType)
		reply, _, err := client.ExchangeContext(ctx, question, net.JoinHostPort(server, strconv.Itoa(n.dnsPort)))
		if err != nil {
			return nil, fmt.Errorf("ask %s about %s: %w", server, name, err)
		}
		if !reply.Authoritative || reply.Truncated {
			return nil, fmt.Errorf("%s has no complete answer about %s", server, name)
		}
		records = append(records, reply.Answer...)
	}
	return records, nil
}

// nameServer returns a server of the closest zone that contains a name.
func (n network) nameServer(ctx context.Context, name string) (string, error) {
	for zone := name; zone != ""; _, zone, _ = strings.Cut(zone, ".") {
		servers, _ := n.resolver.LookupNS(ctx, zone) // most names are not zones
		if len(servers) > 0 {
			return servers[0].Host, nil
		}
	}
	return "", fmt.Errorf("found no name server for %s", name)
}
