package execstream

import (
	"bufio"
	"bytes"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
)

type hijackable struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijackable) Hijack() (net.Conn, *bufio.ReadWriter, error) { return h.conn, nil, nil }

// If the server sent the answer, it could also read the start of a quick client's first message.
func TestUpgradeAnswersAfterItHasTheConnection(t *testing.T) {
	t.Parallel()
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		_, _ = Upgrade(hijackable{httptest.NewRecorder(), server}, api.ExecProtocol)
	}()
	resp, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols || resp.Header.Get("Upgrade") != api.ExecProtocol {
		t.Errorf("got %+v, %v", resp, err)
	}
}

func TestOversizedMessage(t *testing.T) {
	t.Parallel()
	_, _, err := New(bytes.NewBufferString("\x02\xff\xff\xff\xff")).Receive()
	if err == nil || !strings.Contains(err.Error(), "must have at most") {
		t.Error(err)
	}
}
