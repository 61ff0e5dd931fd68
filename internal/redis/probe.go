package redis

import (
	"net"
	"strconv"

	"devctl/internal/base/liveness"
)

// Probe returns the probe of a Redis or a Sentinel. QUIT needs no password, and works while Redis loads its data or runs a script.
func Probe(host string, port int) liveness.Probe {
	return liveness.Ask("tcp", net.JoinHostPort(host, strconv.Itoa(port)), "QUIT\r\n")
}
