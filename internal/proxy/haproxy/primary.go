package haproxy

import (
	"fmt"

	"devctl/api"
)

// primary returns the lines that lead a listener's port to the one instance whose PrimaryPort says that it is the primary. The check
// uses OPTIONS, because Patroni logs an error whenever it cannot send a whole answer.
func (l Listener) primary() string {
	text := fmt.Sprintf(`    # A client waits for a moment unless exactly one is the primary. After a reload, all count as one until their first check.
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(%s-%d) eq 1 } || WAIT_END
    option httpchk OPTIONS /primary
    # The TLS handshake of a check gets this time or "inter", whichever is shorter.
    timeout connect 1500ms
    timeout check 3s
`, l.Service, l.Port)
	const closes = "on-marked-down shutdown-sessions"
	// Replicas count as down, so downinter sets both the idle load and how soon a new primary is found.
	check := fmt.Sprintf("check port %d inter 1500ms downinter 1s fall 3", l.PrimaryPort)
	for _, i := range l.Instances {
		if !l.Transport.ClientsTLS() {
			text += serverLine(i.Name, i.Addr, i.Port, check, closes)
			continue
		}
		text += serverLine(i.Name, i.Addr, i.Port, check, closes, "check-ssl", i.verify())
		if l.Transport != api.TransportTLS { // its clients stay when the instance switches to TLS
			text += serverLine(i.Name+"-plain", i.Addr, i.Port, check)
		}
	}
	return text
}
