package scan_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"devctl/test/redisdata"
)

// rewording returns the address of a proxy that refuses unknown commands with another reply, as hosting services do.
func rewording(t *testing.T, server, reply string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go reword(client, server, reply)
		}
	}()
	return l.Addr().String()
}

func reword(client net.Conn, server, reply string) {
	defer client.Close()
	conn, err := net.Dial("tcp", server)
	if err != nil {
		return
	}
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, client)
	}()

	for replies := bufio.NewReader(conn); err == nil; {
		var line string
		line, err = replies.ReadString('\n')
		if strings.HasPrefix(line, "-ERR unknown command") {
			line = "-" + reply + "\r\n"
		}
		_, _ = io.WriteString(client, line)
	}
}

func TestOtherWordsForAMissingCommand(t *testing.T) {
	t.Parallel()
	for reply, missing := range map[string][]string{
		"ERR Command is not available":      {"CLUSTER", "INFO", "DUMP"},
		"ERR this plan does not support it": {"CLUSTER", "INFO"},
		"ERR try another product":           {"CLUSTER"},
	} {
		from := redisdata.Start(t, "redis-server", without(missing...)...)
		from.Set(t.Context(), "greeting", "hello", 0)
		if got := read(t, "redis://"+rewording(t, from.Address, reply)); len(got.entries) != 1 {
			t.Errorf("%s: got %d keys, want 1", reply, len(got.entries))
		}
	}
}
