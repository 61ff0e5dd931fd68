package mesh

import (
	"fmt"
	"net"
	"net/netip"
	"sync"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
)

const (
	looksPerPing = 4
	// lostPings is how many pings in a row an instance may leave unanswered. Counting them, and not the time, tolerates a busy node.
	lostPings = 2
)

// pinger finds the instances whose containers do not run, or whose nodes are lost. It needs no etcd.
type pinger struct {
	conn  *net.IPConn
	looks int

	mu     sync.Mutex
	credit map[netip.Addr]int // pings until an instance is down
}

func newPinger() (*pinger, error) {
	conn, err := net.ListenIP("ip4:icmp", nil)
	if err != nil {
		return nil, fmt.Errorf("open a socket for pings: %w", err)
	}
	p := &pinger{conn: conn, credit: map[netip.Addr]int{}}
	go p.receive()
	return p, nil
}

// receive runs until the socket is closed.
func (p *pinger) receive() {
	for packet := make([]byte, 128); ; {
		size, from, err := p.conn.ReadFromIP(packet)
		if err != nil {
			return
		}
		address, _ := netip.AddrFromSlice(from.IP.To4())
		p.mu.Lock()
		if _, asked := p.credit[address]; asked && size > 0 && ipv4.ICMPType(packet[0]) == ipv4.ICMPTypeEchoReply {
			p.credit[address] = lostPings + 1
		}
		p.mu.Unlock()
	}
}

// probe returns the instances that are down, and from time to time pings them all. It skips services without a choice.
func (p *pinger) probe(m Map) map[netip.Addr]bool {
	echo, _ := (&icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{}}).Marshal(nil) // the type is valid
	down, credit := map[netip.Addr]bool{}, map[netip.Addr]int{}
	var due []netip.Addr
	p.looks++
	p.mu.Lock()
	for _, s := range m.Services {
		for _, i := range s.Instances {
			left := p.credit[i.Address]
			if len(s.Instances) == 1 { // it keeps its clients when a second one appears
				left = lostPings + 1
			} else if (p.looks+int(i.Address.As16()[15]))%looksPerPing == 0 {
				left, due = max(0, left-1), append(due, i.Address)
			}
			if credit[i.Address] = left; left == 0 {
				down[i.Address] = true
			}
		}
	}
	p.credit = credit
	p.mu.Unlock()
	for _, address := range due {
		_, _ = p.conn.WriteToIP(echo, &net.IPAddr{IP: address.AsSlice()}) // it then gets no answer
	}
	return down
}
