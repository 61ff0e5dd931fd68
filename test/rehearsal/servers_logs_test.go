package rehearsal

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"sync"

	"devctl/test/rehearsal/network"
)

// logReceiver stands for a hosted log service. It keeps the requests' protobuf, which contains each line as it is.
type logReceiver struct {
	mu       sync.Mutex
	received []byte
}

func (l *logReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body []byte
	unpacked, err := gzip.NewReader(r.Body)
	if err == nil {
		body, err = io.ReadAll(unpacked)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.received = append(l.received, body...)
}

func (l *logReceiver) has(line string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Contains(l.received, []byte(line))
}

// shipLogs turns log shipping on. It stays on while the stack grows and shrinks.
func (s *shop) shipLogs() {
	s.Check(s.Net.Serve(network.API, &s.logs, "logs.example.com"))
	s.set("logs", map[string]string{"url": "https://logs.example.com/v1/logs"})
	s.must("up")
}

// writeLogLine writes a line to a server's journal, and returns a function that waits until the receiver has it.
func (s *shop) writeLogLine(node string) (await func()) {
	line := rand.Text()
	s.Sh(s.nodes[node], "echo "+line+" | systemd-cat")

	return func() {
		s.Until("the receiver has the line of "+node, func() error {
			if !s.logs.has(line) {
				return errors.New("it has not arrived")
			}
			return nil
		})
	}
}
