package dial

import (
	"net"
	"testing"
)

func TestAnotherServerAnswers(t *testing.T) {
	const lost, living = "127.0.74.1", "127.0.74.2"
	l, err := net.Listen("tcp", living+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for ownPort, want := range map[string]bool{"9443": true, port: false} {
		SetServers(Servers{Addresses: []string{lost, living}, OwnPort: ownPort})
		conn, err := Context(t.Context(), "tcp", net.JoinHostPort(lost, port))
		if connected := err == nil && conn.Close() == nil; connected != want {
			t.Errorf("with the own port %s, a connection to port %s gives %v", ownPort, port, err)
		}
	}
}
