package console

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// fromOtherUser reports whether a request comes from neither this process's user nor root. Only Linux can tell.
func fromOtherUser(r *http.Request) bool {
	sockets, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return false
	}
	owner := ownerOf(string(sockets), r.RemoteAddr, fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
	return owner != strconv.Itoa(os.Getuid()) && owner != "0"
}

// ownerOf returns the ID of the user who has an open connection in the kernel's table of sockets, or "".
func ownerOf(sockets, from, to string) string {
	const local, remote, state, user = 1, 2, 3, 7 // columns
	const established = "01"
	from, to = inTable(from), inTable(to)
	for line := range strings.Lines(sockets) {
		if f := strings.Fields(line); len(f) > user && f[local] == from && f[remote] == to && f[state] == established {
			return f[user]
		}
	}
	return ""
}

// inTable returns an IPv4 address and its port as this table has them.
func inTable(address string) string {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Is4() {
		return ""
	}
	return fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(at.Addr().AsSlice()), at.Port())
}
