package mesh

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"devctl/api"
)

const (
	dnsPort = 53
	ttl     = 5 // seconds
	// upstreamTimeout leaves time for a second name server before most clients give up.
	upstreamTimeout = 2 * time.Second
	// maxForwards is how many queries of one container may wait for other name servers.
	maxForwards = 256
	// reverseZone contains the addresses of all services and containers.
	reverseZone = ".19.198.in-addr.arpa"
)

// serveNames answers the queries of the node's containers until ctx ends.
func (n *Node) serveNames(ctx context.Context, fail func(error)) {
	others := forwarder{waiting: map[string]int{}}
	handler := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		now := n.published.Load()
		from, _ := netip.ParseAddrPort(w.RemoteAddr().String())
		reply := new(dns.Msg).SetRcode(query, dns.RcodeRefused)
		if at := slices.IndexFunc(now.containers, func(c container) bool { return c.Bridge == from.Addr() }); at >= 0 && len(query.Question) == 1 {
			if reply = resolve(query, now.known.records(now.containers[at], now.down)); reply == nil {
				c := now.containers[at]
				reply = others.forward(c.Name, n.upstreams(c, now.known), w.RemoteAddr().Network(), query)
			}
		}
		reply.Compress, reply.RecursionAvailable = true, true
		_ = w.WriteMsg(reply) // the client asks again
	})
	for _, server := range []*dns.Server{{Listener: n.TCP, Handler: handler}, {PacketConn: n.UDP, Handler: handler, UDPSize: dns.DefaultMsgSize}} {
		server.NotifyStartedFunc = func() { context.AfterFunc(ctx, func() { _ = server.Shutdown() }) }
		go func() { fail(server.ActivateAndServe()) }()
	}
}

// resolve answers a query from the records. It returns nil if the query is for another name server.
func resolve(query *dns.Msg, records []record) *dns.Msg {
	q, reply := query.Question[0], new(dns.Msg).SetReply(query)
	reply.Authoritative = true
	name := strings.ToLower(strings.TrimSuffix(q.Name, "."))
	header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET, Ttl: ttl}
	reverse, forAddress := strings.HasSuffix(name, reverseZone), q.Qtype == dns.TypeA || q.Qtype == dns.TypeAAAA
	at := slices.IndexFunc(records, func(r record) bool {
		if reverse {
			pointer, _ := dns.ReverseAddr(r.address.String())
			return pointer == name+"."
		}
		return strings.EqualFold(r.name, name)
	})
	switch {
	case at < 0 && (reverse || forAddress && !strings.Contains(name, ".")): // the names of services do not leave the stack
		reply.Rcode = dns.RcodeNameError
	case at < 0, !reverse && !forAddress && strings.Contains(name, "."): // a host name can also be a domain, for example with MX records
		return nil
	case reverse && q.Qtype == dns.TypePTR:
		reply.Answer = []dns.RR{&dns.PTR{Hdr: header, Ptr: dns.Fqdn(records[at].name)}}
	case !reverse && q.Qtype == dns.TypeA:
		reply.Answer = []dns.RR{&dns.A{Hdr: header, A: records[at].address.AsSlice()}}
	}
	return reply
}

// readResolvConf returns the settings in a file, or none if it is missing.
func readResolvConf(file string) dns.ClientConfig {
	if config, err := dns.ClientConfigFromFile(file); err == nil {
		return *config
	}
	return dns.ClientConfig{}
}

// upstream is a name server for the names outside the stack.
type upstream struct {
	address   netip.Addr
	namespace string // the network from which it is asked; "" is the node's
}

// upstreams returns the name servers of a container. They are asked from inside it, so that its firewall applies.
//
// A local node has Docker's name server, which knows those of the user's machine. Containers cannot reach it, and podman
// gives them public ones instead. So the node asks for each container that may use any name server.
func (n *Node) upstreams(c container, known Map) (all []upstream) {
	inDocker := slices.Contains(readResolvConf(cmp.Or(n.ResolvConf, "/etc/resolv.conf")).Servers, resolver)
	allowed := len(known.Egress) == 0 || slices.ContainsFunc(known.Egress, opensDNS)
	if inDocker && allowed && c.DefaultDNS {
		return []upstream{{address: netip.MustParseAddr(resolver)}}
	}
	for _, text := range readResolvConf(c.ResolvConf).Servers {
		if address, err := netip.ParseAddr(text); err == nil && text != resolver { // that would lead back here
			all = append(all, upstream{address, c.Namespace})
		}
	}
	return all
}

// opensDNS reports whether a destination includes all name servers.
func opensDNS(d api.Destination) bool {
	everywhere := slices.ContainsFunc(d.To, func(to netip.Prefix) bool { return to.Bits() == 0 })
	return everywhere && d.Ports.UDP && d.Ports.First <= dnsPort && dnsPort <= d.Ports.Last
}

func (u upstream) dial(client *dns.Client) (conn *dns.Conn, err error) {
	address := netip.AddrPortFrom(u.address, dnsPort).String()
	if u.namespace == "" {
		return client.Dial(address)
	}
	err = inNamespace(u.namespace, func() (err error) {
		conn, err = client.Dial(address)
		return err
	})
	return conn, err
}

// forwarder passes queries on to other name servers.
type forwarder struct {
	mu      sync.Mutex
	waiting map[string]int // by container
}

func (f *forwarder) count(name string, by int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting[name] += by; f.waiting[name] == 0 {
		delete(f.waiting, name)
	}
	return f.waiting[name]
}

// forward asks the name servers of a container in turn.
func (f *forwarder) forward(name string, servers []upstream, protocol string, query *dns.Msg) *dns.Msg {
	failure := new(dns.Msg).SetRcode(query, dns.RcodeServerFailure)
	defer f.count(name, -1)
	if f.count(name, 1) > maxForwards {
		return failure
	}
	client := dns.Client{Net: protocol, Timeout: upstreamTimeout}
	for _, server := range servers {
		conn, err := server.dial(&client)
		if err != nil {
			continue
		}
		reply, _, err := client.ExchangeWithConn(query, conn)
		_ = conn.Close() // the exchange is over
		if err == nil && reply.Rcode != dns.RcodeServerFailure && reply.Rcode != dns.RcodeRefused {
			return reply
		}
	}
	return failure
}
