package relay

import (
	"container/list"
	"context"
	"errors"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	maxFlows = 4096            // of one port; a new client replaces the one that was silent for longest
	flowTime = 3 * time.Minute // without an answer, until a client gets a new socket
	shunTime = 5 * time.Second // in which an instance that has refused a datagram gets no new clients
)

type datagram [1 << 16]byte

var buffers = sync.Pool{New: func() any { return new(datagram) }}

// port is an address at which clients reach a service.
type port struct {
	conn *net.UDPConn

	mu        sync.Mutex
	instances []netip.AddrPort
	refused   map[netip.AddrPort]time.Time // by instance
	flows     map[netip.AddrPort]*flow     // by client
	recent    list.List                    // of flows, the latest sender first
}

// flow is the socket through which one client talks to its instance.
type flow struct {
	*net.UDPConn
	client, instance netip.AddrPort
	place            *list.Element
}

func listen(at netip.AddrPort, instances []netip.AddrPort) (*port, error) {
	conn, err := (&net.ListenConfig{Control: forClients}).ListenPacket(context.Background(), "udp4", at.String())
	if err != nil {
		return nil, err
	}
	p := &port{conn: conn.(*net.UDPConn), flows: map[netip.AddrPort]*flow{}}
	_ = p.conn.SetReadBuffer(4 << 20) // for bursts; the kernel may allow less
	p.lead(instances)
	go p.serve()
	return p, nil
}

// lead sets the instances. Clients keep theirs if it stays.
func (p *port) lead(instances []netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.instances = instances
	p.refused = map[netip.AddrPort]time.Time{}
	for _, f := range p.flows {
		if !slices.Contains(instances, f.instance) {
			p.remove(f)
		}
	}
}

func (p *port) close() {
	_ = p.conn.Close()
	p.lead(nil)
}

// serve passes on what clients send, until the port is closed.
func (p *port) serve() {
	buffer := new(datagram)
	for {
		n, client, err := p.conn.ReadFromUDPAddrPort(buffer[:])
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}

		if f := p.flowOf(client); f != nil {
			if _, err := f.Write(buffer[:n]); err != nil && !errors.Is(err, syscall.ENOBUFS) {
				p.end(f, err)
			}
		}
	}
}

// flowOf returns the flow of a client, or nil if it can have none now.
func (p *port) flowOf(client netip.AddrPort) *flow {
	p.mu.Lock()
	defer p.mu.Unlock()

	if f := p.flows[client]; f != nil {
		p.recent.MoveToFront(f.place)
		return f
	}

	if len(p.instances) == 0 {
		return nil
	}
	if len(p.flows) == maxFlows {
		p.remove(p.recent.Back().Value.(*flow))
	}

	instance := p.choose(client)
	conn, err := (&net.Dialer{Control: forInstances}).Dial("udp4", instance.String())
	if err != nil {
		p.refused[instance] = time.Now()
		return nil
	}

	f := &flow{UDPConn: conn.(*net.UDPConn), client: client, instance: instance}
	f.place = p.recent.PushFront(f)
	p.flows[client] = f
	go func() { p.end(f, p.answer(f)) }()
	return f
}

// choose returns the instance for a client. It is the same one after a pause, and on the next load balancer.
func (p *port) choose(client netip.AddrPort) netip.AddrPort {
	working := slices.DeleteFunc(slices.Clone(p.instances), func(i netip.AddrPort) bool { return time.Since(p.refused[i]) < shunTime })
	if len(working) == 0 {
		working = p.instances
	}
	return working[crc32.ChecksumIEEE(client.AppendTo(nil))%uint32(len(working))]
}

// answer passes on what an instance sends. A flow that waits has no buffer, because there may be thousands.
func (p *port) answer(f *flow) error {
	raw, err := f.SyscallConn()
	for err == nil {
		_ = f.SetReadDeadline(time.Now().Add(flowTime))
		var readErr error
		err = raw.Read(func(fd uintptr) bool {
			buffer := buffers.Get().(*datagram)
			defer buffers.Put(buffer)
			n, err := syscall.Read(int(fd), buffer[:])
			if errors.Is(err, syscall.EAGAIN) {
				return false
			}
			readErr = err
			if err == nil {
				_, _ = p.conn.WriteToUDPAddrPort(buffer[:n], f.client) // UDP may lose it
			}
			return true
		})
		err = errors.Join(err, readErr)
	}
	return err
}

// end removes a flow after an error. The client's next datagram starts another one.
func (p *port) end(f *flow, cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.flows[f.client] != f {
		return
	}

	p.remove(f)
	if !errors.Is(cause, os.ErrDeadlineExceeded) {
		p.refused[f.instance] = time.Now()
	}
}

// remove closes a flow. The caller has the lock.
func (p *port) remove(f *flow) {
	delete(p.flows, f.client)
	p.recent.Remove(f.place)
	_ = f.Close()
}
