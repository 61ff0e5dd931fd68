package haproxy

import "fmt"

// primary returns the lines that lead a listener's port to the one instance whose PrimaryPort says that it is the primary. The check
// uses OPTIONS, because Patroni logs an error whenever it cannot send a whole answer.
func (l Listener) primary() string {
	text := fmt.Sprintf(`    # A client waits for a moment unless exactly one is the primary. After a reload, all count as one until their first check.
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(%s-%d) eq 1 } || WAIT_END
    option httpchk OPTIONS /primary
    timeout check 3s
`, l.Service, l.Port)
	for _, i := range l.Instances {
		text += serverLine(i.Name, i.Addr, i.Port, fmt.Sprint("check port ", l.PrimaryPort), "inter 500ms downinter 500ms fall 3 on-marked-down shutdown-sessions")
	}
	return text
}
