package routes

import (
	"context"
	"errors"
	"net"

	"github.com/coreos/go-systemd/v22/activation"

	"devctl/api"
	"devctl/internal/base/repairs"
	"devctl/internal/kinds/kind"
	"devctl/internal/network/mesh"
	"devctl/units"
)

// Network is what nodes do for the network between services.
var Network = kind.Kind{
	Spec: kind.Spec{Ports: networkPorts},
	Commands: []kind.Command{
		{Use: "network", Help: "connect the containers of services, and answer their DNS queries (workers)", Run: runNetwork},
	},
}

func networkPorts(d api.Deployment) []kind.Port {
	names := kind.Open("names", api.RoleWorker, api.NamesPort, api.NamesPort).Of("the name server of services")
	names.Protocol = "udp"
	out := []kind.Port{names}
	for _, role := range kind.Hosts(d) {
		out = append(out, kind.Port{Name: "tunnel", Role: role, First: api.TunnelPort, Last: api.TunnelPort, Protocol: "udp", From: kind.Hosts(d), User: "the tunnel between nodes"})
	}
	return out
}

func runNetwork(ctx context.Context, c kind.Call) error {
	id, err := c.Node()
	if err != nil {
		return err
	}
	sockets := activation.Files(true) // in the order of units.Network
	if len(sockets) != 3 {
		return errors.New("systemd has not passed the sockets of devctl-network.socket")
	}
	hooks, errHooks := net.FileListener(sockets[0])
	tcp, errTCP := net.FileListener(sockets[1])
	udp, errUDP := net.FilePacketConn(sockets[2])
	if err := errors.Join(errHooks, errTCP, errUDP); err != nil {
		return err
	}
	node := mesh.Node{
		Address: address(id.Address), MapFile: mesh.MapFile, Dir: units.NetworkDir, Repairs: repairs.OfNode, Log: c.Log,
		Hooks: hooks, TCP: tcp, UDP: udp,
	}
	return node.Run(ctx)
}
