package network

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/miekg/dns"

	"devctl/internal/pki"
	"devctl/test/program"
)

// Serve serves HTTPS at an address, and lets names lead there. A * in a name stands for any text. The longest name that matches wins.
// It replaces an earlier server at the address.
func (n *Network) Serve(address string, handler http.Handler, names ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.servers[address]; old != nil {
		_ = old.Close()
	}
	listener, err := listen(address, "443")
	if err != nil {
		return err
	}
	go func() { _ = http.Serve(tls.NewListener(listener, &tls.Config{GetCertificate: n.certificate}), handler) }()
	n.servers[address] = listener
	for _, name := range names {
		n.names[name] = address
	}
	return nil
}

// ServeMetadata serves HTTP at the address that machines have for their metadata service.
func (*Network) ServeMetadata(handler http.Handler) error {
	listener, err := listen(Metadata, "80")
	if err == nil {
		go func() { _ = http.Serve(listener, handler) }()
	}
	return err
}

// Caller returns the address from which a request comes. That of a machine is never a forwarded one.
func Caller(r *http.Request) string {
	address, _, _ := net.SplitHostPort(r.RemoteAddr)
	return address
}

func listen(address, port string) (net.Listener, error) {
	if _, err := program.Output("ip", "address", "replace", address, "dev", "lo"); err != nil {
		return nil, err
	}
	return net.Listen("tcp", net.JoinHostPort(address, port))
}

func (n *Network) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	pair, err := n.authority.Issue(pki.Profile{CommonName: "cloud", Organization: "rehearsal", Addresses: []string{hello.ServerName}, Server: true}, time.Now())
	if err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair([]byte(pair.Cert), []byte(pair.Key))
	return &certificate, err
}

// serveDNS answers for the names from Serve, and those in the zone. No other name exists.
func (n *Network) serveDNS() error {
	socket, err := net.ListenPacket("udp", Gateway+":53")
	if err != nil {
		return err
	}
	answer := func(w dns.ResponseWriter, request *dns.Msg) {
		reply, question := new(dns.Msg).SetReply(request), request.Question[0]
		reply.RecursionAvailable = true
		if address := n.lookUp(strings.TrimSuffix(question.Name, ".")); address == nil {
			reply.Rcode = dns.RcodeNameError
		} else if question.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: address}}
		}
		_ = w.WriteMsg(reply)
	}
	go func() { _ = dns.ActivateAndServe(nil, socket, dns.HandlerFunc(answer)) }()
	return nil
}

func (n *Network) lookUp(name string) net.IP {
	n.mu.Lock()
	defer n.mu.Unlock()
	var best string
	for pattern := range n.names {
		if matches, _ := path.Match(pattern, name); matches && len(pattern) > len(best) {
			best = pattern
		}
	}
	return net.ParseIP(cmp.Or(n.names[best], n.zone(name)))
}
