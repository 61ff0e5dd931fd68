package console

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"

	"devctl/internal/base/sockets"
)

// fromOtherUser reports whether a request comes from neither this process's user nor root. Only Linux can tell.
func fromOtherUser(r *http.Request) bool {
	table, err := sockets.Of("/proc/self")
	if err != nil {
		return false
	}

	owner, found := ownerOf(table, r.RemoteAddr, fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
	return !found || owner != os.Getuid() && owner != 0
}

// ownerOf returns the ID of the user who has an open connection from one address to another.
func ownerOf(table []sockets.Socket, from, to string) (user int, found bool) {
	for _, s := range table {
		remote := netip.AddrPortFrom(s.Remote, s.RemotePort)
		if s.State == sockets.Established && s.Local.String() == from && remote.String() == to {
			return s.User, true
		}
	}
	return 0, false
}
