package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// benchmarking is the range of RFC 2544, in which local stacks are by default.
var benchmarking = netip.MustParsePrefix("198.18.0.0/15")

// openGateway implements Connector.Gateway.
func openGateway(ctx context.Context, sess *session.Session, out *stacks.Outputs) (session.Gateway, error) {
	if len(out.Addresses) > 0 { // the user's own servers need no gateway, and stand in for each other
		return nil, routeToServers(out)
	}
	endpoint, _ := netip.ParseAddr(out.Endpoint.Address)
	onCloud := out.EndpointID != "" || len(out.Nodes) > 0
	byAccess := sess.Global.Access != ""
	if byAccess { // the file does not name the cloud
		onCloud = !endpoint.IsPrivate() && !benchmarking.Contains(endpoint)
	}
	if onCloud || !endpoint.IsValid() {
		return nil, nil
	}
	g := &localcloud.Gateway{Endpoint: endpoint, Images: sess.Images}
	g.Program = func() ([]byte, error) { return readSupervisor(sess) }
	err := g.Open(ctx)
	if !errors.Is(err, localcloud.ErrNoEngine) {
		return g, err
	}
	if !byAccess { // the stack may be on another machine, so the command still tries its addresses
		sess.Warnf("%s. Start Docker if the stack runs on this machine.", err)
	}
	return nil, nil
}

// routeToServers lets the controllers relay connections to databases, whose ports are closed by default.
func routeToServers(out *stacks.Outputs) error {
	servers := dial.Servers{Addresses: out.Addresses, OwnPort: fmt.Sprint(api.ControllerPort), Closed: kinds.IsDatabasePort}
	for _, controller := range out.Controllers {
		one := *out
		one.Controllers = []string{controller} // a client for all would wait for a lost one
		client, err := one.Client()
		if err != nil {
			return err
		}
		servers.Relays = append(servers.Relays, func(ctx context.Context, port int) (io.ReadWriteCloser, error) {
			return client.Forward(ctx, api.ForwardRequest{Port: port})
		})
	}
	dial.SetServers(servers)
	return nil
}

// readSupervisor returns the program of a local stack's supervisor, backup store and gateway.
func readSupervisor(sess *session.Session) ([]byte, error) {
	bin := host.BinDir(sess.Getenv)
	program, err := os.ReadFile(filepath.Join(bin, localcloud.SupervisorBinary))
	if err != nil {
		return nil, ops.WithNext(fmt.Errorf("read the supervisor of local machines: %w", err), engine.Reinstall(bin))
	}
	return program, nil
}
