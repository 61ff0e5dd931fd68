package volumebackups

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// plainNode is a node without restic. It has one service, and notes what systemctl should do with it.
type plainNode struct {
	*node
	send Sender

	mu  sync.Mutex
	ran []string
}

func newPlainNode(t *testing.T) *plainNode {
	n := &plainNode{}
	n.node = &node{
		dir: t.TempDir(), locks: t.TempDir(), unitDir: t.TempDir(), log: slog.New(slog.DiscardHandler),
		services: services{output: n.output, owedFile: filepath.Join(t.TempDir(), "owed")},
	}
	web := httptest.NewServer(n.node)
	t.Cleanup(web.Close)
	n.send = relayTo(web.URL)
	return n
}

func (n *plainNode) output(_ context.Context, name string, args ...string) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if name == "systemctl" && args[0] != "show" {
		n.ran = append(n.ran, strings.Join(args, " "))
	}
	return "Id=app-app-1.service\nMainPID=7\nControlPID=0", nil
}

func (n *plainNode) did() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.ran, ", ")
}
