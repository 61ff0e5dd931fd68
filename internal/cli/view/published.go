package view

import (
	"net/url"
	"strconv"

	"devctl/internal/base/dial"
)

// ForClients returns where programs on this machine reach a TCP port of the stack. That is another address if the stack
// is behind a gateway.
func ForClients(host string, port int) (string, int) { return dial.Published("tcp", host, port) }

// ClientAddress is ForClients as host:port.
func ClientAddress(host string, port int) string { return JoinPort(ForClients(host, port)) }

// ClientURL is ForClients for the address in a URL.
func ClientURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil {
		return text
	}
	u.Host = ClientAddress(u.Hostname(), port)
	return u.String()
}
