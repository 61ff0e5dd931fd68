package gateway

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
)

// The places where the Redis Cluster names its members.
var (
	topologyRequest = regexp.MustCompile(`(?i)^(\*2\r\n\$7\r\ncluster\r\n\$\d\r\n|cluster +)(slots|shards|nodes)\r?\n`)

	redirect = regexp.MustCompile(`^(-(?:MOVED|ASK) \d+) ([\d.]+):(\d+)`)
	inSlots  = regexp.MustCompile(`\$\d+\r\n([\d.]+)\r\n:(\d+)\r\n\$40\r\n`)
	inShards = regexp.MustCompile(`:(\d+)\r\n\$2\r\nip\r\n\$\d+\r\n[\d.]+\r\n\$8\r\nendpoint\r\n\$\d+\r\n([\d.]+)\r\n`)
	inNodes  = regexp.MustCompile(`([0-9a-f]{40}) ([\d.]+):(\d+)(@\d+)(?:,([\d.]*))?`)
)

// addresses lead from the stack's network to the loopback.
type addresses map[netip.AddrPort]netip.AddrPort

// of returns an unknown address as it is.
func (a addresses) of(host, port string) (localHost, localPort string) {
	inside, _ := netip.ParseAddrPort(host + ":" + port)
	if local, found := a[inside]; found {
		return local.Addr().String(), fmt.Sprint(local.Port())
	}
	return host, port
}

// inRedirect translates the errors MOVED and ASK.
func (a addresses) inRedirect(reply []byte) []byte {
	return replace(reply, redirect, func(m []string) string {
		host, port := a.of(m[2], m[3])
		return m[1] + " " + host + ":" + port
	})
}

// inTopology translates the replies to CLUSTER SLOTS, CLUSTER SHARDS and CLUSTER NODES.
func (a addresses) inTopology(reply []byte) []byte {
	if reply[0] == '$' || reply[0] == '=' {
		return a.inNodeList(reply)
	}
	reply = replace(reply, inSlots, func(m []string) string {
		host, port := a.of(m[1], m[2])
		return bulk(host) + ":" + port + "\r\n$40\r\n"
	})
	return replace(reply, inShards, func(m []string) string {
		host, port := a.of(m[2], m[1])
		return ":" + port + "\r\n" + bulk("ip") + bulk(host) + bulk("endpoint") + bulk(host)
	})
}

func (a addresses) inNodeList(reply []byte) []byte {
	_, text, _ := bytes.Cut(reply, []byte("\r\n"))
	if !inNodes.Match(text) {
		return reply
	}
	text = replace(text, inNodes, func(m []string) string {
		id, ip, bus, announced := m[1], m[2], m[4], m[5]
		host, port := a.of(cmp.Or(announced, ip), m[3])
		return id + " " + host + ":" + port + bus
	})
	return fmt.Appendf(nil, "%c%d\r\n%s", reply[0], len(text)-len("\r\n"), text)
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// replace replaces each match with what a function returns for its groups.
func replace(text []byte, pattern *regexp.Regexp, with func(groups []string) string) []byte {
	return pattern.ReplaceAllFunc(text, func(match []byte) []byte {
		return []byte(with(pattern.FindStringSubmatch(string(match))))
	})
}
