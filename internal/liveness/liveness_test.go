package haproxy

import (
	"errors"
	"net"
	"path/filepath"
	"testing"

	"devctl/test/poll"
)

// TestSilent checks that only an HAProxy that runs can hang. The agent would otherwise start one that somebody has stopped.
func TestSilent(t *testing.T) {
	t.Parallel()
	sock := filepath.Join(t.TempDir(), "s")
	if silent(t.Context(), sock, "show info") {
		t.Error("it hangs before it has started")
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: sock})
	if err != nil {
		t.Fatal(err)
	}
	if !silent(t.Context(), sock, "show info") {
		t.Error("it does not hang, although it accepts no connection")
	}
	l.SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "it no longer hangs when it has ended", func() error { // a process that another test starts may hold the socket for a moment
		if silent(t.Context(), sock, "show info") {
			return errors.New("it still does")
		}
		return nil
	})
}
