package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
)

// MaxServicePorts is how many ports a service can have. Each one makes its containers start more slowly.
const MaxServicePorts = 256

// PublishedPorts returns the ports at which clients reach the services, sorted.
func PublishedPorts(services []Service) (tcp, udp []int) {
	add := func(to []int, ports []ServicePort) []int {
		for _, p := range ports {
			if p.Published > 0 {
				to = append(to, p.Published)
			}
		}
		return to
	}
	for _, s := range services {
		tcp, udp = add(tcp, s.Ports), add(udp, s.UDP)
	}
	slices.Sort(tcp)
	slices.Sort(udp)
	return tcp, udp
}

// ForwardProtocol is the value of the header Upgrade in GET /v1/forward.
const ForwardProtocol = "tcp"

// ForwardRequest is the query of GET /v1/forward.
type ForwardRequest struct {
	// Name is that of a service or an instance; for an agent, of the instance's unit. On your own servers, ""
	// stands for the databases at the endpoint.
	Name string
	Port int // in the container, or at the endpoint
}

// Query returns the request as the query of a URL.
func (f ForwardRequest) Query() string {
	return url.Values{"name": {f.Name}, "port": {strconv.Itoa(f.Port)}}.Encode()
}

// ParseForwardRequest returns what a client asks for.
func ParseForwardRequest(r *http.Request) (ForwardRequest, error) {
	query := r.URL.Query()
	port, err := strconv.ParseUint(query.Get("port"), 10, 16)
	if err != nil || port == 0 || r.Header.Get("Upgrade") != ForwardProtocol {
		return ForwardRequest{}, &Error{Status: http.StatusBadRequest, Message: PathForward + " needs a port from 1 to 65535, and the header Upgrade: " + ForwardProtocol}
	}
	return ForwardRequest{Name: query.Get("name"), Port: int(port)}, nil
}

// Forward connects to a TCP port of a service's container. ctx only limits the time to connect. The connection also has the method
// CloseWrite.
func (c *Client) Forward(ctx context.Context, to ForwardRequest) (io.ReadWriteCloser, error) {
	conn, err := c.upgrade(ctx, http.MethodGet, PathForward+"?"+to.Query(), ForwardProtocol, nil)
	return conn, wrap(fmt.Sprintf("connect to port %d of %s", to.Port, cmp.Or(to.Name, "the endpoint")), err)
}
