package dial

import (
	"context"
	"fmt"
	"io"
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

func TestAnotherServerRelays(t *testing.T) {
	lost := func(ctx context.Context, _ int) (io.ReadWriteCloser, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	living := func(_ context.Context, port int) (io.ReadWriteCloser, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			fmt.Fprint(server, port)
		}()
		return client, nil
	}
	closed := func(port int) bool { return port == 30000 }
	SetServers(Servers{Addresses: []string{"127.0.74.3"}, Closed: closed, Relays: []Relay{lost, living}})
	conn, err := Context(t.Context(), "tcp", "127.0.74.3:30000")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got, err := io.ReadAll(conn); err != nil || string(got) != "30000" {
		t.Errorf("got %q, %v, want the port", got, err)
	}
}
