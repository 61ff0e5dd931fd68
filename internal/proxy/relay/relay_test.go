package relay

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"devctl/test/poll"
)

// echo starts an instance that answers with its own address, that of the sender, and the datagram.
func echo(t *testing.T) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 7)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for buffer := new(datagram); ; {
			n, from, err := conn.ReadFrom(buffer[:])
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(fmt.Appendf(nil, "%s %s %s", conn.LocalAddr(), from, buffer[:n]), from)
		}
	}()
	return conn, netip.MustParseAddrPort(conn.LocalAddr().String())
}

// ask sends a text until it comes back.
func ask(t *testing.T, client net.Conn, text string) (instance netip.AddrPort, sender string) {
	t.Helper()
	poll.Until(t, "an instance answers", func() error {
		fmt.Fprint(client, text)
		_ = client.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
		for buffer := new(datagram); ; {
			n, err := client.Read(buffer[:])
			if err != nil {
				return err
			}
			if words := strings.SplitN(string(buffer[:n]), " ", 3); words[2] == text {
				instance, sender = netip.MustParseAddrPort(words[0]), words[1]
				return nil
			}
		}
	})
	return instance, sender
}

func TestRelay(t *testing.T) {
	t.Parallel()
	connA, a := echo(t)
	connB, b := echo(t)
	_, c := echo(t)
	at, open := netip.MustParseAddrPort("127.0.0.9:17300"), ports{}
	defer open.update(nil)
	if err := open.update(Routes{at: {a, b}, c: {a}}); err == nil {
		t.Error("a port that is taken gives no error")
	}
	client, err := net.Dial("udp4", at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first, sender := ask(t, client, "")
	same := func(after, text string) {
		if now, from := ask(t, client, text); now != first || from != sender {
			t.Errorf("after %s, the client reaches %s as %s, want %s as %s", after, now, from, first, sender)
		}
	}
	_ = open.update(Routes{at: {b, a}})
	same("a reload", strings.Repeat("x", 60000))

	p := open[at]
	for n := range uint16(maxFlows + 100) {
		p.flowOf(netip.AddrPortFrom(at.Addr(), n))
		if n%1024 == 0 {
			same("other clients", fmt.Sprint(n))
		}
	}
	if p.mu.Lock(); len(p.flows) != maxFlows {
		t.Errorf("%d flows, want %d", len(p.flows), maxFlows)
	}
	p.mu.Unlock()

	map[netip.AddrPort]*net.UDPConn{a: connA, b: connB}[first].Close()
	ask(t, client, "the other instance takes over")
	_ = open.update(Routes{at: {c}})
	if now, _ := ask(t, client, "moved"); now != c {
		t.Errorf("the client reaches %s, want %s", now, c)
	}
}
