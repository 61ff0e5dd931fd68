package units

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
)

// The two halves of ContainerNetwork. On the nodes of devctl 0.1, podman has both.
const (
	// InstanceNetwork contains an address for each instance and each node, which all nodes reach. It is the lower half, because
	// programs such as Elasticsearch announce their lowest address.
	InstanceNetwork = "198.19.128.0/18"
	// BridgeNetwork contains the addresses that podman chooses. They only work inside a node.
	BridgeNetwork = "198.19.192.0/18"
	// Gateway is the node's own address in BridgeNetwork.
	Gateway = "198.19.192.1"
)

// Paths of the network between services, on a node.
const (
	HooksDir      = "/etc/containers/oci/hooks.d"
	NetworkHook   = HooksDir + "/devctl-network.json" // lets podman announce each new container
	NetworkSocket = "/run/devctl-network.sock"        // where the hook does this
	NetworkDir    = "/run/devctl-network"             // has a folder for each container
)

// Network returns the units of `devctld network` on a local node.
func Network() (socket, service Unit) { return NodeArgs{}.Network() }

// Network returns the units of `devctld network`. The socket keeps queries while the service restarts. The service also
// restores rules and routes, so it starts with the first unit that has some.
func (a NodeArgs) Network() (socket, service Unit) {
	socket = Unit{Name: "devctl-network.socket", Text: fmt.Sprintf(networkSocket, NetworkSocket, Gateway, api.NamesPort)}

	s := daemon("network")
	s.Description = "Connect the containers of services"
	s.Documentation = "https://docs.kernel.org/networking/vxlan.html"
	s.kind = "exec"
	s.StartTimeout = ""
	s.Environment = idle
	s.Directory = strings.TrimPrefix(NetworkDir, "/run/")

	s.wants = append(s.wants, socket.Name)
	s.Before = []string{ServicesReachable} // at shutdown, instances stop first
	if !a.Platform.Facts().Installed {     // a server always has its firewall
		s.wantedBy = ServicesProxyName
	}

	// It has no mounts of its own, because it would not see the network namespaces that podman mounts later.
	s.hardening = []setting{
		{"CapabilityBoundingSet", "CAP_NET_ADMIN CAP_NET_RAW CAP_SYS_ADMIN"},
		{"RestrictNamespaces", "net"},
		{"NoNewPrivileges", "yes"},
		{"MemoryDenyWriteExecute", "yes"},
		{"OOMScoreAdjust", "-500"},
	}
	return socket, s.Unit("devctl-network.service")
}

// networkSocket is the format of the socket's unit.
const networkSocket = `[Unit]
Description=New containers of services, and their DNS queries

[Socket]
ListenStream=%s
ListenStream=%[2]s:%[3]d
ListenDatagram=%[2]s:%[3]d
SocketMode=0600
FreeBind=yes
TriggerLimitIntervalSec=0

[Install]
WantedBy=sockets.target
`

// requireNetwork returns the start of a script that fails on a node that would ignore the network settings of a service.
func requireNetwork(s api.Service) string {
	if s.Network.IsZero() {
		return ""
	}
	const tooOld = "this node is too old for the network settings of the service: run devctl roll"
	return "[ -e " + NetworkHook + ` ] || { echo "` + tooOld + `" >&2; exit 1; }; `
}

// networkOptions returns podman's options for the network settings of a service.
func networkOptions(n api.Network) (out []string) {
	for _, domain := range n.Search {
		out = append(out, "--dns-search="+domain)
	}
	for _, option := range n.Options {
		out = append(out, "--dns-option="+option)
	}
	if len(n.Joins) > 0 { // a container that leaves a network restarts, which ends its connections
		out = append(out, "--label=devctl.networks="+strings.Join(slices.Sorted(maps.Keys(n.Joins)), ","))
	}
	return out
}

// OfContainer returns the unit whose files a container uses. task is the unit's service if the unit runs once. own is false for the
// containers of Once.
func OfContainer(name string) (unit, task string, own bool) {
	name, _, once := strings.Cut(name, "_once-")
	if service, _, found := strings.Cut(name, runInfix); found {
		task = strings.TrimPrefix(service, api.InstancePrefix)
	}
	return name + ".service", task, !once
}
