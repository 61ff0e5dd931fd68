package logshipping

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/duplex"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/kinds/kind"
)

// dialService connects a controller to a service of the stack, through the agent of its node. The service thus needs no
// published port, and no firewall changes.
func dialService(ctx context.Context, nodes http.RoundTripper, s kind.State, name string, port int) (net.Conn, error) {
	instance, err := readyInstance(s, name)
	if err != nil {
		return nil, err
	}

	node, _ := s.Node(instance.Node)
	query := api.ForwardRequest{Name: instance.Unit, Port: port}.Query()
	request := nodecall.Request{
		URL:    nodecall.AgentURL(node.Address, api.PathForward+"?"+query),
		Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {api.ForwardProtocol}},
	}
	resp, err := request.Expect(ctx, nodes, http.StatusSwitchingProtocols)
	if refusal, refused := errors.AsType[*nodecall.Refusal](err); refused {
		return nil, fmt.Errorf("on %s, %s", node.Name, refusal.Reason)
	}
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", node.Name, err)
	}

	stream, upgraded := resp.Body.(io.ReadWriteCloser)
	if !upgraded {
		return nil, errors.Join(fmt.Errorf("%s forwards no connection", node.Name), resp.Body.Close())
	}
	near, far := net.Pipe()
	go duplex.Join(context.WithoutCancel(ctx), far, stream)

	return near, nil
}

// readyInstance returns the first instance of a service that is ready.
func readyInstance(s kind.State, name string) (api.Assignment, error) {
	if s.Deployment.Service(name) == nil {
		names := lists.Map(s.Deployment.Services, func(one api.Service) string { return one.Name })
		return api.Assignment{}, fmt.Errorf("the stack has no service %s%s", name, suggest.Hint(name, names))
	}

	instance, found := lists.Find(s.Assignments, func(a api.Assignment) bool {
		return a.Service == name && a.Instance != nil && !a.Once() && s.Units[a.Node][a.Unit].Ready()
	})
	if !found {
		return instance, errors.New("the service has no ready instance")
	}

	return instance, nil
}
