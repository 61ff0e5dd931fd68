package program

import (
	"net"
	"testing"
)

// FreeAddress returns the host with a port that nothing uses.
func FreeAddress(t *testing.T, host string) string {
	t.Helper()
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
