// Package listeners decides what a connection to a controller may do before its first request.
package listeners

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"devctl/internal/base/lists"
)

// Limits for connections from outside that have not shown a certificate yet.
const (
	maxWaiting     = 256
	maxPerAddress  = 16
	handshakePause = 5 * time.Millisecond // so they take a small part of one processor, and etcd keeps the rest
)

// Inside reports whether a peer can be in the network of the node with this address. No stack has more than a /16.
func Inside(node string, peer netip.Addr) bool {
	own, _ := netip.ParseAddr(node) // an invalid one contains nothing
	return netip.PrefixFrom(own, 16).Contains(peer.Unmap())
}

// BoundHandshakes limits what strangers can take of a server that requires certificates. It returns the listener for
// the server. Other nodes have no limits, because hundreds may join at once.
func BoundHandshakes(srv *http.Server, l net.Listener, config *tls.Config, node string) net.Listener {
	h := &handshakes{node: node, turns: time.Tick(handshakePause)}
	srv.ConnState = h.change
	config = config.Clone()
	config.GetConfigForClient = h.awaitTurn
	return tls.NewListener(l, config)
}

type handshakes struct {
	node  string
	turns <-chan time.Time

	mu      sync.Mutex
	waiting []stranger // the oldest one first
}

type stranger struct {
	conn    net.Conn // below TLS
	from    netip.Addr
	dropped chan struct{}
}

func peerOf(conn net.Conn) netip.Addr {
	peer, _ := netip.ParseAddrPort(conn.RemoteAddr().String()) // an invalid one is outside
	return peer.Addr()
}

// change counts a connection until it has sent a request, or has ended.
func (h *handshakes) change(conn net.Conn, state http.ConnState) {
	conn = conn.(*tls.Conn).NetConn()
	h.mu.Lock()
	defer h.mu.Unlock()
	if state != http.StateNew {
		h.waiting = slices.DeleteFunc(h.waiting, func(s stranger) bool { return s.conn == conn })
	} else if from := peerOf(conn); !Inside(h.node, from) {
		h.admit(stranger{conn, from, make(chan struct{})})
	}
}

// admit drops the oldest connection if too many wait, so silent clients cannot keep users out.
func (h *handshakes) admit(next stranger) {
	same := lists.Count(h.waiting, func(s stranger) bool { return s.from == next.from })
	if same >= maxPerAddress {
		_ = next.conn.Close()
		return
	}
	if len(h.waiting) >= maxWaiting {
		_ = h.waiting[0].conn.Close()
		close(h.waiting[0].dropped)
		h.waiting = h.waiting[1:]
	}
	h.waiting = append(h.waiting, next)
}

// awaitTurn runs before the expensive part of a handshake.
func (h *handshakes) awaitTurn(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if Inside(h.node, peerOf(hello.Conn)) {
		return nil, nil
	}
	if s, waits := h.find(hello.Conn); waits {
		select {
		case <-h.turns:
			return nil, nil
		case <-s.dropped:
		}
	}
	return nil, net.ErrClosed
}

func (h *handshakes) find(conn net.Conn) (stranger, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return lists.Find(h.waiting, func(s stranger) bool { return s.conn == conn })
}
