package agent

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/duplex"
	"devctl/internal/network/mesh"
	"devctl/units"
)

// maxForwards is how many connections the agent forwards at once. It must keep enough files and memory for its own work.
const maxForwards = 256

// forwards connects controllers to the containers of the stack's own services.
type forwards struct {
	address  string // of the node
	assigned func() []api.Assignment
	open     chan struct{} // full if there are maxForwards
}

func newForwards(address string, assigned func() []api.Assignment) *forwards {
	return &forwards{address: address, assigned: assigned, open: make(chan struct{}, maxForwards)}
}

func (f *forwards) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case f.open <- struct{}{}:
		defer func() { <-f.open }()
	default:
		http.Error(w, fmt.Sprintf("the node already forwards %d connections", maxForwards), http.StatusTooManyRequests)
		return
	}
	container, err := f.dial(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer container.Close()
	client, _, err := http.NewResponseController(w).Hijack() // a controller sends nothing before the answer
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = fmt.Fprintf(client, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", api.ForwardProtocol)
	duplex.Join(r.Context(), client, container)
}

func (f *forwards) dial(r *http.Request) (net.Conn, error) {
	req, err := api.ParseForwardRequest(r)
	if err != nil {
		return nil, err
	}
	address, err := f.target(req)
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(r.Context(), "tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("no program in the container listens on 0.0.0.0:%d", req.Port)
	}
	return conn, err
}

// target returns the address (host:port) at which the node reaches a port of an instance.
func (f *forwards) target(req api.ForwardRequest) (string, error) {
	for _, a := range f.assigned() {
		if a.Unit == req.Name && a.Instance != nil && units.IsFromCompose(a.Unit) {
			return addressOf(f.address, a, req.Port)
		}
	}
	return "", fmt.Errorf("the node has no instance %q", req.Name)
}

// addressOf is target for an instance on the node with this address.
func addressOf(node string, a api.Assignment, port int) (string, error) {
	if outer := a.Instance.Ports[port]; outer > 0 {
		return net.JoinHostPort(node, strconv.Itoa(outer)), nil
	}
	if address := mesh.AddressOf(node, a.Unit); address.IsValid() {
		return net.JoinHostPort(address.String(), strconv.Itoa(port)), nil
	}
	return "", fmt.Errorf("the service has no TCP port %d: add it to expose", port)
}
