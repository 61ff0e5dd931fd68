package haproxy

import (
	"fmt"
	"net"
	"testing"
)

func TestFloodsStayAwayFromThePrimary(t *testing.T) {
	t.Parallel()
	const checkPort = 17713
	one := startMember(t, "one", "127.0.0.2", checkPort, asPrimary)
	two := startMember(t, "two", "127.0.0.3", checkPort, asReplica)
	for i, members := range [][]Instance{{one.Instance}, {one.Instance, two.Instance}} {
		port := 17714 + 3*i
		l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, MaxConnections: 2, Instances: members}
		r := runFront(t, port+1, port+2, Front{}, l)
		connected := func(s session) bool { return s.backend == l.backend() && s.connected }

		for range 20 {
			sendRaw(t, "127.0.0.1", fmt.Sprint("127.0.0.1:", port), "")
		}
		first := dialDatabase(t, port).expectMember(t, "one")
		dialDatabase(t, port).expectMember(t, "one")

		waiting := dialDatabase(t, port)
		r.awaitSessions(t, "all clients", 23, func(s session) bool { return s.backend == l.backend() })
		r.awaitSessions(t, "only two of them at the primary", 2, connected)
		_ = first.Conn.(*net.TCPConn).SetLinger(0) // unlike PostgreSQL, the member would keep its half open
		first.Close()
		waiting.expectMember(t, "one")
	}
}
