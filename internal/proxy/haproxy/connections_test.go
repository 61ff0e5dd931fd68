package haproxy

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"devctl/test/poll"
)

// TestConnectionsAtTheLimit checks that a proxy still counts its clients when it accepts no more of them.
func TestConnectionsAtTheLimit(t *testing.T) {
	t.Parallel()
	site := siteWith(t, "web", "shop.test", "", func(http.ResponseWriter, *http.Request) {})
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{site}})
	if open, limit, err := Connections(t.Context(), r.socket); err != nil || open != 0 || limit < 1000 {
		t.Fatalf("without clients, it has %d of %d: %v", open, limit, err)
	}

	const few = 20
	if _, err := ask(t.Context(), r.socket, fmt.Sprintf("@1 set maxconn global %d;quit", few)); err != nil {
		t.Fatal(err)
	}
	for range few + 5 {
		conn, err := net.Dial("tcp", r.at["80"])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
	}
	poll.Until(t, "all connections are in use", func() error {
		if open, limit, err := Connections(t.Context(), r.socket); err != nil || open != few || limit != few {
			return fmt.Errorf("it has %d of %d: %v", open, limit, err)
		}
		return nil
	})
}
